"""The scenarios `events` and `imports` of `record`: delivery events, suppressions, webhooks and requests by SQL."""

import base64
from collections.abc import Iterator
from datetime import datetime, timezone

from .api import Caller, contract_for
from .events import report, send_by_sql
from .processes import stop, wait_until

SENT, REFUSED = "STATUS_SUCCESS_SENT", "STATUS_FAILED_NOT_RETRYABLE"
WEBHOOK = "POSTRIDER_CLIENTS__SHOP__WEBHOOK__"


class EventStates:
    """Fills a database. `states` sends the messages and keeps their list."""

    def __init__(self, states, program, postgres, providers):
        self.states, self.program, self.postgres, self.providers = states, program, postgres, providers
        self.alias = self.cursor = self.unreported = None

    def fill(self):
        self.postgres.sql("postgres", "create database outbox")
        self.program.prepare("migrate")
        self.program.prepare("intake", "install", "shop")
        short_retries = {f"{WEBHOOK}PAUSE": "1s", f"{WEBHOOK}CEILING": "1s", f"{WEBHOOK}RETRY_FOR": "2s"}
        folder = self.program.folder
        for step, arguments, environment in (
            (self.finish, [], short_retries),
            (self.leave, [], {}),
            (self.accept, ["--roles", "api"], {}),
        ):
            process = self.program.serve(*arguments, **environment)
            self.states.caller = Caller(contract_for(folder), self.program.address, folder)
            step()
            stop(process)

    def report(self, kind, recipient, **more):
        """Reports on the message "reported", by the provider's id of it."""
        event = {
            "id": f"{kind} {recipient}",
            "kind": kind,
            "provider_message_id": "gateway-reported",
            "recipient": f"{recipient}@example.com",
            "occurred_at": datetime.now(timezone.utc).isoformat(timespec="milliseconds"),
        } | more
        report(self.program, event)

    def wait_for_row(self, rows):
        exists = f"select exists (select from postrider.{rows})"
        if not wait_until(lambda: self.postgres.sql("outbox", exists).strip() == "t", 60):
            raise RuntimeError(f"there is no row in {rows}")

    def finish(self):
        """Sent messages, a webhook that was accepted, and one that was given up."""
        states = self.states
        to = [f"{name}@example.com" for name in ("ada", "gone", "full", "angry", "left")]
        states.wait(states.send("reported", to=to, idempotencyKey="reported", correlationId="order-4711"), SENT)
        self.unreported = states.send("unreported")
        states.wait(self.unreported, SENT)
        self.wait_for_row("webhook_cursor")
        self.report("DELAYED", "ada", code="451 4.7.1", detail="greylisted")
        self.report("DELIVERED", "ada", code="250")
        if not wait_until(lambda: self.providers.webhooks, 60):
            raise RuntimeError("the webhook is not posted")
        self.cursor = states.caller.call("shop", "EmailService/StreamEvents", {"untilCaughtUp": True})["cursor"]
        self.providers.webhook_status = 503
        self.report("BOUNCED", "gone", code="550 5.1.1", detail="no such user", permanent=True)
        self.wait_for_row("webhook_queue where due_at is null")
        states.wait(states.send("failed, its recipient is suppressed", to=["gone@example.com"]), REFUSED)
        states.wait(states.send("refused by the relay", to=["unknown-1@example.com"], tags=["mail"]), REFUSED)

    def leave(self):
        """A webhook that waits for its next attempt, and requests by SQL."""
        self.report("BOUNCED", "full", code="452 4.2.2", detail="mailbox full", permanent=False)
        self.wait_for_row("webhook_queue where due_at is not null and last_error is not null")
        for what, status, request in (
            ("sent by SQL", SENT, {"idempotency_key": "by-sql"}),
            ("refused by SQL", REFUSED, {"to": "ada@example.net"}),
        ):
            id = send_by_sql(self.postgres, what, **request)
            self.states.messages[id] = {"what": what, "client": "shop"}
            self.wait_for_row(f"message where id = '{id}'")
            self.states.wait(id, status)
        self.alias = send_by_sql(self.postgres, "sent by SQL", idempotency_key="by-sql")
        self.wait_for_row("message_alias")

    def accept(self):
        """Events and messages that no dispatcher has seen."""
        states = self.states
        self.report("COMPLAINED", "angry")
        self.report("UNSUBSCRIBED", "left")
        states.operate("AddSuppression", address="Bob@example.com", client="news", detail="asked by phone")
        states.send("new, to a suppressed address", to=["gone@example.com"])
        states.send("new, to one suppressed address of two", to=["angry@example.com", "bob@example.com"])
        states.send("new, ignores the list", client="operations", to=["gone@example.com"], ignoreSuppression=True)

    def calls(self):
        """Calls whose answers programs rely on."""
        stream, so_far = "EmailService/StreamEvents", {"untilCaughtUp": True}
        yield "all events", "shop", stream, so_far
        yield "the events after a stored cursor", "shop", stream, so_far | {"cursor": self.cursor}
        yield "somebody else's cursor", "news", stream, so_far | {"cursor": self.cursor}
        yield "an alias", "shop", "EmailService/GetStatus", {"messageId": self.alias}
        request = self.states.keyed[0]["request"]
        yield "repeated under its key", "shop", "EmailService/SendEmail", request
        yield "no scope", "shop", "EmailService/SendEmail", {"email": request["email"], "ignoreSuppression": True}
        yield "no scope", "shop", "OperatorService/ListSuppressions", {}
        for method in ("ListSuppressions", "ExportSuppressions", "ListFailedWebhooks"):
            yield "everything", "operations", f"OperatorService/{method}", {}

    def commands(self, _):
        """Commands that scripts use."""
        yield "shop", ["status", self.states.keyed[0]["id"], "--output", "json"]
        yield "shop", ["events", "--cursor", self.cursor, "--output", "json"]
        yield "operations", ["suppressions", "list", "--output", "json"]
        yield "operations", ["webhooks", "--output", "json"]


class ImportStates(EventStates):
    """The same, and an import of suppressions that can be undone."""

    def accept(self) -> None:
        super().accept()
        csv = base64.b64encode(b"once@example.com\ntwice@example.com\n").decode()
        self.states.operate("ImportSuppressions", csv=csv, reason="SUPPRESSION_REASON_BOUNCE", importId="first")
        self.states.operate("AddSuppression", address="twice@example.com")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        yield from super().calls()
        imported = {"filter": {"importId": "first"}}
        yield "an import", "operations", "OperatorService/ListSuppressions", imported
        yield "undo an import", "operations", "OperatorService/RemoveSuppressions", imported
        yield "the second reason stays", "operations", "OperatorService/ListSuppressions", {}
