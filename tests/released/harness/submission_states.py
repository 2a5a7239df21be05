"""The scenario `submission` of `record`: emails that were submitted by SMTP, and calls by HTTP."""

from collections.abc import Iterator

from .event_states import REFUSED, SENT, EventStates
from .ways_in import submit

BODY = """MIME-Version: 1.0
Content-Type: multipart/mixed; boundary="part"

--part
Content-Type: text/plain; charset=utf-8
Content-Transfer-Encoding: 8bit

Grüße
--part
Content-Type: text/plain; name="notes.txt"
Content-Disposition: attachment; filename="notes.txt"
Content-Transfer-Encoding: base64

bGluZSBvbmUK
--part--
"""


def email(subject: str, *headers: str, to: str = "ada@example.com") -> dict:
    addresses = ("From: Shop <shop@example.com>", f"To: {to}", "Bcc: archive@example.com")
    identity = ("Date: Fri, 01 May 2020 12:00:00 +0000", f"Message-ID: <{subject.split()[-1]}@example.com>")
    head = (*addresses, *identity, f"Subject: {subject}", *headers)
    return {"to": [to, "archive@example.com"], "mime": "\n".join((*head, BODY)).replace("\n", "\r\n")}


class SubmissionStates(EventStates):
    """As `events`, and submitted emails that are sent, have failed, or wait for a relay and for a gateway."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        self.requests: dict[str, dict] = {}

    def submit(self, what: str, *headers: str) -> str:
        request = email(what, *headers)
        answer = submit(self.program, "shop", request)
        if answer["code"] != 250:
            raise RuntimeError(f"{what}: {answer}")
        self.states.messages[answer["id"]] = {"what": what, "client": "shop"}
        self.requests[what] = request
        return answer["id"]

    def finish(self) -> None:
        super().finish()
        options = ("X-Postrider-Priority: high", "X-Postrider-Correlation-Id: order-4713", "X-Postrider-Tags: mail, a")
        self.states.wait(self.submit("submitted and sent", "X-Postrider-Idempotency-Key: by-smtp", *options), SENT)
        self.states.wait(self.submit("submitted and converted"), SENT)
        self.states.wait(self.submit("submitted and refused", "X-Postrider-Tags: mail", "X-Orders: relay=554"), REFUSED)

    def accept(self) -> None:
        super().accept()
        self.submit("submitted, for the relay", "X-Postrider-Tags: mail")
        self.submit("submitted, for the gateway", "X-Postrider-Document-Type: INVOICE")

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        yield from super().calls()
        for what, request in self.requests.items():
            yield f"repeated: {what}", "shop", "SMTP/Send", request
        yield "implicit TLS", "shop", "SMTP/Send", self.requests["submitted and sent"] | {"implicit_tls": True}
        yield "another email under a key", "shop", "SMTP/Send", email("other", "X-Postrider-Idempotency-Key: by-smtp")
        yield "a wrong key", "nobody", "SMTP/Send", email("a wrong key")
        yield "a recipient against the policy", "shop", "SMTP/Send", email("refused", to="ada@example.net")
        yield "a wrong option", "shop", "SMTP/Send", email("refused", "X-Postrider-Priority: soon")
        first = self.states.keyed[0]
        for what, client, call, body in (
            ("a status", "shop", "EmailService/GetStatus", {"messageId": first["id"]}),
            ("repeated under its key", "shop", "EmailService/SendEmail", first["request"]),
            ("a wrong email", "shop", "EmailService/SendEmail", {"email": {}}),
            ("no scope", "shop", "OperatorService/ListLanes", {}),
            ("a wrong key", "nobody", "EmailService/GetStatus", {"messageId": first["id"]}),
        ):
            yield what, client, "HTTP/Post", {"call": call, "body": body}
