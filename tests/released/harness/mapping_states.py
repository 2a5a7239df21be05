"""The scenario `mappings` of `record`: mapped emails, replaced senders, a removed key and refusals that were seen."""

import contextlib
import json
from collections.abc import Iterator

from .api import CallFailed
from .dates import time_in
from .event_states import SENT, EventStates
from .events import report
from .failover_states import NOTES
from .interfaces import metrics
from .messages import StoredMessages
from .problem_states import Json
from .processes import wait_until

SENDER = {"headers": [{"name": "Sender", "value": "assistant@example.com"}]}

# The tag `post` chooses the provider with a mapping, and `mail` the one with the setting `from`.
EMAILS: dict[str, Json] = {
    "with the header Sender": {"more": SENDER},
    "through a mapping": {
        "client": "billing",
        "tags": ["post"],
        "more": {"attachments": [{"filename": "notes.txt", "content": NOTES}]},
    },
    "with a replaced sender": {"client": "news", "tags": ["mail"], "more": SENDER},
}

# The name in files/client-keys.json of a key that only the first process has.
REMOVED = "sso"
REMOVED_SETTING = "POSTRIDER_CLIENTS__SUPPORT__KEY"

FORBIDDEN: Json = {
    "email": {
        "from": {"address": "shop@example.com"},
        "to": [{"address": "ada@example.net"}],
        "subject": "refused",
        "text": "Hello",
    }
}


def broken_measurement(stored: StoredMessages, id: str) -> Iterator[str]:
    """Reports that a stored message has arrived. Its time until delivery must be measured."""
    event = {"id": "arrived", "kind": "DELIVERED", "message_id": stored.dates.to_today(id), "occurred_at": time_in()}
    report(stored.program, event)
    if not wait_until(lambda: "postrider_delivery_duration_seconds" in metrics(stored.program), 30):
        yield f"{id}: its delivery is not measured"


class MappingStates(EventStates):
    """As `events`, which leaves webhooks in the queue. Each of `EMAILS` is stored twice: sent, and not yet sent."""

    delivered: str

    def fill(self) -> None:
        keys = json.loads((self.program.folder / "files/client-keys.json").read_text())
        self.program.environment[REMOVED_SETTING] = keys[REMOVED]
        super().fill()

    def finish(self) -> None:
        super().finish()
        states = self.states
        for what, request in EMAILS.items():
            states.wait(states.send(f"sent, {what}", idempotencyKey=f"sent {what}", **request), SENT)
        self.delivered = states.send("sent at its time", client="billing", sendAt=time_in(seconds=2))
        states.wait(self.delivered, SENT)
        self.wait_for_row("message where send_at is not null")
        self.wait_for_row("client_credential where client = 'support' offset 1")
        del self.program.environment[REMOVED_SETTING]

    def leave(self) -> None:
        super().leave()
        for caller, client in (("billing", "billing"), ("news", "news"), (REMOVED, "support")):
            with contextlib.suppress(CallFailed):
                self.states.caller.call(caller, "EmailService/SendEmail", FORBIDDEN)
            self.wait_for_row(f"refused_email where client = '{client}'")
        self.states.operate("MarkRefusedEmailsSeen", client="billing")
        self.wait_for_row("refused_email where is_seen")

    def accept(self) -> None:
        super().accept()
        for what, request in EMAILS.items():
            self.states.send(f"new, {what}", idempotencyKey=f"new {what}", **request)
        self.states.send("scheduled for later", sendAt=time_in(days=12))
        self.states.send("scheduled for soon", sendAt=time_in(minutes=30))

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        yield "all refusals", "operations", "OperatorService/ListRefusedEmails", {}
        for what, client in (("marked before", "billing"), ("not marked before", "news")):
            yield what, "operations", "OperatorService/MarkRefusedEmailsSeen", {"client": client}
        yield "a removed key", REMOVED, "EmailService/SendEmail", FORBIDDEN
        for one in self.states.keyed:
            yield f"repeated under its key, {one['what']}", one["client"], "EmailService/SendEmail", one["request"]

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "operations", ["problems", "--mark-seen", "billing"]
        yield "operations", ["webhooks", "--output", "json"]
