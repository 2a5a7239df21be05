"""Mock providers. They show one fault at a time, and record the emails that they really deliver.

The responses are those of the adapters' tests in tests/support/providers.
"""

import base64
import hmac
import io
import json
import random
import smtplib
import socket
import socketserver
import threading
import time
import uuid
from abc import ABC, abstractmethod
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timezone
from email import message_from_bytes
from enum import Enum, auto
from functools import cache
from http.server import BaseHTTPRequestHandler
from typing import Any

from network import Line, Link
from processes import LOOPBACK, post, spawn

Json = dict[str, Any]
VERIFIED_SENDER = "shop@example.com"
EVENT_KEY = b"a key that signs only mock events"
SES_RATE_PER_SECOND = 14
SLOW_ANSWER_SECONDS = 12
LARGE_BYTES = 1_000_000


class Fault(Enum):
    REFUSES_CONNECTIONS = auto()
    NEVER_GREETS = auto()
    UNAVAILABLE = auto()
    UNAVAILABLE_ONCE = auto()
    HANGS = auto()
    DELIVERS_AND_HANGS = auto()
    HANGS_AND_DELIVERS_LATE = auto()
    GATEWAY_TIMEOUT = auto()
    DELIVERS_AND_GATEWAY_TIMEOUT = auto()
    QUOTA_REPLY = auto()
    QUOTA_EVENT_ONCE = auto()
    THROTTLES = auto()
    ANSWERS_SLOWLY = auto()
    FORGETS_CONNECTIONS = auto()
    HANGS_IF_LARGE = auto()
    IS_BLOCKED = auto()
    HOLDS = auto()


@dataclass(frozen=True)
class Kind:
    """What the emails of a scenario have in common."""

    attachment_bytes: int = 0
    priority: str = "NORMAL"
    is_sensitive: bool = False
    # After so many seconds an email expires, and counts as lost.
    lifetime: float | None = None
    unknown_outcome_policy: str = "RESEND"


@cache
def attachment(size: int) -> str:
    """A PDF that does not compress, in base64."""
    return base64.b64encode(b"%PDF-1.7\n" + random.Random(size).randbytes(size)).decode()


@dataclass
class Email:
    """An email, which its subject identifies. Times are those of `time.monotonic`."""

    subject: str
    recipient: str
    sender: str = VERIFIED_SENDER
    kind: Kind = Kind()
    called_at: float = 0
    delivered_at: list[float] = field(default_factory=list)
    has_bounced: bool = False


@dataclass
class Response:
    status: int
    body: Json
    headers: dict[str, str] = field(default_factory=dict)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 512
    provider: Any

    def finish_request(self, request: Any, client_address: Any) -> None:
        # A sender may close its connection at any time.
        with suppress(OSError):
            super().finish_request(request, client_address)


class Session(socketserver.StreamRequestHandler):
    server: Server

    def setup(self) -> None:
        super().setup()
        self.rfile.close()
        self.link = Link(self.connection, self.server.provider.line)
        self.rfile = io.BufferedReader(self.link)


class Provider(ABC):
    def __init__(self, port: int, emails: dict[str, Email], line: Line | None, host: str = LOOPBACK) -> None:
        self.port, self.emails, self.line, self.host = port, emails, line, host
        self.fault: Fault | None = None
        self.lock = threading.Lock()
        # Where the provider posts its delivery events, if it does.
        self.events_port: int | None = None
        self.event_posts: list[Future[None]] = []
        # The subjects of the emails that it delivers when its fault is over.
        self.late: list[str] = []
        # A token bucket that holds the emails of one second.
        self.tokens, self.refilled_at = float(SES_RATE_PER_SECOND), 0.0
        self.listen()

    def listen(self) -> None:
        self.server = Server((self.host, self.port), SmtpSession if isinstance(self, Relay) else HttpSession)
        self.server.provider = self
        if self.line:
            self.line.prepare(self.server.socket)
        spawn(self.server.serve_forever)

    def set_fault(self, fault: Fault | None) -> None:
        self.fault = fault

    def recover(self) -> None:
        self.set_fault(None)
        while self.late:
            self.deliver(self.late.pop())

    def deliver(self, subject: str) -> None:
        if self.fault is Fault.HANGS_AND_DELIVERS_LATE:
            self.late.append(subject)
        # Postfix also sends its bounces here.
        elif subject in self.emails:
            self.emails[subject].delivered_at.append(time.monotonic())

    def take_token(self) -> bool:
        now = time.monotonic()
        self.tokens = min(SES_RATE_PER_SECOND, self.tokens + (now - self.refilled_at) * SES_RATE_PER_SECOND)
        self.refilled_at = now
        if self.tokens < 1:
            return False
        self.tokens -= 1
        return True

    @abstractmethod
    def settings(self) -> Json:
        """The least that Postrider needs to use this provider."""

    @abstractmethod
    def call(self, email: Email, timeout: float) -> bool:
        """Sends as an application would, and returns whether the provider has accepted the email."""


