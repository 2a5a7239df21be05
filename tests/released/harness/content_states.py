"""The scenario `content` of `record`: compressed content, and bodies in an object store."""

import base64
import shutil
import time
from collections.abc import Iterator

from .console import Browser, rows, visit
from .dates import DateShift
from .event_states import REFUSED, SENT
from .messages import StoredMessages
from .object_store import ObjectStore
from .processes import Program, stop, wait_until
from .submission_states import email
from .support_states import RESEND, SupportStates
from .ways_in import submit

# Where a body is, and how many lines put it there with the `content_store.min_bytes` of settings.toml.
PACKINGS = {"compressed": 36, "in the store": 64}
RELAY, SENSITIVE = "X-Postrider-Tags: mail", "X-Postrider-Sensitive: true"
FAILING = {"to": ["unknown-1@example.com"], "tags": ["mail"]}

# An object of 1 May 2020 that no message needs, in the folder of an outbox.
ORPHAN = "20200501/0171d01b-3a00-7000-8000-000000000000"


def body(what: str) -> str:
    """A text that no other message has, so that a body of the wrong message is noticed."""
    lines = next(lines for packing, lines in PACKINGS.items() if what.startswith(packing))
    return "".join(f"Line {line}, from Köln: {what}".ljust(56, ".")[:56] + "\n" for line in range(lines))


