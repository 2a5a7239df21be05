"""The scenario `limits` of `record`: plan limits, the providers' totals, validated senders, and emails that did not
arrive.
"""

import base64
import codecs
import csv
import io
from collections.abc import Iterator
from contextlib import suppress

from .api import CallFailed
from .event_states import REFUSED, SENT
from .events import report
from .failover_states import problems, provider
from .messages import StoredMessages
from .problem_states import Json, fields
from .processes import wait_until
from .recipient_states import provider_of_new_email
from .support_states import RESEND, SECRET, SupportStates

BILLING = {"from": {"address": "billing@billing.example.com"}}
INVOICE = BILLING | {"documentType": "INVOICE", "bcc": [{"address": "archive@example.com"}]}
NOT_ARRIVED = {"delivery": "DELIVERY_FILTER_NOT_ARRIVED"}
DELIVERY = {"kind": "DELIVERED"}
BOUNCE = {"kind": "BOUNCED", "code": "550 5.1.1", "detail": "no such user", "permanent": True}
EXPORT = "OperatorService/ExportMessages"


class LimitStates(SupportStates):
    """It has none of the messages of `support`. `leaving` has a limit by the hour, and `halted` one by the month."""

    def send_and_wait(self, what: str, **request: object) -> str:
        id = self.send(what, **request)
        self.states.wait(id, SENT)
        return id

    def send_invoice(self, what: str, customer: str, event: Json) -> None:
        """The archive's copy is delivered, and the customer's gets that event."""
        address = f"{customer}@example.com"
        id = self.send_and_wait(what, to=[address], more=INVOICE, idempotencyKey=f"invoice-{customer}")
        for recipient, result in ((address, event), ("archive@example.com", DELIVERY)):
            report(self.program, result | {"id": f"{id} {recipient}", "message_id": id, "recipient": recipient})

    def finish(self) -> None:
        """Invoices with different fates, and a copy that corrects one of two wrong addresses."""
        self.send_invoice("delivered, Grüße", "ada", DELIVERY)
        self.send_invoice("=bounced, and like a formula", "gone", BOUNCE)
        wrong = ["unknown-1@example.com", "unknown-2@example.com"]
        first = self.send_and_wait("only for the archive", to=wrong, tags=["mail"], more=INVOICE)
        correction = {"messageId": first, "to": "bob@example.com", "inPlaceOf": wrong[0]}
        copy = self.states.caller.call("operations", RESEND, correction)["messageId"]
        self.states.messages[copy] = {"what": "a copy in place of one recipient", "client": "shop"}
        self.states.wait(copy, SENT)
        self.states.wait(self.send("rejected", to=["unknown-3@example.com"], tags=["mail"]), REFUSED)
        self.send_and_wait("code 161803", text=SECRET, tags=["mail"], sensitive=True)
        self.wait_for_row("sensitive_message having count(*) = 0")

    def leave(self) -> None:
        """Two takeovers, two limits that are used up, and the senders that an account has validated."""
        self.send_and_wait("taken over after an error", replies="gateway=503")
        self.send_and_wait("taken over after a deferral", to=["later-1@example.com"], tags=["deferring"])
        to = [f"{name}@example.com" for name in ("ada", "bob", "eve")]
        self.send_and_wait("uses up the hour", to=to[:2], tags=["hourly"])
        self.send_and_wait("uses up the month", to=to, tags=["monthly"])
        self.states.operate("TestProvider", provider="validating")
        self.wait_for_row("provider_check where senders is not null")
        self.wait_for_row("statistics_provider_day having sum(taken_over) = 2 and sum(delivered + bounced) = 4")

    def accept(self) -> None:
        """Emails that no dispatcher has seen, a refused one, and an export for the audit log."""
        self.send("new, past the hourly limit", tags=["hourly"])
        self.send("new, past the monthly limit", tags=["monthly"])
        self.send("new, waits for the next month", tags=["alone"])
        with suppress(CallFailed):
            self.send("refused", to=["lost@example.net"], more=BILLING)
        self.wait_for_row("refused_email")
        self.states.caller.call("support", EXPORT, {"filter": {"sender": "billing.example.com"}})

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for what, conditions in (
            ("all", {}),
            ("not arrived", NOT_ARRIVED),
            ("arrived", {"delivery": "DELIVERY_FILTER_ARRIVED"}),
            ("a sender", {"sender": "Billing@billing.example.com"}),
            ("a sender's domain", {"sender": "example.com"}),
        ):
            yield f"fates: {what}", "support", "OperatorService/ListMessages", {"filter": conditions, "withFates": True}
        refused = {"filter": NOT_ARRIVED | {"sender": "billing.example.com"}}
        yield "refused emails of a sender", "support", "OperatorService/ListRefusedEmails", refused
        yield "a dry run", "operations", "OperatorService/ResendMessages", {"filter": NOT_ARRIVED, "dryRun": True}
        yield "no scope", "shop", EXPORT, {}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "support", ["list", "--delivery", "not-arrived", "--output", "json"]
        yield "support", ["list", "--sender", "billing.example.com", "--delivery", "arrived", "--output", "json"]
        yield "support", ["list", "--output", "csv"]