def mime(email: Email) -> bytes:
    header, body = f"Subject: {email.subject}\r\n", b"Hello\r\n"
    if size := email.kind.attachment_bytes:
        header += "MIME-Version: 1.0\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n"
        body = base64.encodebytes(base64.b64decode(attachment(size))).replace(b"\n", b"\r\n")
    return f"{header}\r\n".encode() + body


def send_by_smtp(port: int, email: Email, timeout: float, host: str = LOOPBACK) -> None:
    with smtplib.SMTP(host, port, local_hostname="app.example.com", timeout=timeout) as client:
        client.sendmail(email.sender, email.recipient, mime(email))


class Relay(Provider):
    def __init__(self, port: int, emails: dict[str, Email], line: Line | None, host: str = LOOPBACK) -> None:
        self.links: list[Link] = []
        # The seconds that the relay takes for an email.
        self.queue_time = 0.0
        super().__init__(port, emails, line, host)

    def set_fault(self, fault: Fault | None) -> None:
        previous, self.fault = self.fault, fault
        if previous is Fault.REFUSES_CONNECTIONS:
            self.listen()
        if fault is Fault.REFUSES_CONNECTIONS:
            self.server.shutdown()
            self.server.server_close()
        if fault in (Fault.REFUSES_CONNECTIONS, Fault.NEVER_GREETS):
            # A sender that keeps its connection open would otherwise never meet these faults.
            for link in self.links:
                with suppress(OSError):
                    link.connection.shutdown(socket.SHUT_RDWR)
        if fault is Fault.FORGETS_CONNECTIONS:
            self.queue_time = 0
            for link in self.links:
                link.is_forgotten = True

    def settings(self) -> Json:
        return {"kind": "smtp", "host": self.host, "port": self.port, "tls": "none"}

    def call(self, email: Email, timeout: float) -> bool:
        send_by_smtp(self.port, email, timeout, self.host)
        return True


class SmtpSession(Session):
    def handle(self) -> None:
        relay: Relay = self.server.provider
        relay.links.append(self.link)
        if relay.fault is Fault.NEVER_GREETS:
            self.rfile.read()
            return
        is_open = self.reply("220 relay.example.net ESMTP")
        while is_open and (line := self.rfile.readline().decode()):
            match line[:4].upper():
                case "EHLO":
                    is_open = self.reply("250-relay.example.net\r\n250-8BITMIME\r\n250 ENHANCEDSTATUSCODES")
                case "RCPT":
                    is_open = self.reply("250 2.1.5 Ok")
                case "DATA":
                    is_open = self.reply("354 End data with <CR><LF>.<CR><LF>") and self.receive()
                case "QUIT":
                    self.reply("221 2.0.0 Bye")
                    return
                case _:
                    is_open = self.reply("250 2.0.0 Ok")

    def reply(self, text: str) -> bool:
        """Sends the reply, or 421 while the relay is unavailable. Returns whether the session goes on."""
        if self.link.is_forgotten:
            self.rfile.read()
            return False
        is_available = self.server.provider.fault is not Fault.UNAVAILABLE
        self.wfile.write(f"{text if is_available else '421 4.3.2 Service not available'}\r\n".encode())
        return is_available

    def receive(self) -> bool:
        relay: Relay = self.server.provider
        subject, size = "", 0
        for line in self.rfile:
            if line == b".\r\n":
                break
            if not subject and line.startswith(b"Subject:"):
                subject = line.decode().removeprefix("Subject:").strip()
            size += len(line)
        else:
            return False
        if relay.fault is Fault.HANGS_AND_DELIVERS_LATE:
            relay.deliver(subject)
            self.rfile.read()
            return False
        if relay.fault is Fault.HANGS or (relay.fault is Fault.HANGS_IF_LARGE and size > LARGE_BYTES):
            self.rfile.read()
            return False
        with relay.lock:
            is_throttled = relay.fault is Fault.THROTTLES and not relay.take_token()
        if is_throttled:
            return self.reply("454 Throttling failure: Maximum sending rate exceeded.")
        time.sleep(SLOW_ANSWER_SECONDS if relay.fault is Fault.ANSWERS_SLOWLY else relay.queue_time)
        is_accepted = self.reply("250 2.0.0 Ok: queued")
        if is_accepted:
            relay.deliver(subject)
        return is_accepted


