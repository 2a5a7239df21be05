"""The scenario `reports` of `record`: deliveries and bounces that disagree, and emails for which the backup is set
aside.
"""

import time
from collections.abc import Iterator

from .dates import time_in
from .event_states import SENT
from .events import report
from .limit_states import BOUNCE, DELIVERY, NOT_ARRIVED, exported
from .messages import StoredMessages
from .outage_states import ARCHIVE, CANCEL, GET_STATUS, WITH_ARCHIVE, OutageStates
from .problem_states import BLOCK, Json
from .processes import wait_until

LIST = "OperatorService/ListMessages"
MAILBOX_FULL = {"kind": "BOUNCED", "code": "452 4.2.2", "detail": "mailbox full", "permanent": False}
WITHOUT_REPLY = {"kind": "BOUNCED", "code": "Undetermined", "permanent": False}
OTHER_ADDRESS = BOUNCE | {"detail": "<former@example.com>: no such user"}

# By the recipient's name: what the email is, and the gateway's events in the order of their times.
DISAGREEMENTS = {
    "gone": ("bounced for good, then delivered", [BOUNCE, DELIVERY]),
    "full": ("delivered, then bounced with a reply", [DELIVERY, MAILBOX_FULL]),
    "emptied": ("bounced for now, then delivered", [MAILBOX_FULL, DELIVERY]),
    "away": ("delivered, then bounced without a reply", [DELIVERY, WITHOUT_REPLY]),
    "accounts": ("delivered, then bounced for another address", [DELIVERY, OTHER_ADDRESS]),
    "erased": ("delivered, bounced for another address, and erased", [DELIVERY, OTHER_ADDRESS]),
}
DUPLICATE = "delivered, and its duplicate bounced"
REPLACED = "canceled, and its copy was delivered"
ONLY_ARCHIVED = "only for the archive"
NOT_ARCHIVED = "delivered, but not to the archive"
BLOCKED = "blocked, and only another client gets copies"
UNTIL_REPAIR = "declined by the backup, and waits until that is set to on"