class ContentStates(SupportStates):
    """It has none of the messages of `support`. Each state exists with both packings."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        self.store = ObjectStore(self.program)
        self.plan: dict = {}

    def fill(self) -> None:
        super().fill()
        self.save_objects()

    def save_objects(self) -> None:
        shutil.rmtree(self.program.folder / "objects", ignore_errors=True)
        self.store.save(self.program.folder / "objects")

    def fields(self, what: str, **request: object) -> str:
        files = {"logo.png": b"\x89PNG\r\n\x1a\n" + bytes(range(64)), "notes.txt": b"line one\n"}
        more = {
            "html": "<p>Grüße</p>",
            "attachments": [{"filename": name, "content": base64.b64encode(files[name]).decode()} for name in files],
            "headers": [{"name": "X-Campaign", "value": "größer"}],
            "metadata": {"order": "4711"},
        }
        return self.check_packing(what, 3, self.send(what, body(what), more=more, **request))

    def submitted(self, what: str, *headers: str) -> str:
        return self.check_packing(what, 4, self.send_mime(what, body(what), *headers))

    def check_packing(self, what: str, version: int, id: str) -> str:
        """Fails unless the content is stored as its name says. A location has less than 128 bytes."""
        if "sensitive and sent" not in what:
            head = "(get_byte(content, 4) * 256 + get_byte(content, 5))"
            has_size = f"octet_length(content) - {head} {'>=' if what.startswith('compressed') else '<'} 128"
            self.wait_for_row(f"message where id = '{id}' and content_version = {version} and {has_size}")
        return id

    def finish(self) -> None:
        """Sent and failed emails, and those whose content or body was removed."""
        wait = self.states.wait
        for packing in PACKINGS:
            wait(self.fields(f"{packing}, sent", idempotencyKey=packing), SENT)
            wait(self.submitted(f"{packing}, submitted and sent", RELAY), SENT)
            wait(self.fields(f"{packing}, failed", **FAILING), REFUSED)
            wait(self.fields(f"{packing}, sensitive and sent", sensitive=True), SENT)
            wait(self.submitted(f"{packing}, submitted, sensitive and sent", SENSITIVE), SENT)
            wait(self.fields(f"{packing}, erased", to=["forgotten@example.com"]), SENT)
            wait(self.submitted(f"{packing}, submitted and erased", "Cc: forgotten@example.com"), SENT)
            wait(self.submitted(f"{packing}, to be erased", "Cc: leaving@example.com"), SENT)
        self.states.operate("EraseMessages", address="forgotten@example.com")
        self.wait_for_row("message where content = '' having count(*) = 4")
        self.wait_for_row("sensitive_message having count(*) = 0")
        self.wait_for_row("test_email where accepted having count(distinct provider) = 5")
        self.wait_for_row("outbox_identity where owner is not null")

    def leave(self) -> None:
        """Sensitive emails that keep their body for a retry, and an email whose body could not be read."""
        for packing in PACKINGS:
            self.states.wait(self.fields(f"{packing}, sensitive and failed", sensitive=True, **FAILING), REFUSED)
        self.states.operate("SetProviderMode", provider="halted", mode="PROVIDER_MODE_OFF")
        id = self.fields("in the store, postponed", tags=["halted"])
        self.store.is_down = True
        self.states.operate("SetProviderMode", provider="halted", mode="PROVIDER_MODE_ON")
        self.wait_for_row(f"pending where id = '{id}' and postponed_until = due_at")
        self.store.is_down = False

    def accept(self) -> None:
        """Emails that no dispatcher has seen, and bodies that the next version has to remove."""
        for packing in PACKINGS:
            self.fields(f"{packing}, for the gateway")
            self.fields(f"{packing}, sensitive", sensitive=True, tags=["mail"])
            self.submitted(f"{packing}, submitted for the relay", RELAY)
            self.submitted(f"{packing}, submitted for the gateway")
            canceled = self.fields(f"{packing}, sensitive and canceled", sensitive=True)
            self.states.caller.call("shop", "EmailService/CancelEmail", {"messageId": canceled})
        self.send_batch()
        # The end of a row's content is the end of its compressed body, or the key of its body in the store.
        end = "select encode(substring(content from octet_length(content) - 31), 'hex') from postrider.message"
        removable = {what: id for what, id in self.ids.items() if "sensitive" in what or "to be erased" in what}
        self.plan["ends"] = {
            id: self.postgres.sql("outbox", f"{end} where id = '{id}'").strip()
            for what, id in removable.items()
            if "and sent" not in what
        }
        self.plan["resend"] = [self.ids[f"{packing}, sent"] for packing in PACKINGS]
        self.plan["failed"] = [self.ids["in the store, failed"], self.ids["compressed, failed"]]

    def send_batch(self) -> None:
        """Emails that share an object, so that their bodies do not all begin at its start."""
        names = [f"in the store, {nth} of a batch" for nth in ("first", "second", "third")]
        mailboxes = {"from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.com"}]}
        requests = [{"email": mailboxes | {"subject": what, "text": body(what)}} for what in names]
        before = len(self.store.objects)
        self.states.caller.call("shop", "EmailService/SendEmailBatch", {"requests": requests})
        if not 0 < len(self.store.objects) - before < len(names):
            raise RuntimeError("the emails of the batch share no object")
        for what in names:
            query = f"select id from postrider.message where position('{what}' in content) > 0"
            self.states.messages[self.postgres.sql("outbox", query).strip()] = {"what": what, "client": "shop"}

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        for one in self.states.keyed:
            yield f"repeated under its key: {one['what']}", "shop", "EmailService/SendEmail", one["request"]
        for packing in PACKINGS:
            yield f"repeated: {packing}", "shop", "SMTP/Send", self.requests[f"{packing}, submitted and sent"]
            for what in (f"{packing}, sensitive and sent", f"{packing}, submitted and erased"):
                yield what, "support", RESEND, {"messageId": self.ids[what]}

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        yield "support", ["list", "--search", "submitted relay", "--search-time", "100s", "--output", "json"]
        yield "operations", ["show", self.ids["in the store, sent"], "--output", "json"]


def use_content(stored: StoredMessages, store: ObjectStore, plan: dict) -> dict:
    """Once the stored messages are sent: sends some again, erases some, and stops the store. Returns the results."""
    pages = visit_pages(stored, plan["resend"])
    before = set(store.objects)
    ids = [stored.call("support", RESEND, {"messageId": first}).get("messageId") for first in plan["resend"]]
    wait_until(lambda: all(id is None or id in stored.accepted() for id in ids), 60)
    copies = [sent["email"] for id in ids for sent in stored.accepted().get(id, [])]
    outboxes = {name.rsplit("/", 2)[0] for name in set(store.objects) - before}

    erased = stored.call("operations", "OperatorService/EraseMessages", {"address": "leaving@example.com"})
    has_end = " or ".join(f"position('\\x{end}' in content) > 0" for end in plan["ends"].values())
    query = f"select id from postrider.message where {has_end} order by id"
    # Only the two failed emails keep their body.
    wait_until(lambda: len(rows(stored, query)) <= 2, 60)
    return {
        "pages": pages,
        "copies": [{name: copy[name] for name in ("subject", "text", "html", "attachments")} for copy in copies],
        "folders that are written to": sorted(outboxes),
        "erased": erased,
        "with a sensitive or erased body": rows(stored, query),
        "while the store is down": while_store_is_down(stored, store, plan),
    }


def visit_pages(stored: StoredMessages, ids: list[str]) -> dict:
    """The pages that show the content of these messages, and the links that the scenario `console` lacks."""
    pages = {
        "/address?address=unknown-1@example.com": ["unknown-1@example.com"],
        "/messages?search=unknown-1@example.com": [],
        "/messages?delivery=COMPLAINED": [],
        "/messages?provider=(none)&client=shop": [],
        "/webhooks": [],
    }
    for id in ids:
        pages[f"/message?id={id}"] = ["logo.png"]
        pages[f"/preview?id={id}"] = ["Grüße"]
        pages[f"/download?id={id}"] = ["logo.png"]
        pages[f"/attachment?id={id}&index=1"] = ["line one"]
        pages[f"/resend?id={id}"] = ["ada@example.com"]
    browser = Browser(stored.program)
    browser.sign_in("operations")
    return {f"GET /console{path}": visit(browser, stored.dates, path, values) for path, values in pages.items()}


def while_store_is_down(stored: StoredMessages, store: ObjectStore, plan: dict) -> dict:
    large = body("in the store, refused")
    mailboxes = {"from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.com"}]}
    by_smtp = email("refused")
    store.is_down = True
    shown = (stored.call("operations", "OperatorService/GetMessage", {"messageId": id}) for id in plan["failed"])
    results = {
        "shown": [answer.get("refused") for answer in shown],
        "sent": stored.call("shop", "EmailService/SendEmail", {"email": mailboxes | {"subject": "a", "text": large}}),
        "submitted": submit(stored.program, "shop", by_smtp | {"mime": by_smtp["mime"].replace("Grüße", large)}),
        "/readyz": stored.program.get("/readyz")[0],
    }
    store.is_down = False
    return results


def restore_store(program: Program, dates: DateShift) -> ObjectStore:
    """Starts a store with the recorded objects, and with one that only the owner of the folder may delete."""
    store = ObjectStore(program)
    store.restore(program.folder / "objects", dates)
    store.objects[f"{min(store.objects).rsplit('/', 2)[0]}/{ORPHAN}"] = b"no message needs this"
    return store


def sweep(stored: StoredMessages, store: ObjectStore, count: int | None = None) -> dict:
    """Makes the restored database the owner of its folder, and ends the retention of its finished messages. Returns the
    recorded objects that are left before and after that. It waits until only `count` are left. Without a count, it
    waits for a fixed time.
    """
    objects = stored.program.folder / "objects"
    recorded = sorted(str(file.relative_to(objects)) for file in objects.rglob("*") if file.is_file())

    def left() -> list[str]:
        return [name for name in recorded if stored.dates.object_to_today(name) in store.objects]

    def has_orphan() -> bool:
        return any(name.endswith(ORPHAN) for name in list(store.objects))

    as_copy = {"objects": len(left()), "has the orphan": has_orphan()}
    stored.postgres.sql("outbox", "update postrider.outbox_identity set owner = null")
    process = stored.program.serve("--roles", "maintain", POSTRIDER_RETENTION__FINISHED="1h")
    # The emails that have failed, or were sent in this run, keep their objects.
    if count is None:
        time.sleep(15)
    else:
        wait_until(lambda: len(left()) <= count and not has_orphan(), 60)
    stop(process)
    return {"as a copy": as_copy, "as the owner": {"objects": left(), "has the orphan": has_orphan()}}