class Api(Provider):
    kind: str
    path: str
    account: Json
    unavailable = Response(503, {"message": "Service Unavailable"})
    gateway_timeout = Response(504, {"message": "Gateway Timeout"})

    def settings(self) -> Json:
        return {"kind": self.kind, "url": f"http://{self.host}:{self.port}", "key": "mock-key"}

    def call(self, email: Email, timeout: float) -> bool:
        return post(self.port, self.path, self.request(email), {}, timeout, self.host)[0] == 200

    def respond(self, request: Json | None, idempotency_key: str | None) -> Response | None:
        """Answers an email, or a check of the account if there is no request. Without a response, the call hangs."""
        with self.lock:
            if self.fault is Fault.UNAVAILABLE:
                return self.unavailable
            if self.fault is Fault.GATEWAY_TIMEOUT:
                return self.gateway_timeout
            if self.fault is Fault.HANGS:
                return None
            if request is None:
                return Response(200, self.account)
            if self.fault is Fault.UNAVAILABLE_ONCE:
                self.fault = None
                return self.unavailable
            response = self.send(request, idempotency_key)
            return None if self.fault in (Fault.DELIVERS_AND_HANGS, Fault.HANGS_AND_DELIVERS_LATE) else response

    @abstractmethod
    def request(self, email: Email) -> Json:
        """The fields of a request that `send` reads, or that make it large."""

    @abstractmethod
    def send(self, request: Json, idempotency_key: str | None) -> Response:
        """Delivers or refuses the email."""