class ReportStates(OutageStates):
    """It has none of the messages of `outages`. `relay` is the backup of `leaving`, which is down, and of `halted` and
    `retired`, which are off.
    """

    def report_in_order(self, id: str, recipient: str, events: list[Json], provider: str = "gateway") -> None:
        for index, event in enumerate(events):
            # No two events may have the same millisecond.
            time.sleep(0.002)
            names = {"id": f"{id} {index}", "message_id": id, "recipient": recipient, "occurred_at": time_in()}
            report(self.program, event | names, provider)

    def finish(self) -> None:
        """Emails with a delivery and a bounce, and others whose result differs from their status."""
        self.wait_for_row("resend_cursor where exceptions = '{billing}'")
        for name, (what, events) in DISAGREEMENTS.items():
            address = f"{name}@example.com"
            self.report_in_order(self.send_and_wait(what, to=[address]), address, events)
        self.states.operate("EraseMessages", address="erased@example.com")

        address = "twice@example.com"
        twice = self.send_and_wait(DUPLICATE, to=[address], replies="gateway=500", tags=["twice"])
        self.report_in_order(twice, address, [DELIVERY])
        self.report_in_order(twice, address, [BOUNCE], "second")

        canceled = self.send(REPLACED, sendAt=time_in(days=9), idempotencyKey="reminder-1")
        self.states.caller.call("shop", CANCEL, {"messageId": canceled})
        copy = self.copy(REPLACED, "operations")
        self.states.wait(copy, SENT)
        self.report_on(copy, "ada@example.com", DELIVERY)

        self.send_and_wait(ONLY_ARCHIVED, to=["unknown-1@example.com"], tags=["mail"], more=WITH_ARCHIVE)
        delivered = self.send_and_wait(NOT_ARCHIVED, more=WITH_ARCHIVE)
        self.report_on(delivered, "ada@example.com", DELIVERY)
        self.report_on(delivered, ARCHIVE, MAILBOX_FULL)
        self.send_and_wait(BLOCKED, to=["blocked@example.com"])

    def send_and_set_aside(self, what: str, **request: object) -> None:
        id = self.send(what, **request)
        self.wait_for_row(f"pending where id = '{id}' and skipped @? '$[*].refused_at'")

    def leave(self) -> None:
        """Emails that the backup has refused, and that wait for their first provider."""
        for provider in ("halted", "retired"):
            self.states.operate("SetProviderMode", provider=provider, mode="PROVIDER_MODE_OFF")
        for index in range(5):
            self.send_and_wait(f"opens the circuit breaker {index}", replies="leaving=503", tags=["outage"])
        self.send_and_set_aside("declined by the backup in an outage", replies="leaving=503 relay=552", tags=["outage"])
        self.send_and_set_aside("declined by the backup, and waits", replies="relay=552", tags=["halted"])
        self.send_and_set_aside("deferred by the backup, and waits", replies="relay=450", tags=["halted"])
        self.send_and_set_aside(UNTIL_REPAIR, replies="relay=552", tags=["retired"])

    def accept(self) -> None:
        """A bounce that the job for copies has not read, and an email without a copy."""
        self.report_in_order(self.ids[BLOCKED], "blocked@example.com", [BOUNCE | BLOCK])
        self.send("scheduled", sendAt=time_in(days=12), idempotencyKey="reminder-2")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        yield "the results of all", "support", LIST, {"withFates": True}
        yield "the results of one recipient", "support", LIST, {"search": ARCHIVE, "withFates": True}
        yield "the results of what did not arrive", "support", LIST, {"filter": NOT_ARRIVED, "withFates": True}
        yield "a dry run", "operations", "OperatorService/ResendMessages", {"filter": NOT_ARRIVED, "dryRun": True}
        for what in (DUPLICATE, REPLACED, ONLY_ARCHIVED, NOT_ARCHIVED, BLOCKED, UNTIL_REPAIR):
            yield f"last_event: {what}", "shop", "HTTP/Route", {"route": f"GET /emails/{self.ids[what]}"}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "support", ["list", "-o", "json"]
        yield "shop", ["status", self.ids[DUPLICATE], "--timeout", "1m", "-o", "json"]
        yield "shop", ["--output", "json", "status", self.ids[DUPLICATE]]
        # The output of `show` is the input of `send`.
        yield "operations", ["show", self.ids[DUPLICATE], "-o", "json"]
        yield "shop", ["send", "--request", "-", "--dry-run"]
        for words in (["version"], ["providers", "list"], ["lanes", "list"], ["webhooks", "list"], ["suppressions"]):
            yield "operations", words


def read_reports(stored: StoredMessages) -> Json:
    """While nothing is sent: the export, with the result of each recipient."""
    return {"export": exported(stored, {})}


def use_reports(stored: StoredMessages, ids: dict[str, str]) -> Json:
    """Once the stored messages are sent: ends the backoff of the backup, and cancels emails with and without a copy."""
    waiting = ids[UNTIL_REPAIR]
    stored.call("operations", "OperatorService/SetProviderMode", {"provider": "relay", "mode": "PROVIDER_MODE_ON"})
    wait_until(lambda: waiting in stored.accepted(), 60)
    with_copy = stored.call("shop", CANCEL, {"idempotencyKey": "reminder-1"})
    code, _, _ = stored.program.run_as("shop", "cancel", "--idempotency-key", "reminder-2")
    return {
        "sent once the backup is set to on": [email["provider"] for email in stored.accepted().get(waiting, [])],
        "canceled with a copy": with_copy,
        "the exit code of a cancellation by key": code,
        "canceled by the command": stored.call("shop", GET_STATUS, {"idempotencyKey": "reminder-2"}).get("status"),
        "without a copy, it may have been sent": (
            stored.call("shop", CANCEL, {"idempotencyKey": "reminder-2"}).get("mayHaveBeenSent", False)
        ),
    }
