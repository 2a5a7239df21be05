"""The scenario `statuses` of `record`: status events, checks of providers and test emails."""

import base64
import json
from collections.abc import Iterator

from .comparison import compare
from .dates import time_in
from .event_states import REFUSED, SENT, EventStates
from .events import report
from .messages import StoredMessages
from .processes import wait_until

STREAM = "EmailService/StreamEvents"
SO_FAR = {"untilCaughtUp": True, "statusEvents": True}


class StatusStates(EventStates):
    """As `events`. Besides, `billing` gets status events by webhook and by stream, and `news` by stream only."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        self.cursors: dict[str, str] = {}

    def bill(self, what: str, **request: object) -> str:
        return self.states.send(what, client="billing", more={"documentType": "INVOICE"}, **request)

    def cancel(self, id: str) -> None:
        self.states.caller.call(self.states.messages[id]["client"], "EmailService/CancelEmail", {"messageId": id})

    def finish(self) -> None:
        """A status event of each kind, a webhook that was accepted and one that was given up, and test emails."""
        super().finish()
        states = self.states
        for client in ("billing", "news"):
            states.caller.call(client, STREAM, SO_FAR)
        self.providers.webhook_status = 410
        states.wait(self.bill("sent, its webhook is given up", correlationId="order-4712"), SENT)
        self.wait_for_row("webhook_queue where client = 'billing status' and due_at is null")
        self.providers.webhook_status = 200
        states.wait(states.send("sent before the cursor", client="news"), SENT)
        self.cursors = {client: states.caller.call(client, STREAM, SO_FAR)["cursor"] for client in ("billing", "news")}

        some = ["ada@example.com", "unknown-2@example.com", "gone@example.com"]
        partly = self.bill("sent to one of three", to=some, tags=["mail"], idempotencyKey="partly")
        states.wait(partly, SENT)
        delivered = self.bill("sent and delivered")
        states.wait(delivered, SENT)
        report(self.program, {"id": "billing", "kind": "DELIVERED", "message_id": delivered})
        states.operate("SetProviderMode", provider="halted", mode="PROVIDER_MODE_OFF")
        states.wait(self.bill("expired", tags=["halted"], expireAt=time_in(seconds=2)), "STATUS_EXPIRED")
        failed = self.bill("failed, then canceled", to=["unknown-3@example.com"], tags=["mail"])
        states.wait(failed, REFUSED)
        self.cancel(failed)
        self.wait_for_webhooks("email.sent", "email.delivered", "email.expired", "email.failed", "email.canceled")
        self.test_providers()
        self.providers.webhook_status = 503

    def wait_for_webhooks(self, *types: str) -> None:
        def posted() -> set[str]:
            return {json.loads(body)["type"] for _, body in self.providers.webhooks}

        if not wait_until(lambda: posted() >= set(types), 60):
            raise RuntimeError(f"only {posted()} are posted")

    def test_providers(self) -> None:
        """The regular test emails are sent by now. The gateway fails, since a later one bounces."""
        self.wait_for_row("test_email where accepted having count(distinct provider) = 5")
        addresses = {"from": "shop@example.com", "to": "bounces-back@example.com"}
        self.states.operate("TestProvider", provider="gateway", **addresses)
        id = self.postgres.sql("outbox", f"select id from postrider.test_email where recipient = '{addresses['to']}'")
        bounce = {"kind": "BOUNCED", "recipient": addresses["to"], "code": "550 5.1.1", "permanent": True}
        report(self.program, {"id": "test", "message_id": id.strip(), "detail": "no such user", **bounce})
        self.wait_for_row("test_email where not delivered")

    def leave(self) -> None:
        """The webhook of a status event that waits for its next attempt."""
        super().leave()
        self.states.wait(self.bill("sent, its webhook waits"), SENT)
        self.wait_for_row("webhook_queue where client = 'billing status' and due_at is not null and last_error <> ''")
        self.wait_for_row("provider_traffic where accepted_at is not null")

    def accept(self) -> None:
        """A status event without a position, and a message whose event the next version has to write."""
        super().accept()
        self.cancel(self.states.send("canceled, its event has no position", client="news", sendAt=time_in(days=9)))
        self.wait_for_row("status_event_staged")
        self.states.send("new, of a client with a subscription", client="news")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        yield from super().calls()
        cursor = {"cursor": self.cursors["billing"]}
        yield "all status events", "billing", STREAM, SO_FAR
        yield "the status events after a stored cursor", "billing", STREAM, SO_FAR | cursor
        yield "that cursor without status events", "billing", STREAM, {"untilCaughtUp": True} | cursor
        yield "no scope", "shop", "OperatorService/TestProvider", {"provider": "relay"}
        for client, name, content in (
            ("shop", "order.json", b'{"order": 4711}'),
            ("billing", "invoice.xml", b'<?xml version="1.0"?><invoice/>'),
            ("billing", "order.json", b'{"order": 4711}'),
        ):
            file = {"filename": name, "content": base64.b64encode(content).decode()}
            email = self.states.keyed[0]["request"]["email"] | {"documentType": "INVOICE", "attachments": [file]}
            yield f"{name} of {client}", client, "EmailService/SendEmail", {"email": email, "validateOnly": True}

    def commands(self, answers: dict) -> Iterator[tuple[str, list[str]]]:
        yield from super().commands(answers)
        yield "billing", ["events", "--status-events", "--cursor", self.cursors["billing"], "--output", "json"]


def use_status_events_and_tests(stored: StoredMessages, cursor: str) -> dict:
    """Continues the stream of `news`, and tests providers. Returns the results, without times and texts."""
    events = stored.call("news", STREAM, SO_FAR | {"cursor": cursor}).get("events", [])
    ended = [
        {"messageId": event["messageId"]} | {name: event["status"][name] for name in ("kind", "status")}
        for event in events
    ]
    tests = {}
    for provider, to in (("leaving", "ops@example.com"), ("relay", "ops@example.com"), ("relay", "gone@example.com")):
        arguments = ("providers", "test", provider, "--from", "shop@example.com", "--to", to, "--output", "json")
        code, output, _ = stored.program.run_as("operations", *arguments)
        printed = json.loads(output or "null", object_hook=without_detail)
        tests[f"{provider} to {to}"] = {"exit": code, "output": printed}
    return {"ended": ended, "tests": tests}


def without_detail(values: dict) -> dict:
    return {name: value for name, value in values.items() if name != "detail"}


def broken_status_events_and_tests(stored: StoredMessages, expected: dict) -> Iterator[str]:
    yield from compare("statuses", expected["results"], use_status_events_and_tests(stored, expected["cursor"]))
