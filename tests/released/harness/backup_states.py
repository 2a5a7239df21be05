"""The scenario `backups` of `record`: rehearsals, repairs for a backup, its reserve, and families of copies."""

import base64
import re
from collections.abc import Iterator

from .api import Caller
from .event_states import REFUSED, SENT
from .events import report
from .failover_states import problems
from .limit_states import DELIVERY, EXPORT, NOT_ARRIVED, LimitStates, exported
from .messages import StoredMessages
from .problem_states import Json, fields
from .processes import Program, stop, wait_until
from .recipient_states import RESEND_ALL
from .support_states import RESEND

NEWS = {"from": {"address": "news@example.com"}}
CONTENT = base64.b64encode(b"some bytes").decode()
NEEDS_REPAIRS = {
    "html": '<img src="cid:logo">',
    "attachments": [
        {"filename": "logo.png", "contentType": "image/png", "content": CONTENT, "contentId": "logo"},
        {"filename": "Invoice 7", "contentType": "application/pdf", "content": CONTENT},
    ],
}
DENIED = ["denied-1@example.com", "denied-2@example.com"]
PARTLY_REPLACED = "failed for two, and replaced for one"
WAITING = ("waits at the reserve", "new, waits at the reserve")


class BackupStates(LimitStates):
    """It has none of the messages of `limits`. `leaving` takes one recipient a day, before `halted` or `brevo`."""

    def finish(self) -> None:
        """Three families of copies, and a later email with the same subject for a recipient who was missed."""
        wait = self.states.wait
        wait(self.send(PARTLY_REPLACED, to=DENIED, tags=["mail"], idempotencyKey="invoice-7"), REFUSED)
        wait(self.copy(PARTLY_REPLACED, "operations", to="bob@example.com", inPlaceOf=DENIED[0]), SENT)

        wait(self.send("corrected twice", to=["unknown-1@example.com"], tags=["mail"]), REFUSED)
        wait(self.copy("corrected twice", "operations", to="unknown-2@example.com"), REFUSED)
        wait(self.copy("corrected twice", "operations", to="eve@example.com"), SENT)

        wait(self.send("has an extra copy", to=["unknown-3@example.com"], tags=["mail"]), REFUSED)
        wait(self.copy("has an extra copy", "operations", to="help@example.com", extra=True), SENT)

        later = self.send_and_wait("has the same subject", to=[DENIED[1]], more={"subject": PARTLY_REPLACED})
        report(self.program, DELIVERY | {"id": later, "message_id": later, "recipient": DENIED[1]})
        self.wait_for_row("delivery_event")
        # The process of the next step starts with these senders.
        self.states.operate("TestProvider", provider="validating")
        self.wait_for_row("provider_check where senders is not null")

    def leave(self) -> None:
        """Each result of a rehearsal, a repaired email, and one that a dispatcher has left at the reserve."""
        self.send_and_wait("its backup would repair it", tags=["repairing"], more=NEEDS_REPAIRS)
        self.send_and_wait("repaired for the backup", tags=["repairing"], more=NEEDS_REPAIRS)
        to = [f"reader-{index}@example.com" for index in range(12)]
        self.send_and_wait("leaves only the reserve", to=to, tags=["reserve"])
        waiting = self.send(WAITING[0], tags=["reserve"])
        if not wait_until(lambda: "halted" in self.states.status(waiting).get("waitingFor", ""), 60):
            raise RuntimeError("no email waits at the reserve")
        self.send_and_wait("has a backup", tags=["validating"])
        for index in range(2):
            self.send_and_wait(f"has no backup {index}", tags=["validating"], more=NEWS)
        self.wait_for_row("chain_rehearsal where chain = 'validating' and emails -> 2 ? 'no_backup'")

    def accept(self) -> None:
        """Emails that no dispatcher has seen, and a canceled copy, which counts for nobody."""
        self.send(WAITING[1], tags=["reserve"])
        self.send("new, may use the reserve", tags=["reserve"], priority="PRIORITY_HIGH")
        self.send("new, needs repairs", tags=["repairing"], more=NEEDS_REPAIRS)
        canceled = self.copy("corrected twice", "operations", to="ada@example.com")
        self.states.caller.call("shop", "EmailService/CancelEmail", {"messageId": canceled})

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for what, conditions in (("all", {}), ("not arrived", NOT_ARRIVED)):
            yield f"fates: {what}", "support", "OperatorService/ListMessages", {"filter": conditions, "withFates": True}
        yield "a dry run", "operations", RESEND_ALL, {"filter": NOT_ARRIVED, "dryRun": True}
        copy = {"messageId": self.ids[PARTLY_REPLACED], "to": "help@example.com", "dryRun": True}
        yield "a copy in place of a recipient", "operations", RESEND, copy | {"inPlaceOf": DENIED[1]}
        yield "both kinds of copy", "operations", RESEND, copy | {"inPlaceOf": DENIED[1], "extra": True}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "support", ["list", "--delivery", "not-arrived", "--output", "json"]
        resend = ["resend", self.ids["has an extra copy"], "--to", "help@example.com", "--dry-run"]
        yield "operations", [*resend, "--in-place-of", "unknown-3@example.com", "--output", "json"]
        yield "operations", [*resend, "--extra", "--output", "json"]


