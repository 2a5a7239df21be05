"""The scenario `support` of `record`: sensitive emails, copies, search, delivery statistics and large emails."""

import base64
import json
from collections.abc import Iterator

from .comparison import compare
from .console import Browser, allowed_calls, rows
from .event_states import REFUSED, SENT
from .messages import StoredMessages
from .processes import wait_until
from .submission_states import SubmissionStates, email
from .ways_in import submit

# In the body of every sensitive email.
SECRET = "sign-in code 271828"
LARGE = "".join(f"Line {line} of the order, with greetings from Köln.\n" for line in range(100))
RESEND = "OperatorService/ResendMessage"


class SupportStates(SubmissionStates):
    """It has none of the messages of `submission`, and is not checked for its events."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        self.ids: dict[str, str] = {}

    def send(self, what: str, text: str = "Hello", **request: object) -> str:
        more = {"text": text} | request.pop("more", {})
        self.ids[what] = self.states.send(what, more=more, **request)
        return self.ids[what]

    def send_mime(self, what: str, text: str, *headers: str) -> str:
        request = email(what, *headers)
        # Its Message-ID is the last word of the subject, which is not unique here.
        request["mime"] = request["mime"].replace("Message-ID: <", f"Message-ID: <{len(self.ids)}.")
        request["mime"] = request["mime"].replace("Grüße", text.replace("\n", "\r\n"))
        id = self.ids[what] = submit(self.program, "shop", request)["id"]
        self.states.messages[id] = {"what": what, "client": "shop"}
        self.requests[what] = request
        return id

    def copy(self, first: str, client: str = "support", **request: object) -> str:
        id = self.states.caller.call(client, RESEND, {"messageId": self.ids[first], **request})["messageId"]
        self.states.messages[id] = {"what": f"a copy of: {first}", "client": "shop"}
        return id

    def finish(self) -> None:
        """Sent emails with their events, their copies, and sensitive emails without a body."""
        wait = self.states.wait
        self.wait_for_row("webhook_cursor")
        to = [f"{name}@example.com" for name in ("ada", "gone", "angry")]
        wait(self.send("reported", to=to, idempotencyKey="Invoice/4711", correlationId="order-4711"), SENT)
        self.report("DELIVERED", "ada", code="250")
        self.report("BOUNCED", "gone", code="550 5.1.1", detail="no such user", permanent=True)
        self.report("COMPLAINED", "angry")
        wait(self.copy("reported", to="ada@example.com", idempotencyKey="once"), SENT)
        wait(self.send("large and sent", LARGE), SENT)
        wait(self.send_mime("submitted and sent", "Hello", "X-Postrider-Tags: mail"), SENT)
        wait(self.send("refused, then replaced", to=["unknown-1@example.com"], tags=["mail"]), REFUSED)
        wait(self.copy("refused, then replaced", "operations", to="bob@example.com"), SENT)
        wait(self.send("sensitive and sent", SECRET, sensitive=True, idempotencyKey="sensitive"), SENT)
        wait(self.send_mime("sensitive, submitted and sent", SECRET, "X-Postrider-Sensitive: true"), SENT)
        self.wait_for_row("sensitive_message having count(*) = 0")
        self.wait_for_row("statistics_delivery having sum(delivered + bounced + complained) = 3")
        self.wait_for_row("test_email where accepted having count(distinct provider) = 5")

    def leave(self) -> None:
        """A sensitive email that keeps its body for a retry."""
        failing = {"to": ["unknown-2@example.com"], "tags": ["mail"]}
        self.states.wait(self.send("sensitive and failed", SECRET, sensitive=True, **failing), REFUSED)

    def accept(self) -> None:
        """Emails and copies that no dispatcher has seen, and a body that the next version has to remove."""
        self.send("sensitive", SECRET, sensitive=True)
        self.send_mime("sensitive and submitted", SECRET, "X-Postrider-Sensitive: true", "X-Postrider-Tags: mail")
        canceled = self.send("sensitive and canceled", SECRET, sensitive=True)
        self.states.caller.call("shop", "EmailService/CancelEmail", {"messageId": canceled})
        self.copy("reported", to="ada@example.com")
        self.copy("submitted and sent", "operations", to="bob@example.com")
        file = {"filename": "order.txt", "content": base64.b64encode(LARGE.encode()).decode()}
        self.send("large, for the gateway", LARGE)
        self.send("large, for the relay", tags=["mail"], more={"attachments": [file]})
        self.send_mime("large and submitted", LARGE, "X-Postrider-Tags: mail")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        """No copy is repeated under its key: that is a hash of the first message's id, which moves with the date."""
        request = self.states.keyed[1]["request"]
        yield "repeated under its key", "shop", "EmailService/SendEmail", request
        yield "its key without the mark", "shop", "EmailService/SendEmail", request | {"sensitive": False}
        for what, request in self.requests.items():
            yield f"repeated: {what}", "shop", "SMTP/Send", request
        for what, first, more in (
            ("a dry run", "reported", {"to": "ada@example.com", "dryRun": True}),
            ("a suppressed recipient", "reported", {"to": "gone@example.com"}),
            ("another address", "reported", {"to": "bob@example.com"}),
            ("a sensitive email", "sensitive and sent", {}),
            ("an email on its way", "large, for the gateway", {}),
        ):
            yield what, "support", RESEND, {"messageId": self.ids[first], **more}
        # Only what an index finds. A scan may end at any page, so `commands` has those.
        for text in ("GONE@example.com", "Invoice/4711", "order-4711", self.ids["sensitive"]):
            yield f"a search for {text}", "support", "OperatorService/ListMessages", {"search": text}
        yield "the deliveries", "support", "OperatorService/GetOverview", {}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        for text in ("relay LARGE", "sensitive submitted", "unknown-", SECRET):
            yield "support", ["list", "--search", text, "--search-time", "100s", "--output", "json"]
        yield "support", ["list", "--delivery", "bounced", "--output", "json"]
        yield "support", ["status", self.ids["reported"], "--output", "json"]
        yield "support", ["resend", self.ids["large and sent"], "--dry-run", "--output", "json"]
        yield "support", ["resend", self.ids["sensitive and sent"]]


def use_support(stored: StoredMessages, first: str) -> dict:
    """Once the stored messages are sent: sends `first` again and signs in through a proxy. Returns the results."""
    id = stored.call("support", RESEND, {"messageId": first}).get("messageId")
    wait_until(lambda: id in stored.accepted(), 120)
    copies = [{name: sent["email"][name] for name in ("subject", "text")} for sent in stored.accepted().get(id, [])]

    # Only the failed email keeps its body.
    query = f"select id from postrider.message where position('{SECRET}' in content) > 0 order by id"
    wait_until(lambda: len(rows(stored, query)) <= 1, 120)

    key = json.loads((stored.program.folder / "files/client-keys.json").read_text())["sso"]
    browser = Browser(stored.program, headers={"Postrider-Proxy-Key": key, "X-Remote-User": "ada"})
    statuses = [browser.open(path).status for path in ("/sign-in", "/lanes")]
    return {
        "copies": copies,
        "with a sensitive body": rows(stored, query),
        "through a proxy": statuses,
        "its users": rows(stored, "select client, action from postrider.audit_log where client like 'sso%'"),
        "calls of support": allowed_calls(stored, "support"),
    }


def broken_support(stored: StoredMessages, expected: dict) -> Iterator[str]:
    yield from compare("support", expected["results"], use_support(stored, expected["first"]))