class HttpSession(Session, BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        self.answer(None)

    def do_POST(self) -> None:
        size = int(self.headers["Content-Length"])
        body = self.rfile.read(size)
        # A sender may cut its upload off.
        if len(body) == size:
            self.answer(json.loads(body))

    def answer(self, request: Json | None) -> None:
        response = self.server.provider.respond(request, self.headers["Idempotency-Key"])
        if response is None:
            self.rfile.read()
            return
        body = json.dumps(response.body).encode()
        self.send_response_only(response.status)
        headers = {"Content-Type": "application/json", "Content-Length": str(len(body))} | response.headers
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


class Postmark(Api):
    kind, path, account = "postmark", "/email", {"ID": 1, "DeliveryType": "Live"}
    unavailable = Response(503, {"ErrorCode": 100, "Message": "The Postmark API is offline for maintenance."})

    def request(self, email: Email) -> Json:
        request: Json = {"From": email.sender, "To": email.recipient, "Subject": email.subject}
        if size := email.kind.attachment_bytes:
            request["Attachments"] = [{"Content": attachment(size)}]
        return request

    def send(self, request: Json, idempotency_key: str | None) -> Response:
        if request["From"] != VERIFIED_SENDER:
            message = f"The 'From' address you supplied ({request['From']}) is not a Sender Signature on your account."
            return Response(422, {"ErrorCode": 400, "Message": message})
        self.deliver(request["Subject"])
        return Response(200, {"To": request["To"], "MessageID": str(uuid.uuid4()), "ErrorCode": 0, "Message": "OK"})


class Ses(Api):
    kind, path, account = "ses", "/v2/email/outbound-emails", {"SendingEnabled": True, "ProductionAccessEnabled": True}

    def settings(self) -> Json:
        return super().settings() | {"region": "eu-central-1", "access_key_id": "AKIDEXAMPLE"}

    def request(self, email: Email) -> Json:
        return {"Content": {"Raw": {"Data": base64.b64encode(mime(email)).decode()}}}

    def send(self, request: Json, idempotency_key: str | None) -> Response:
        if self.fault is Fault.THROTTLES and not self.take_token():
            headers = {"x-amzn-ErrorType": "TooManyRequestsException"}
            return Response(429, {"message": "Maximum sending rate exceeded."}, headers)
        self.deliver(message_from_bytes(base64.b64decode(request["Content"]["Raw"]["Data"]))["Subject"])
        return Response(200, {"MessageId": str(uuid.uuid4())})


class Resend(Api):
    kind, path, account = "resend", "/emails", {"data": [{"name": "example.com", "status": "verified"}]}

    def __init__(self, port: int, emails: dict[str, Email], line: Line | None, host: str = LOOPBACK) -> None:
        self.responses_by_key: dict[str, Response] = {}
        # The subject and the data for the event of each email that is accepted, but not delivered yet.
        self.held: list[tuple[str, Json]] = []
        super().__init__(port, emails, line, host)

    def set_fault(self, fault: Fault | None) -> None:
        with self.lock:
            self.fault = fault
            for subject, data in self.held:
                self.deliver(subject)
                self.report("email.delivered", data)
            self.held.clear()

    def request(self, email: Email) -> Json:
        return {"from": email.sender, "to": [email.recipient], "subject": email.subject}

    def send(self, request: Json, idempotency_key: str | None) -> Response:
        if idempotency_key in self.responses_by_key:
            return self.responses_by_key[idempotency_key]
        if self.fault is Fault.QUOTA_REPLY:
            message = "You have reached your daily email sending quota."
            return Response(429, {"statusCode": 429, "name": "daily_quota_exceeded", "message": message})
        tags = {tag["name"]: tag["value"] for tag in request.get("tags", [])}
        data = {"email_id": str(uuid.uuid4()), "to": request["to"], "tags": tags}
        if self.fault is Fault.QUOTA_EVENT_ONCE:
            self.fault = None
            self.report("email.failed", data | {"failed": {"reason": "reached_daily_quota"}})
        elif self.fault is Fault.IS_BLOCKED:
            self.emails[request["subject"]].has_bounced = True
            reply = "smtp; 550 5.7.606 Access denied, banned sending IP [192.0.2.1]"
            bounce = {"type": "Permanent", "subType": "General", "diagnosticCode": [reply]}
            self.report("email.bounced", data | {"bounce": bounce})
        elif self.fault is Fault.HOLDS:
            self.held.append((request["subject"], data))
        else:
            self.deliver(request["subject"])
            self.report("email.delivered", data)
        response = Response(200, {"id": data["email_id"]})
        if idempotency_key:
            self.responses_by_key[idempotency_key] = response
        return self.gateway_timeout if self.fault is Fault.DELIVERS_AND_GATEWAY_TIMEOUT else response

    def report(self, kind: str, data: Json) -> None:
        if self.events_port:
            self.event_posts.append(spawn(post_event, self.events_port, kind, data))


def post_event(port: int, kind: str, data: Json) -> None:
    """Posts an event of Resend a second later, signed according to Standard Webhooks."""
    time.sleep(1)
    event = {"type": kind, "created_at": datetime.now(timezone.utc).isoformat(), "data": data}
    event_id, timestamp = f"msg_{uuid.uuid4().hex}", str(int(time.time()))
    signed = f"{event_id}.{timestamp}.{json.dumps(event)}".encode()
    signature = base64.b64encode(hmac.digest(EVENT_KEY, signed, "sha256"))
    headers = {"svix-id": event_id, "svix-timestamp": timestamp, "svix-signature": f"v1,{signature.decode()}"}
    status, body = post(port, "/events/first", event, headers, timeout=30)
    if status != 200:
        raise RuntimeError(f"the event {kind} is refused with {status}: {body.decode()}")
