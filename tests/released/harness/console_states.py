"""The scenario `console` of `record`: the audit log, statistics, sessions, and the times of lanes and providers."""

import base64
import time
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

from .api import Caller, contract_for
from .console import Browser, Json
from .processes import Postgres, Program, stop, wait_until
from .providers import Providers

SENT, REFUSED = "STATUS_SUCCESS_SENT", "STATUS_FAILED_NOT_RETRYABLE"
BULK_LANE = {"client": "shop", "chain": "default", "priority": "BULK"}

# The session, the path below /console, and stored values that the page shows or does not show.
Pages = Iterator[tuple[str, str, list[str]]]


def next_second() -> None:
    """Times on pages are compared to the second, and each has to differ from the others."""
    time.sleep(1.1)


def as_json(pages: Pages) -> list[Json]:
    return [{"session": session, "path": path, "values": values} for session, path, values in pages]


class ConsoleStates:
    """Fills a database. `states` sends the messages and keeps their list."""

    def __init__(self, states: Any, program: Program, postgres: Postgres, providers: Providers) -> None:
        self.states, self.program, self.postgres = states, program, postgres
        self.sessions: Json = {}
        self.ids: dict[str, str] = {}
        self.submitted: dict[str, str] = {}
        # What `check` is to open and submit.
        self.plan: Json = {}

    def fill(self) -> None:
        self.postgres.sql("postgres", "create database outbox")
        brief = self.program.serve("--migrate", "--roles", "api", POSTRIDER_CONSOLE__SESSION_LIFETIME="10m")
        self.sign_in("expired", "operations")
        stop(brief)
        process = self.program.serve()
        folder = self.program.folder
        self.states.caller = Caller(contract_for(folder), self.program.address, folder)
        self.send()
        self.use_forms()
        self.use_calls()
        self.leave()
        stop(process)
        self.plan = {
            "sessions": self.sessions,
            "submitted": self.submitted,
            "pages": as_json(self.pages()),
            "provider_pages": as_json(self.provider_pages()),
            "forms": [{"session": who, "path": path, "fields": fields} for who, path, fields in self.forms()],
        }

    def sign_in(self, name: str, client: str) -> None:
        browser = Browser(self.program)
        browser.sign_in(client)
        self.sessions[name] = {"cookies": browser.cookies, "token": browser.open("/lanes").form("sign-out")["token"]}

    def browser(self, session: str) -> Browser:
        return Browser(self.program, self.sessions[session]["cookies"])

    def submit(self, action: str, fields: dict[str, str], session: str = "operations") -> None:
        page = self.browser(session).open(f"/{action}", fields | {"token": self.sessions[session]["token"]})
        if page.status != 303:
            raise RuntimeError(f"the form {action} answers {page.status}: {page.text}")

    def column(self, query: str) -> list[str]:
        return self.postgres.sql("outbox", f"set search_path = postrider; {query}").splitlines()

    def send(self) -> None:
        """Attempts for the charts, in numbers that differ by provider, and messages for the forms."""
        states, ids = self.states, self.ids
        invoice = {"html": "<p>Invoice 4711</p>", "documentType": "INVOICE"}
        ids["sent"] = states.send("sent", client="billing", tags=["invoice"], more=invoice, correlationId="order-4711")
        states.wait(ids["sent"], SENT)
        states.wait(states.send("sent by the relay", "gateway=503", to=["bob@example.com"]), SENT)
        ids["retried"] = states.send("retried in the console", "relay=554,250", tags=["mail"])
        ids["failed"] = states.send("failed", "relay=554", tags=["mail"])
        for name in ("retried", "failed"):
            states.wait(ids[name], REFUSED)
        later = (datetime.now(timezone.utc) + timedelta(days=12)).isoformat(timespec="milliseconds")
        ids["scheduled"] = states.send("scheduled", sendAt=later, priority="PRIORITY_BULK")
        states.send("canceled in the console", sendAt=later, tags=["offer"])
        states.wait(states.send("sent by the gateway"), SENT)
        states.wait(states.send("sent by the gateway in bulk", priority="PRIORITY_BULK"), SENT)

    def use_forms(self) -> None:
        """Sessions of each scope, one that has ended, and actions in the console."""
        for client in ("operations", "support", "dashboard"):
            self.sign_in(client, client)
        self.sign_in("signed out", "support")
        self.submit("sign-out", {}, "signed out")
        self.browser("support").open(f"/message?id={self.ids['sent']}")
        # A filter has no id in it, which would move with the date.
        self.submitted = self.browser("operations").open("/cancel?all=1&tag=offer").form("cancel")
        self.submit("cancel", self.submitted)
        self.submit("retry", self.browser("operations").open(f"/retry?id={self.ids['retried']}").form("retry"))
        self.states.wait(self.ids["retried"], SENT)
        next_second()
        self.submit("lane-mode", BULK_LANE | {"mode": "pause"})
        self.submit("add-suppression", {"address": "asked@example.com", "detail": "asked by phone"})

    def use_calls(self) -> None:
        """The other actions of the audit log, and an address that is erased from it."""
        operate = self.states.operate
        csv = base64.b64encode(b"email\nimported@example.com\n").decode()
        operate("ImportSuppressions", csv=csv, reason="SUPPRESSION_REASON_MANUAL")
        operate("ExportSuppressions", filter={"domain": "example.com"})
        operate("AddSuppression", address="forgotten@example.com", client="news")
        operate("RemoveSuppression", address="forgotten@example.com", client="news", localOnly=True)
        operate("EraseMessages", address="forgotten@example.com")
        operate("RetryWebhooks", client="shop")
        for provider, mode in (("halted", "OFF"), ("leaving", "DRAIN")):
            next_second()
            operate("SetProviderMode", provider=provider, mode=f"PROVIDER_MODE_{mode}")

    def leave(self) -> None:
        """Messages that wait, a provider that is unavailable, and the statistics of all this."""
        next_second()
        states = self.states
        states.send("in a paused lane", priority="PRIORITY_BULK")
        states.send("at a provider that is turned off", tags=["halted"])
        refused = states.send("canceled, its provider refused the account", "second=401", tags=["post"])
        states.wait(refused, "STATUS_REQUIRED_RESEND", attempts=1)
        # Otherwise it would be sent after the upgrade, and make the provider available.
        states.operate("CancelMessages", selection={"ids": {"messageIds": [refused]}})
        written = """
            select exists (select from statistics_provider where provider = 'second')
                and exists (select from provider_state where unavailable_since is not null)
        """
        if not wait_until(lambda: self.column(written) == ["t"], 60):
            raise RuntimeError("the statistics or the state of the provider are not written")

    def times(self, column: str, rows: str) -> list[str]:
        """Stored times to the second, as the attribute `datetime` of a page begins."""
        return self.column(f"""select distinct to_char({column}, 'YYYY-MM-DD"T"HH24:MI:SS') from {rows} order by 1""")

    def pages(self) -> Pages:
        sent, failed = self.ids["sent"], self.ids["failed"]
        for path in ("", "/", "/sign-in", f"/message?id={sent}"):
            yield "nobody", path, []
        yield from ((session, "/lanes", []) for session in ("expired", "signed out"))
        entries = self.column("select distinct target from audit_log where target <> '' order by 1")
        private = ["asked@example.com", "forgotten@example.com", "tag offer"]
        yield "operations", "/audit", entries + private + self.times("at", "audit_log")
        yield "dashboard", "/audit", entries + private
        for query in ("client=support", "action=SET_LANE_MODE", f"message={self.ids['retried']}"):
            yield "support", f"/audit?{query}", [sent, self.ids["retried"], *entries]
        yield "dashboard", "/", self.times("paused_since", "lane where paused")
        yield from (("dashboard", f"/?hours={hours}", []) for hours in (1, 6, 24))
        yield "dashboard", "/lanes", ["shop", "billing"]
        yield from (("support", f"/messages?{query}", []) for query in self.filters())
        for session in ("support", "dashboard"):
            yield session, f"/message?id={sent}", ["order-4711", "ada@example.com"]
            yield from ((session, f"/{page}?id={sent}", ["Invoice 4711"]) for page in ("preview", "download"))
            yield session, "/suppressions", ["asked@example.com", "imported@example.com"]
        for path in (
            f"/retry?id={failed}",
            f"/cancel?id={failed}",
            "/lane-mode?client=shop&chain=default&priority=BULK&mode=resume",
            "/add-suppression",
            "/remove-suppression?address=asked@example.com",
        ):
            yield from ((session, path, []) for session in ("operations", "support"))

    def provider_pages(self) -> Pages:
        switched = self.times("mode_since", "provider_state where provider in ('halted', 'leaving')")
        unavailable = self.times("unavailable_since", "provider_state where provider = 'second'")
        yield "dashboard", "/providers", switched + unavailable
        yield from ((session, "/provider-mode?provider=relay&mode=off", []) for session in ("operations", "support"))

    def filters(self) -> list[str]:
        """Each parameter of the links to lists of messages."""
        (lane,) = self.column("select id from lane where paused")
        (accepted,) = self.column("select to_json(accepted_at) #>> '{}' from outbox order by id offset 2 limit 1")
        return [
            "status=FAILED&client=shop",
            "status=QUEUED",
            "status=SUCCESS_SENT,CANCELED",
            "client=billing",
            "recipient=bob@example.com",
            "tag=invoice",
            "correlation_id=order-4711",
            "document_type=INVOICE",
            "provider=relay",
            "last_outcome=MISCONFIGURED",
            f"lane={lane}",
            f"accepted_after={accepted.removesuffix('+00:00')}",
            f"accepted_before={accepted.removesuffix('+00:00')}",
        ]

    def forms(self) -> Iterator[tuple[str, str, dict[str, str]]]:
        """The session, the path and the fields of forms that are submitted after the upgrade."""
        yield "support", "/provider-mode", {"provider": "relay", "mode": "off"}
        yield "operations", "/provider-mode", {"provider": "halted", "mode": "drain"}
        yield "operations", "/lane-mode", BULK_LANE | {"mode": "pause"}
        yield "operations", "/retry", {"id": self.ids["failed"], "count": "1"}
        yield "operations", "/cancel", {"id": self.ids["scheduled"], "count": "1"}
        yield "operations", "/add-suppression", {"address": "added@example.com"}
        yield "operations", "/remove-suppression", {"address": "imported@example.com"}
        yield "operations", "/sign-out", {}

    def calls(self) -> Iterator[tuple[str, str, str, Json]]:
        """Calls whose answers programs rely on."""
        yield "with the scope monitor", "dashboard", "OperatorService/ListLanes", {}
        yield "with the scope inspect", "support", "OperatorService/ListSuppressions", {}
        yield "no scope", "dashboard", "OperatorService/ListMessages", {}

    def commands(self, _: Json) -> Iterator[tuple[str, list[str]]]:
        """Commands that scripts use, with the scopes that only read."""
        yield "dashboard", ["lanes", "--output", "json"]
        yield "dashboard", ["list"]
        yield "support", ["list", "--status", "failed", "--output", "json"]
        yield "support", ["providers", "set", "relay", "off"]
