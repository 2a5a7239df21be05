"""The senders that are compared: Postrider, Postfix, and a caller without a queue."""

import base64
import json
import re
import shutil
import signal
import subprocess
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from itertools import batched, cycle
from pathlib import Path
from typing import Protocol

from processes import LOOPBACK, Postgres, Workspace, post, wait_for_start
from providers import EVENT_KEY, Email, Json, Provider, attachment, send_by_smtp

POSTFIX = Path("/usr/sbin/postfix")
CALL_TIMEOUT = 30


class Sender(Protocol):
    def send(self, email: Email) -> None:
        """Returns when the sender has queued the email, or has finished with it."""

    def queued(self) -> set[str]:
        """The subjects of the emails that the sender still means to send."""


class Direct:
    """Tries each provider once, in order."""

    def __init__(self, providers: list[Provider]) -> None:
        self.providers = providers

    def send(self, email: Email) -> None:
        for provider in self.providers:
            with suppress(OSError):
                if provider.call(email, CALL_TIMEOUT):
                    return

    def queued(self) -> set[str]:
        return set()


class Postrider:
    """Processes with a database of their own. Only addresses, credentials, and limits of host and plan are set."""

    def __init__(
        self,
        workspace: Workspace,
        name: str,
        program: Path,
        postgres: Postgres,
        providers: list[Provider],
        memory_bytes: int | None,
        rate_per_second: int | None,
        processes: int,
    ) -> None:
        ports = [workspace.port() for _ in range(processes)]
        self.port, self.turns = ports[0], cycle(ports)
        self.subjects_by_id: dict[str, str] = {}
        chain = dict(zip(["first", "backup"], providers))
        settings: Json = {
            "database.url": postgres.create_database(name),
            "chains.default": list(chain),
        }
        for provider_name, provider in chain.items():
            settings |= {f"providers.{provider_name}.{key}": value for key, value in provider.settings().items()}
        if memory_bytes:
            settings["process.memory_bytes"] = memory_bytes
        if rate_per_second:
            settings["providers.first.rate_per_second"] = rate_per_second
        if events_port := providers[0].events_port:
            settings["events.listen"] = f"{LOOPBACK}:{events_port}"
            settings["providers.first.events.secret"] = f"whsec_{base64.b64encode(EVENT_KEY).decode()}"
        for index, port in enumerate(ports):
            self.start(workspace, f"{name}-process-{index + 1}" if index else name, program, settings, port)

    def start(self, workspace: Workspace, name: str, program: Path, settings: Json, port: int) -> None:
        settings = settings | {"server.listen": f"{LOOPBACK}:{port}"}
        config, log = workspace.folder / f"{name}.toml", workspace.folder / f"{name}.log"
        config.write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
        # Environment variables would override the defaults, and SIGTERM would wait for the sends that hang.
        process = workspace.start([program, "serve", "--config", config, "--migrate"], log, signal.SIGKILL, env={})
        wait_for_start(process, log, lambda: self.is_ready(port))

    def is_ready(self, port: int) -> bool:
        try:
            self.call(port, "SendEmail", self.request(Email("ready", "ready@example.org")) | {"validateOnly": True})
            return True
        except (OSError, RuntimeError):
            return False

    @staticmethod
    def call(port: int, method: str, request: Json) -> Json:
        status, body = post(port, f"/postrider.v1.EmailService/{method}", request, {}, CALL_TIMEOUT)
        if status != 200:
            raise RuntimeError(f"{method} fails with {status}: {body.decode()}")
        return json.loads(body)

    @staticmethod
    def request(email: Email) -> Json:
        addresses = {"from": {"address": email.sender}, "to": [{"address": email.recipient}]}
        request: Json = {"email": addresses | {"subject": email.subject, "text": "Hello"}}
        kind = email.kind
        request |= {"priority": f"PRIORITY_{kind.priority}", "sensitive": kind.is_sensitive}
        request["unknownOutcomePolicy"] = f"UNKNOWN_OUTCOME_POLICY_{kind.unknown_outcome_policy}"
        if kind.attachment_bytes:
            request["email"]["attachments"] = [{"filename": "file.pdf", "content": attachment(kind.attachment_bytes)}]
        if kind.lifetime:
            request["expireAt"] = (datetime.now(timezone.utc) + timedelta(seconds=kind.lifetime)).isoformat()
        return request

    def send(self, email: Email) -> None:
        answer = self.call(next(self.turns), "SendEmail", self.request(email))
        self.subjects_by_id[answer["messageId"]] = email.subject

    def queued(self) -> set[str]:
        batches = batched(list(self.subjects_by_id), 100)
        answers = [self.call(self.port, "BatchGetStatus", {"messageIds": ids}) for ids in batches]
        for message in (message for answer in answers for message in answer["messages"]):
            if message["status"] not in ("STATUS_NOT_YET_SENT", "STATUS_IN_PROCESS", "STATUS_REQUIRED_RESEND"):
                del self.subjects_by_id[message["messageId"]]
        return set(self.subjects_by_id.values())


class Postfix:
    """An instance in a folder of its own, with default timers. It sends everything to the mocks, and uses no DNS."""

    SERVICES = """\
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
retry unix - - n - - error
error unix - - n - - error
smtp unix - - n - - smtp
scache unix - - n - 1 scache
proxymap unix - - n - - proxymap
postlog unix-dgram n - n - 1 postlogd
"""

    def __init__(self, workspace: Workspace, name: str, providers: list[Provider]) -> None:
        self.port, self.log = workspace.port(), workspace.folder / f"{name}.log"
        self.subjects_by_recipient: dict[str, str] = {}
        folder = workspace.folder / name
        (folder / "spool").mkdir(parents=True)
        (folder / "data").mkdir()
        shutil.chown(folder / "data", "postfix")
        first, *backups = (f"[{provider.host}]:{provider.port}" for provider in providers)
        settings = {
            "compatibility_level": "3.6",
            "queue_directory": folder / "spool",
            "data_directory": folder / "data",
            "maillog_file": self.log,
            "maillog_file_prefixes": workspace.folder,
            "myhostname": "postfix.example.com",
            "mydestination": "",
            "alias_maps": "",
            "inet_interfaces": LOOPBACK,
            "inet_protocols": "ipv4",
            "mynetworks": LOOPBACK,
            "smtp_dns_support_level": "disabled",
            "smtpd_peername_lookup": "no",
            "message_size_limit": 20_000_000,
            "relayhost": first,
            "smtp_fallback_relay": ", ".join(backups),
        }
        (folder / "main.cf").write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))
        (folder / "master.cf").write_text(f"{LOOPBACK}:{self.port} inet n - n - - smtpd\n{self.SERVICES}")
        workspace.callback(subprocess.run, [POSTFIX, "-c", folder, "stop"], capture_output=True)
        started = subprocess.run([POSTFIX, "-c", folder, "start"], capture_output=True, text=True)
        if started.returncode != 0:
            reason = self.log.read_text() if self.log.exists() else started.stderr
            raise RuntimeError(f"{name} does not start:\n{reason}")

    def send(self, email: Email) -> None:
        send_by_smtp(self.port, email, CALL_TIMEOUT)
        self.subjects_by_recipient[email.recipient] = email.subject

    def queued(self) -> set[str]:
        finished = set(re.findall(r"to=<(.+?)>.* status=(?:sent|bounced)", self.log.read_text()))
        return {subject for to, subject in list(self.subjects_by_recipient.items()) if to not in finished}
