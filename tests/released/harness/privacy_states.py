"""The scenario `privacy` of `record`: emails that a setting made sensitive, tracking opt-outs, and a relay's events."""

import base64
import http.client
import json
import re
from collections.abc import Iterator

from .api import Caller
from .console import rows
from .dates import SUBMITTED_OPT_OUT
from .event_states import SENT
from .messages import StoredMessages
from .problem_states import Json
from .processes import Program, stop, wait_until
from .support_states import SECRET, SupportStates

# The tag `post` chooses a provider whose mapping says whether to track, and `mail` chooses the relay.
TAGS = ("post", "mail")
OPT_OUT = {"name": "X-Mailgun-Track-Clicks", "value": "no"}
LONGEST_WAIT = "POSTRIDER_RETRY__LONGEST_WAIT"


class PrivacyStates(SupportStates):
    """It has none of the messages of `support`. Settings mark all emails of `billing`, and the resets of `shop`."""

    def fill(self) -> None:
        """The last email has a shorter limit, so it is given up first although it is not the oldest of its lane."""
        program = self.program
        program.environment[LONGEST_WAIT] = "30days"
        super().fill()
        del program.environment[LONGEST_WAIT]
        process = program.serve("--roles", "api")
        self.states.caller = Caller(self.states.caller.contract, program.address, program.folder)
        self.send("with a shorter limit", client="news")
        stop(process)

    def send_mime(self, what: str, text: str, *headers: str) -> str:
        """Adds an idempotency key, since a derived one expires after an hour."""
        return super().send_mime(what, text, *headers, f"X-Postrider-Idempotency-Key: submitted-{len(self.ids)}")

    def send_marked(self, state: str, tag: str) -> list[str]:
        subjects = {"billing": f"{state}, marked by its client", "shop": f"{state}, a Password Reset"}
        return [
            self.send(f"{subject}, by {tag}", SECRET, client=client, tags=[tag], idempotencyKey=f"{state}-{tag}")
            for client, subject in subjects.items()
        ]

    def finish(self) -> None:
        """Marked emails whose bodies are removed."""
        for id in self.send_marked("sent", "post"):
            self.states.wait(id, SENT)
        self.wait_for_row("sensitive_message having count(*) = 0")

    def leave(self) -> None:
        """Emails that the relay has accepted, one of them with an event."""
        for what in ("reported", "unreported"):
            self.states.wait(self.send(what, tags=["mail"]), SENT)
        report_as_vendor(self.program, self.ids["reported"])
        self.wait_for_row("delivery_event")

    def accept(self) -> None:
        """Emails that no dispatcher has seen."""
        for tag in TAGS:
            route = f"X-Postrider-Tags: {tag}"
            self.send_marked("new", tag)
            self.send(f"new, tracked, by {tag}", tags=[tag])
            self.send(f"new, with an opt-out, by {tag}", tags=[tag], more={"headers": [OPT_OUT]})
            self.send_mime(f"submitted, a password reset, by {tag}", SECRET, route)
            self.send_mime(f"submitted, with an opt-out, by {tag}", "Hello", route, SUBMITTED_OPT_OUT)
        self.send("with a longer limit", client="news")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for one in self.states.keyed:
            yield f"repeated under its key, {one['what']}", one["client"], "EmailService/SendEmail", one["request"]
        for what, request in self.requests.items():
            yield f"repeated: {what}", "shop", "SMTP/Send", request

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "shop", ["status", self.ids["reported"], "--output", "json"]


def report_as_vendor(program: Program, id: str, what: str = "arrived") -> None:
    """Posts an event that only the relay's mapping can read, with the secret as a password."""
    secret = (program.folder / "files/events-secret").read_text().strip()
    login = base64.b64encode(f"postrider:{secret}".encode()).decode()
    headers = {"Content-Type": "application/json", "Authorization": f"Basic {login}"}
    body = json.dumps({"what": what, "email": id, "rcpt": "ada@example.com"})
    connection = http.client.HTTPConnection("127.0.0.1", program.ports["events"], timeout=60)
    try:
        connection.request("POST", "/events/relay", body, headers)
        answer = connection.getresponse()
        if answer.status not in range(200, 300):
            raise RuntimeError(f"POST /events/relay answers {answer.status} {answer.read().decode()}")
    finally:
        connection.close()


def read_mark(stored: StoredMessages, id: str) -> Json:
    """The usual comparison allows added fields and any summary, so it would miss a shown body and a lost mark."""
    message = stored.call("operations", "OperatorService/GetMessage", {"messageId": id})
    shown = json.dumps(message) + base64.b64decode(message.get("mime", "")).decode()
    return {"shows the secret": SECRET in shown, "marked by": re.findall(r"clients\.\w+\.\w+", shown)}


def with_secret(stored: StoredMessages) -> list:
    return rows(stored, f"select id from postrider.message where position('{SECRET}' in content) > 0 order by id")


def oldest_of_news(stored: StoredMessages) -> list[str]:
    lanes = stored.to_recorded(stored.caller.call("operations", "OperatorService/ListLanes", {})).get("lanes", [])
    return [lane["counts"].get("oldestMessageId") for lane in lanes if lane["client"] == "news" and "counts" in lane]


def read_privacy(stored: StoredMessages, ids: dict[str, str]) -> Json:
    """While nothing is sent: what an operator sees of each email, and which one has waited longest."""
    # A lane is counted only if that is quick.
    wait_until(lambda: oldest_of_news(stored), 30)
    return {"oldest": oldest_of_news(stored), "emails": {what: read_mark(stored, id) for what, id in ids.items()}}


def relay_events(stored: StoredMessages) -> list[list[str]]:
    events = stored.call("shop", "EmailService/StreamEvents", {"untilCaughtUp": True}).get("events", [])
    return [[event["messageId"], event["delivery"]["kind"]] for event in events if "delivery" in event]


def use_privacy(stored: StoredMessages, ids: dict[str, str]) -> Json:
    """Once the stored messages are sent: posts an event of the relay, and waits until the secrets are removed."""
    report_as_vendor(stored.program, stored.dates.to_today(ids["unreported"]))
    wait_until(lambda: len(relay_events(stored)) >= 2 and not with_secret(stored), 120)
    return {
        "events": relay_events(stored),
        "with a sensitive body": with_secret(stored),
        "emails": {what: read_mark(stored, id) for what, id in ids.items()},
    }
