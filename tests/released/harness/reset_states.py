"""The scenario `resets` of `record`: sensitive emails in the lane HIGH, subjects, and the cause of a relay's event."""

from collections.abc import Iterator

from .event_states import SENT
from .messages import StoredMessages
from .privacy_states import relay_events, report_as_vendor
from .problem_states import Json
from .processes import wait_until
from .support_states import SECRET, SupportStates

UNKNOWN_ID = "01700000-0000-7000-8000-000000000000"

# By subject, the client and the options of a request. Only the first two go into the lane HIGH.
MARKED = {
    "code 314159, marked by its request": ("shop", {"sensitive": True}),
    "a Password Reset": ("shop", {}),
    "marked, with a priority": ("shop", {"sensitive": True, "priority": "PRIORITY_NORMAL"}),
    "marked by its client": ("billing", {}),
}


class ResetStates(SupportStates):
    """It has none of the messages of `support`. Settings mark all emails of `billing`, and the resets of `shop`."""

    def finish(self) -> None:
        """Emails that the relay has accepted, one of them with a bounce whose cause the mapping states."""
        for what in ("reported", "unreported"):
            self.states.wait(self.send(what, tags=["mail"]), SENT)
        report_as_vendor(self.program, self.ids["reported"], "dropped")
        self.wait_for_row("delivery_event")

    def leave(self) -> None:
        """A delivery that matches no email."""
        report_as_vendor(self.program, UNKNOWN_ID)
        self.wait_for_row("provider_traffic where unmatched_event_at is not null")

    def accept(self) -> None:
        """A mailing in a paused lane, and sensitive emails of which some pass it."""
        for subject in ("Sale: 50% off", "Sale: 500 offers"):
            self.send(subject)
        self.states.operate("SetLaneMode", chain="default", priority="PRIORITY_NORMAL", client="shop", paused=True)
        for index, (subject, (client, options)) in enumerate(MARKED.items()):
            self.send(subject, SECRET, client=client, idempotencyKey=f"marked-{index}", **options)
        self.send_mime("submitted, a password reset", SECRET, "X-Postrider-Idempotency-Key: submitted")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for one in self.states.keyed:
            yield f"repeated under its key, {one['what']}", one["client"], "EmailService/SendEmail", one["request"]
        for what, request in self.requests.items():
            yield f"repeated: {what}", "shop", "SMTP/Send", request
        mailing = {"filter": {"subject": " SALE "}}
        yield "a list by subject", "operations", "OperatorService/ListMessages", mailing
        yield "a dry run", "operations", "OperatorService/CancelMessages", {"selection": mailing, "dryRun": True}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "operations", ["list", "--subject", "50%", "--output", "json"]
        yield "operations", ["list", "--cause", "account", "--output", "json"]


def priority_of_new_email(stored: StoredMessages, subject: str) -> str:
    client, options = MARKED[subject]
    addresses = {"from": {"address": "shop@example.com"}, "to": [{"address": "bob@example.com"}]}
    request = {"email": addresses | {"subject": subject, "text": SECRET}, **options}
    id = stored.caller.call(client, "EmailService/SendEmail", request)["messageId"]
    return stored.postgres.sql("outbox", f"select priority from postrider.message where id = '{id}'").strip()


def use_resets(stored: StoredMessages, unreported: str) -> Json:
    """Once the stored messages are sent: posts a bounce of the relay, and sends the marked emails again."""
    report_as_vendor(stored.program, stored.dates.to_today(unreported), "dropped")
    wait_until(lambda: len(relay_events(stored)) >= 2, 120)
    events = stored.call("shop", "EmailService/StreamEvents", {"untilCaughtUp": True}).get("events", [])
    return {
        "causes": [event["delivery"].get("cause") for event in events if "delivery" in event],
        "priorities": {subject: priority_of_new_email(stored, subject) for subject in MARKED},
    }