def rehearsal_gauges(stored: StoredMessages) -> dict[str, float]:
    """The values of the metric for the chain that sends no further email."""
    series = r'(?m)^postrider_chain_latest_emails\{(?=.*chain="validating").*backup="(\w+)".*\} (\S+)$'
    return {result: float(value) for result, value in re.findall(series, stored.program.get("/metrics")[2])}


def backup_problems(stored: StoredMessages) -> list[Json]:
    listed = problems(stored, "EMAILS_WITHOUT_BACKUP") + problems(stored, "TEST_SENDER_NOT_VALIDATED")
    return [fields(problem, "code", "severity", "subject") for problem in listed]


def problems_with_test_sender(stored: StoredMessages) -> list[Json]:
    """Asks a separate process that sends nothing, since regular test emails would use up the plan limits."""
    first = stored.program
    program = Program(first.workspace, first.binary, first.folder, stored.postgres, stored.providers)
    addresses = {"POSTRIDER_CHECKS__FROM": "news@example.com", "POSTRIDER_CHECKS__TO": "ada@example.com"}
    process = program.serve("--roles", "api", **addresses)
    caller = Caller(stored.caller.contract, program.address, program.folder)
    listed = backup_problems(StoredMessages(program, stored.postgres, stored.providers, caller, stored.dates))
    caller.channel.close()
    stop(process)
    return listed


def read_backups(stored: StoredMessages) -> Json:
    """While nothing is sent: the results of the rehearsals, and the export."""
    chains = stored.call("operations", "OperatorService/ListProviders", {}).get("chains", [])
    return {
        "coverage": {chain["name"]: chain.get("coverage") for chain in chains},
        "export": exported(stored, {}),
        "the export warns of retention": "warning" in stored.call("support", EXPORT, {}),
    }


def arrivals(stored: StoredMessages, id: str, field: str) -> list[object]:
    """Waits until a provider has accepted the message. Returns that field of each email that was accepted."""
    wait_until(lambda: id in stored.accepted(), 60)
    return [email.get(field) for email in stored.accepted().get(id, [])]


def use_backups(stored: StoredMessages, ids: dict[str, str]) -> Json:
    """Once the stored messages are sent: opens the reserve, retries an email, and validates a sender."""
    # Providers are listed only once a dispatcher runs.
    listed = problems_with_test_sender(stored)
    stored.providers.credits += 1
    for method, request in (
        ("SetProviderMode", {"provider": "leaving", "mode": "PROVIDER_MODE_OFF"}),
        ("RetryMessages", {"selection": {"ids": {"messageIds": [ids[PARTLY_REPLACED]]}}}),
        ("TestProvider", {"provider": "validating"}),
    ):
        stored.call("operations", f"OperatorService/{method}", request)
    wait_until(lambda: not backup_problems(stored), 30)
    # The first scrape only asks for these values.
    wait_until(lambda: rehearsal_gauges(stored), 30)
    return {
        "metric": rehearsal_gauges(stored),
        "providers once the reserve is open": [arrivals(stored, ids[what], "provider") for what in WAITING],
        "recipients of the retry": arrivals(stored, ids[PARTLY_REPLACED], "recipients"),
        "problems": listed,
        "problems once the sender is validated": backup_problems(stored),
    }
