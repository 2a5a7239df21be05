"""The scenario `recipients` of `record`: partly sent and partly reported emails, a finding about an account, and
subjects whose digits are hidden for a day.
"""

from collections.abc import Iterator

from .dates import time_in
from .event_states import REFUSED, SENT
from .messages import StoredMessages
from .privacy_states import report_as_vendor
from .problem_states import Json, with_code
from .processes import wait_until
from .support_states import SECRET, SupportStates

# `report_as_vendor` reports on this address.
ARCHIVE = {"bcc": [{"address": "ada@example.com"}]}
UNSENT = {"filter": {"delivery": "DELIVERY_FILTER_UNSENT"}}
RESEND_ALL = "OperatorService/ResendMessages"


class RecipientStates(SupportStates):
    """It has none of the messages of `support`. Settings mark all emails of `billing` and `news`."""

    def send_with_archive(self, what: str, customer: str) -> str:
        id = self.send(what, to=[f"{customer}@example.com"], tags=["mail"], more=ARCHIVE)
        self.states.wait(id, SENT)
        return id

    def send_marked(self, state: str) -> list[str]:
        """Only the last two keep their digits hidden after a day."""
        return [
            self.send(f"{state}, invoice 471101, without phrases", SECRET, client="billing"),
            self.send(f"{state}, invoice 471102, beside phrases", SECRET, client="news"),
            self.send(f"{state}, password reset 314159", SECRET, client="news"),
            self.send(f"{state}, code 161803, marked by its request", SECRET, client="billing", sensitive=True),
        ]

    def finish(self) -> None:
        """Emails that only the archive got or reported, a failed one, and marked ones whose bodies are removed."""
        self.send_with_archive("partly sent, the customer is unknown", "unknown-1")
        self.send_with_archive("partly sent, the customer is denied", "denied-1")
        report_as_vendor(self.program, self.send_with_archive("partly reported", "bob"))
        self.states.wait(self.send("sent to nobody", to=["unknown-2@example.com"], tags=["mail"]), REFUSED)
        for id in self.send_marked("sent"):
            self.states.wait(id, SENT)
        self.wait_for_row("delivery_event")
        self.wait_for_row("partly_sent having count(distinct class) = 2")
        self.wait_for_row("sensitive_message having count(*) = 0")

    def leave(self) -> None:
        """An account without credits. Regular checks are off, so only another test can end the finding."""
        self.providers.credits = 0
        self.states.operate("TestProvider", provider="prepaid")
        self.wait_for_row("provider_check where finding_at is not null")

    def accept(self) -> None:
        """Emails that no dispatcher has seen."""
        self.send_marked("new")
        self.send("new, past an account without credits", tags=["prepaid"])
        self.send("scheduled, with that time as its Date", tags=["mail"], sendAt=time_in(minutes=30))
        self.send("scheduled, invoice 471103, still hidden", SECRET, client="billing", sendAt=time_in(days=12))

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for delivery in ("UNSENT", "DELIVERED", "NONE"):
            request = {"filter": {"delivery": f"DELIVERY_FILTER_{delivery}"}}
            yield f"a list by {delivery}", "operations", "OperatorService/ListMessages", request
        yield "a dry run", "operations", RESEND_ALL, UNSENT | {"dryRun": True}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "operations", ["list", "--delivery", "unsent", "--outcome", "RECIPIENT_REJECTED", "--output", "json"]
        yield "operations", ["list", "--delivery", "none", "--output", "json"]
        yield "operations", ["list", "--subject", "4711", "--output", "json"]


def partly_sent_problems(stored: StoredMessages) -> list[Json]:
    listed = stored.call("operations", "OperatorService/ListProblems", {}).get("problems", [])
    failed = with_code("MESSAGES_FAILED", listed)
    return [problem for problem in failed if (problem["subject"] or {}).get("status") == "SUCCESS_SENT"]


def read_recipients(stored: StoredMessages) -> Json:
    """While nothing is sent: the problem of the partly sent email."""
    # Messages are counted only if that is quick.
    wait_until(lambda: partly_sent_problems(stored), 30)
    return {"problems": partly_sent_problems(stored)}


def resend_unsent(stored: StoredMessages) -> Json:
    accepted = stored.providers.accepted
    since = len(accepted)
    count = int(stored.call("operations", RESEND_ALL, UNSENT).get("count", 0))
    wait_until(lambda: len(accepted) >= since + count and not partly_sent_problems(stored), 120)
    return {
        "recipients": sorted(email["recipients"] for email in accepted[since:]),
        "copies of a second call": int(stored.call("operations", RESEND_ALL, UNSENT).get("count", 0)),
        "problems": partly_sent_problems(stored),
    }


def provider_of_new_email(stored: StoredMessages, tag: str, sender: str = "shop@example.com") -> str | None:
    addresses = {"from": {"address": sender}, "to": [{"address": "bob@example.com"}]}
    # Each has its own subject, so that they do not count as a loop.
    content = {"subject": f"email {len(stored.providers.accepted)}", "text": "Hello", "tags": [tag]}
    id = stored.call("shop", "EmailService/SendEmail", {"email": addresses | content}).get("messageId")
    has_arrived = id and wait_until(lambda: id in stored.accepted(), 60)
    return stored.accepted()[id][0]["provider"] if has_arrived else None


def use_recipients(stored: StoredMessages) -> Json:
    """Once the stored messages are sent: sends copies to those who got nothing, and ends the finding by a test."""
    copies = resend_unsent(stored)
    # A process reads the stored findings in the background.
    is_skipped = wait_until(lambda: provider_of_new_email(stored, "prepaid") == "gateway", 30)
    stored.call("operations", "OperatorService/TestProvider", {"provider": "prepaid"})
    is_used_again = wait_until(lambda: provider_of_new_email(stored, "prepaid") == "prepaid", 60)
    return {
        "copies": copies,
        "an account with a finding is skipped": is_skipped,
        "a passed check ends the finding": is_used_again,
    }
