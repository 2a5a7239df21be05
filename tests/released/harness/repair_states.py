"""The scenario `repairs` of `record`: emails that were repaired at intake, or that earlier versions refused."""

import base64
from collections.abc import Iterator
from typing import Any

from .api import Caller, contract_for
from .event_states import SENT
from .failover_states import NOTES, PLAIN
from .problem_states import Json
from .processes import Postgres, Program, stop
from .providers import Providers
from .ways_in import call_route

# An archive without files.
ZIP = base64.b64encode(b"PK\x05\x06" + bytes(18)).decode()

EMAILS: dict[str, Json] = {
    "a line break in its subject": {"subject": "Your\r\ninvoice"},
    "a slash in a file name": {"attachments": [{"filename": "Invoice 2026/12.txt", "content": NOTES}]},
    "an archive": {"attachments": [{"filename": "invoices.zip", "content": ZIP}]},
    "a long address": {"cc": [{"address": "reply-" + "a" * 70 + "@example.com"}]},
}

# A request to Resend's API.
ONLY_HTML = {
    "route": "POST /emails",
    "headers": {"Idempotency-Key": "only-html"},
    "body": PLAIN | {"text": None, "html": "<p>Hello</p>"},
}


class RepairStates:
    """Fills a database. `states` sends the messages and keeps their list."""

    def __init__(self, states: Any, program: Program, postgres: Postgres, providers: Providers) -> None:
        self.states, self.program, self.postgres, self.providers = states, program, postgres, providers

    def fill(self) -> None:
        """Each email twice: once sent, and once as no dispatcher has seen it."""
        self.postgres.sql("postgres", "create database outbox")
        folder = self.program.folder
        for state, arguments in (("sent", ["--migrate"]), ("new", ["--roles", "api"])):
            process = self.program.serve(*arguments)
            self.states.caller = Caller(contract_for(folder), self.program.address, folder)
            for what, fields in EMAILS.items():
                id = self.states.send(f"{state}, with {what}", more=fields, idempotencyKey=f"{state} {what}")
                if state == "sent":
                    self.states.wait(id, SENT)
            if state == "new":
                id = call_route(self.program, "shop", ONLY_HTML)["body"]["id"]
                self.states.messages[id] = {"what": "with only HTML, by Resend's API", "client": "shop"}
            stop(process)

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for one in self.states.keyed:
            yield f"repeated under its key, {one['what']}", one["client"], "EmailService/SendEmail", one["request"]
        yield "repeated under its key, with only HTML", "shop", "HTTP/Route", ONLY_HTML

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "support", ["list", "--search", "shop@example.com", "--search-time", "100s", "--output", "json"]
