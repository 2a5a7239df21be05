"""Simulated providers: a gateway over HTTP and a relay over SMTP. The gateway's server also takes webhooks,
notices for a chat, and emails for Brevo.
"""

import base64
import http.server
import json
import re
import socketserver
import threading

# The recipient of notices, as in `alerts.to`.
ON_CALL = "on-call@example.com"

# The relay takes no email from this address.
REFUSED_SENDER = "refused@billing.example.com"

# How a sandbox of Amazon SES begins its refusal, before it names the recipients.
SANDBOX_REFUSAL = (
    "Message rejected: Email address is not verified. The following identities failed the check in region US-EAST-1"
)


class Providers:
    """Both accept every email, unless a header of it tells them what to answer: `gateway=503`, or, for one attempt
    after the other, `relay=450,250`.
    """

    def __init__(self, workspace, reply_header="X-Orders"):
        self.reply_header = reply_header
        self.accepted = []
        self.attempts = {}
        # The gateways that answer 503 to every email.
        self.down = set()
        self.webhooks, self.webhook_status = [], 200
        self.chat, self.chat_status = [], 200
        self.notice_emails = []
        self.credits = 100
        self.announced_size = 50_000_000
        self.lock = threading.Lock()
        # Set, the emails that were told to wait are answered.
        self.released, self.late = threading.Event(), threading.Event()
        # With the default of 5, connections time out on a busy machine, and their emails fail over.
        socketserver.TCPServer.request_queue_size = 128
        self.http_port = workspace.port()
        gateway = http.server.ThreadingHTTPServer(("127.0.0.1", self.http_port), self.gateway())
        self.smtp_port = workspace.port()
        socketserver.ThreadingTCPServer.allow_reuse_address = True
        relay = socketserver.ThreadingTCPServer(("127.0.0.1", self.smtp_port), self.relay())
        for server in (gateway, relay):
            server.daemon_threads = True
            server.block_on_close = False
            # A program that was killed cannot take its answer.
            server.handle_error = lambda *_: None
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            workspace.cleanups.append(server.shutdown)
        workspace.cleanups.append(self.released.set)

    def reply(self, provider, message, header):
        """What this attempt is to be answered; None where the header says nothing of the provider."""
        replies = dict(one.split("=") for one in (header or "").split())
        if provider not in replies:
            return None
        with self.lock:
            attempt = self.attempts[provider, message] = self.attempts.get((provider, message), 0) + 1
        words = replies[provider].split(",")
        return words[min(attempt, len(words)) - 1]

    def recipient_reply(self, recipient):
        """What a recipient is to be answered, by the beginning of its address. Only while messages are recorded."""
        if self.reply_header != "X-Orders":
            return None
        replies = {"unknown": "relay=550", "denied": "relay=554", "later": "relay=450,250"}
        return self.reply("relay", recipient, replies.get(recipient.split("-")[0]))

    def keep(self, **email):
        with self.lock:
            (self.notice_emails if ON_CALL in str(email) else self.accepted).append(email)

    def gateway(providers):
        class Gateway(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

            def do_GET(self) -> None:
                if self.path.endswith("/credits"):
                    self.answer(200, {"id": "account", "credits": providers.credits})
                else:
                    self.send_error(501)

            def do_POST(self):
                text = self.rfile.read(int(self.headers["Content-Length"])).decode()
                if self.path == "/webhook":
                    status = providers.webhook_status
                    if status == 200:
                        providers.webhooks.append((self.headers, text))
                    return self.answer(status, {})
                if self.path == "/chat":
                    providers.chat.append(json.loads(text))
                    return self.answer(providers.chat_status, {})
                if self.headers["Postrider-Check"]:
                    # A passed check would end the stored refusal of this account, which the console has to show.
                    return self.answer(429 if self.path.strip("/") == "second" else 200, {})
                body = json.loads(text)
                if self.path.startswith("/brevo/"):
                    email = {name: body.get(name) for name in ("to", "subject", "htmlContent", "attachment")}
                    providers.keep(provider="brevo", id=body["headers"]["X-Mailin-custom"].split(":")[1], email=email)
                    return self.answer(201, {"messageId": f"<{len(providers.accepted)}@brevo.example.com>"})
                provider, key = self.path.strip("/"), self.headers["Idempotency-Key"]
                headers = {header["name"]: header["value"] for header in body["headers"]}
                reply = providers.reply(provider, key, headers.get(providers.reply_header))
                if provider in providers.down:
                    reply = "503"
                if reply == "late":
                    providers.late.wait()
                if reply == "hold":
                    providers.released.wait()
                elif reply == "domain":
                    error = {"class": "misconfigured", "scope": "sender_domain", "code": "unverified"}
                    self.answer(403, {"error": error})
                elif reply == "partly":
                    # The second recipient is unknown, the third has to wait.
                    recipients = [
                        {"index": 1, "status": "rejected", "code": "550 5.1.1", "detail": "no such user"},
                        {"index": 2, "status": "deferred", "code": "451 4.7.1", "detail": "greylisted"},
                    ]
                    answer = {"id": f"{provider}-{body['subject']}", "status": "accepted", "recipients": recipients}
                    self.answer(200, answer)
                elif reply and reply not in ("200", "late"):
                    error = {"code": f"E-{reply}", "detail": "as it was told"}
                    retry_after = {"429": "600", "402": "600"}.get(reply)
                    headers = {"Retry-After": retry_after} if retry_after else {}
                    self.answer(int(reply), {"error": error}, **headers)
                else:
                    providers.keep(
                        provider=provider,
                        id=key,
                        token=self.headers["Authorization"],
                        type=self.headers["Content-Type"],
                        correlation=self.headers["X-Correlation-ID"],
                        traced=bool(self.headers["traceparent"]),
                        email=body,
                    )
                    self.answer(200, {"id": f"{provider}-{body['subject']}"})

            def answer(self, status, body, **headers):
                text = json.dumps(body).encode()
                self.send_response(status)
                for name, value in {"Content-Type": "application/json", "Content-Length": len(text), **headers}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(text)

        return Gateway

    def relay(providers):
        class Relay(socketserver.StreamRequestHandler):
            disable_nagle_algorithm = True

            def handle(self):
                try:
                    self.run_session()
                except (ConnectionError, ValueError):
                    pass

            def answer(self, text):
                self.wfile.write(text.encode() + b"\r\n")

            def run_session(self):
                self.answer("220 relay.example.com ESMTP")
                sender, recipients, user = None, [], None
                while line := self.rfile.readline():
                    text = line.decode().strip()
                    command = text.upper()
                    if command.startswith("EHLO"):
                        extensions = ("relay.example.com", "8BITMIME", "SMTPUTF8", "AUTH PLAIN")
                        size = f"250 SIZE {providers.announced_size}"
                        self.answer("".join(f"250-{one}\r\n" for one in extensions) + size)
                    elif command.startswith("AUTH PLAIN"):
                        user = base64.b64decode(text.split()[2]).decode().split("\0")[1:]
                        self.answer("235 2.7.0 welcome")
                    elif command.startswith("MAIL"):
                        sender, recipients = text[text.index("<") + 1 : text.index(">")], []
                        if sender == REFUSED_SENDER:
                            self.answer(f"553 5.7.1 <{sender}>: Sender address rejected: not owned by user")
                        else:
                            self.answer("250 2.1.0 ok")
                    elif command.startswith("RCPT"):
                        recipient = text[text.index("<") + 1 : text.index(">")]
                        reply = providers.recipient_reply(recipient)
                        if reply == "550":
                            self.answer("550 5.1.1 no such user")
                        elif reply == "554":
                            self.answer(f"554 5.7.1 <{recipient}>: Recipient address rejected: Access denied")
                        elif reply == "450":
                            self.answer("450 4.2.0 greylisted")
                        else:
                            recipients.append(recipient)
                            self.answer("250 2.1.5 ok")
                    elif command == "DATA":
                        self.answer("354 end with a dot")
                        lines = []
                        while (line := self.rfile.readline()) not in (b".\r\n", b""):
                            lines.append(line[1:] if line.startswith(b".") else line)
                        if not self.accept(sender, recipients, user, b"".join(lines).decode()):
                            return
                    elif command == "QUIT":
                        return self.answer("221 2.0.0 bye")
                    else:
                        self.answer("250 2.0.0 ok")

            def accept(self, sender, recipients, user, text):
                """Answers the final dot; False where the connection is to be closed."""

                def header(name):
                    return next(iter(re.findall(rf"(?mi)^{name}: (.*?)\r$", text)), "")

                key = header("X-Postrider-Id") or header("Message-ID").strip("<>").split("@")[0]
                reply = providers.reply("relay", key, header(providers.reply_header))
                if reply == "hold":
                    providers.released.wait()
                    return False
                if reply == "lost":
                    return False
                refusals = {
                    "450": "450 4.2.0 greylisted",
                    "554": "554 5.6.0 not this content",
                    "421": "421 4.3.2 closing",
                    "552": "552 5.3.4 too large",
                    "451": "451 4.3.0 try again",
                    "sandbox": f"554 {SANDBOX_REFUSAL}: {', '.join(recipients)}",
                }
                if reply in refusals:
                    self.answer(refusals[reply])
                    return reply != "421"
                signature = re.match(r"DKIM-Signature:.*?\r\n(?![ \t])", text, re.S | re.I)
                signed = {}
                if signature:
                    tags = re.sub(r"\s", "", signature[0].split(":", 1)[1]).strip(";").split(";")
                    signed = {name: value for name, value in (tag.split("=", 1) for tag in tags) if name in "adhs"}
                providers.keep(
                    provider="relay",
                    id=key,
                    sender=sender,
                    recipients=recipients,
                    user=user,
                    signed=signed,
                    email=text[signature.end() if signature else 0 :],
                )
                self.answer("250 2.0.0 kept as relay-1")
                return True

        return Relay
