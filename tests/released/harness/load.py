"""A steady load of distinct emails, and the comparison with what the providers got."""

import base64
import email
import email.policy
import itertools
import random
import threading
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from .api import Caller, CallFailed
from .dates import time_in

THREADS = 4
EMAILS_PER_SECOND = 50

# How a body is stored, and how many lines of 65 bytes put it there.
PACKINGS = {"small": 2, "compressed": 100, "uploaded": 400}


@dataclass
class Email:
    number: int
    accepted_by: str

    @property
    def packing(self) -> str:
        return list(PACKINGS)[self.number % len(PACKINGS)]

    @property
    def is_deferred(self) -> bool:
        return self.number % 10 == 0

    @property
    def content(self) -> tuple[str, str, bytes]:
        """The subject, the text and the attachment. No other email has any of them."""
        generator = random.Random(self.number)
        text = "".join(f"{generator.randbytes(32).hex()}\n" for _ in range(PACKINGS[self.packing]))
        return f"email {self.number}", text, f"attachment {self.number}".encode()

    def request(self) -> dict:
        subject, text, attachment = self.content
        fields = {
            "from": {"address": "shop@example.com"},
            "to": [{"address": f"customer-{self.number}@example.com"}],
            "subject": subject,
            "text": text,
            "attachments": [{"filename": "notes.txt", "content": base64.b64encode(attachment).decode()}],
        }
        if self.is_deferred:
            fields |= {"tags": ["mail"], "headers": [{"name": "X-Orders", "value": "relay=450,250"}]}
        request = {"email": fields, "idempotencyKey": subject}
        # A process sends at once what it accepts. A scheduled email goes to whichever process claims it.
        if self.number % 4 == 1:
            request["sendAt"] = time_in(seconds=1)
        return request


def arrived_content(arrived: str | dict) -> tuple[str, str, bytes]:
    """The subject, the text and the attachment of what a relay or a gateway got."""
    if isinstance(arrived, dict):
        return arrived["subject"], arrived["text"], base64.b64decode(arrived["attachments"][0]["content"])
    message = email.message_from_string(arrived, policy=email.policy.default)
    text = message.get_body().get_content().replace("\r\n", "\n")
    return message["Subject"], text, next(message.iter_attachments()).get_payload(decode=True)


class Load:
    """Calls the servers that are in rotation, as a load balancer does. A failed call is not retried."""

    def __init__(self) -> None:
        self.accepted: dict[str, Email] = {}
        self.failed_calls: list[str] = []
        self.longest_call_seconds = 0.0
        self.callers: dict[str, Caller] = {}
        self.open_calls: Counter[str] = Counter()
        self.changed = threading.Condition()
        self.numbers = itertools.count()
        self.stopped = threading.Event()
        self.threads = [threading.Thread(target=self.run, daemon=True) for _ in range(THREADS)]

    def add(self, name: str, caller: Caller) -> None:
        with self.changed:
            self.callers[name] = caller

    def remove(self, name: str) -> None:
        """Takes a server out of rotation, and waits for its open calls."""
        with self.changed:
            caller = self.callers.pop(name)
            self.changed.wait_for(lambda: not self.open_calls[name])
        caller.channel.close()

    def start(self) -> None:
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def run(self) -> None:
        while not self.stopped.is_set():
            next_at = time.monotonic() + THREADS / EMAILS_PER_SECOND
            self.send_one()
            self.stopped.wait(next_at - time.monotonic())

    def send_one(self) -> None:
        with self.changed:
            name, caller = random.choice(list(self.callers.items()))
            self.open_calls[name] += 1
            sent = Email(next(self.numbers), name)
        started = time.monotonic()
        try:
            self.accepted[caller.call("shop", "EmailService/SendEmail", sent.request())["messageId"]] = sent
        except CallFailed as error:
            self.failed_calls.append(f"{name} refuses email {sent.number}: {error}")
        finally:
            with self.changed:
                self.longest_call_seconds = max(self.longest_call_seconds, time.monotonic() - started)
                self.open_calls[name] -= 1
                self.changed.notify_all()

    def faults(self, arrivals: list[dict]) -> Iterator[str]:
        """A line for each call that failed, and for each email that did not arrive exactly once and whole."""
        yield from self.failed_calls
        counts = Counter(arrival["id"] for arrival in arrivals)
        for id, sent in self.accepted.items():
            if counts[id] != 1:
                yield f"{id} ({sent.packing}, accepted by {sent.accepted_by}) has arrived {counts[id]} times"
        for arrival in arrivals:
            sent = self.accepted.get(arrival["id"])
            if not sent:
                yield f"{arrival['id']} has arrived, and was not accepted"
            elif arrived_content(arrival["email"]) != sent.content:
                yield f"{arrival['id']} ({sent.packing}, accepted by {sent.accepted_by}) has arrived with other content"