def exported(stored: StoredMessages, request: Json) -> Json:
    """The rows by their columns, so that a reason may be worded differently and a column may be added."""
    content, token = b"", ""
    while True:
        part = stored.caller.call("support", EXPORT, request | {"pageToken": token})
        content += base64.b64decode(part.get("csv", ""))
        if not (token := part.get("nextPageToken")):
            break
    rows = list(csv.DictReader(io.StringIO(content.decode("utf-8-sig"), newline="")))
    return {"has a byte order mark": content.startswith(codecs.BOM_UTF8), "rows": stored.to_recorded(rows)}


def read_limits(stored: StoredMessages) -> Json:
    """While nothing is sent: the exports, and the count of takeovers."""
    return {
        "export": exported(stored, {}),
        "export of refused emails": exported(stored, {"refused": True}),
        "saved by failover": stored.call("operations", "OperatorService/GetOverview", {}).get("savedByFailover"),
    }


def weekly_totals(stored: StoredMessages) -> Json:
    """Only those of a week do not depend on the day of the check. Of `gateway`, those that later emails leave alone."""
    names = ("gateway", "relay", "leaving", "halted")
    totals = {name: provider(stored, name).get("totals", {}).get("week", {}) for name in names}
    return totals | {"gateway": fields(totals["gateway"], "failedAttempts", "delivered", "bounced")}


def use_limits(stored: StoredMessages) -> Json:
    """Once the stored messages are sent: the limits, their problems, the totals and the validated senders."""

    def monthly_problems() -> list[Json]:
        return [fields(problem, "severity", "subject") for problem in problems(stored, "PROVIDER_MONTHLY_LIMIT")]

    wait_until(lambda: any("CRITICAL" in problem["severity"] for problem in monthly_problems()), 60)
    hourly = provider(stored, "leaving").get("limits", [])
    # The restored counts stand on several days, which need not be in one month. So the month's sum is not compared.
    monthly = provider(stored, "halted").get("limits", [])
    # A process reads the stored senders in the background.
    is_skipped = wait_until(lambda: provider_of_new_email(stored, "validating", "news@example.com") == "gateway", 30)
    return {
        "limits by the hour and the day": [fields(limit, "period", "limit", "used") for limit in hourly],
        "the limit by the month": [fields(limit, "period", "limit") for limit in monthly],
        "problems": monthly_problems(),
        "totals": weekly_totals(stored),
        "the backup has a forecast": "forecast" in provider(stored, "relay"),
        "a sender that is not validated skips the provider": is_skipped,
        "the provider of a validated sender": provider_of_new_email(stored, "validating"),
    }
