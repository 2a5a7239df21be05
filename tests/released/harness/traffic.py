"""Traffic for the settings of `lists`. It gives every metric a value, with every label."""

import tomllib
from collections.abc import Iterator
from contextlib import suppress

from .api import Caller, CallFailed
from .dates import time_in
from .events import report, send_by_sql
from .object_store import ObjectStore
from .processes import Postgres, Program, wait_until
from .ways_in import submit

# Above `content_store.min_bytes`.
LARGE = "A line of an email that is uploaded.\n" * 200


def send(caller: Caller, subject: str, fields: dict | None = None, client: str = "shop", **request: object) -> str:
    email = {
        "from": {"address": "shop@example.com"},
        "to": [{"address": "ada@example.com"}],
        "subject": subject,
        "text": "Hello",
        "documentType": "INVOICE",
    }
    return caller.call(client, "EmailService/SendEmail", {"email": email | (fields or {}), **request})["messageId"]


def wait_until_sent(caller: Caller, id: str, client: str = "shop") -> None:
    def is_sent() -> bool:
        return caller.call(client, "EmailService/GetStatus", {"messageId": id})["status"] == "STATUS_SUCCESS_SENT"

    if not wait_until(is_sent, 60):
        raise RuntimeError(f"{id} is not sent")


def replies(text: str) -> dict:
    """The header that tells the providers what to answer."""
    return {"headers": [{"name": "X-Orders", "value": text}]}


def send_and_report(program: Program, caller: Caller) -> None:
    """A delivery, a bounce, an email without an event, and an email to the address that has bounced."""
    bounce = {"kind": "BOUNCED", "code": "550 5.1.1", "detail": "no such user", "permanent": True}
    for address, event in (("ada@example.com", {"kind": "DELIVERED"}), ("gone@example.com", bounce)):
        id = send(caller, "reported", {"to": [{"address": address}]})
        wait_until_sent(caller, id)
        report(program, event | {"id": id, "message_id": id, "recipient": address, "occurred_at": time_in()})
    wait_until_sent(caller, send(caller, "unreported"))
    send(caller, "suppressed", {"to": [{"address": "gone@example.com"}]})


def send_in_other_ways(program: Program, postgres: Postgres) -> None:
    """By SMTP and by SQL, each once to an address that the policy refuses."""
    mime = "From: shop@example.com\r\nSubject: submitted\r\nX-Postrider-Document-Type: INVOICE\r\n\r\nHello\r\n"
    for to in ("ada@example.com", "ada@example.net"):
        submit(program, "shop", {"to": [to], "mime": mime})
        send_by_sql(postgres, "sent by SQL", to=to)


def fail_calls(postgres: Postgres, caller: Caller, store: ObjectStore) -> None:
    """Calls that fail on their request, on the database and on the content store."""
    with suppress(CallFailed):
        send(caller, "without a recipient", {"to": []})

    postgres.sql("outbox", "alter table postrider.pending add constraint refuses_all check (false) not valid")
    with suppress(CallFailed):
        send(caller, "refused by the database")
    postgres.sql("outbox", "alter table postrider.pending drop constraint refuses_all")

    store.is_down = True
    with suppress(CallFailed):
        send(caller, "refused by the store", {"text": LARGE})
    store.is_down = False


def send_traffic(program: Program, postgres: Postgres, caller: Caller, store: ObjectStore) -> None:
    wait_until_sent(caller, send(caller, "uploaded", {"text": LARGE}))
    for _ in range(2):
        wait_until_sent(caller, send(caller, "duplicated", idempotencyKey="twice"))
    send_and_report(program, caller)
    wait_until_sent(caller, send(caller, "fails over", replies("gateway=503")))
    fail_calls(postgres, caller, store)
    send_in_other_ways(program, postgres)
    for index in range(8):
        send(caller, f"opens a circuit {index}", replies("second=503") | {"tags": ["post"]})


def broken_profiles(program: Program, caller: Caller) -> Iterator[str]:
    """A command reaches the service with each profile. Together they have every key."""
    id = send(caller, "read with a profile", client="billing")
    wait_until_sent(caller, id, "billing")
    for name in tomllib.loads((program.folder / "files/profiles.toml").read_text()):
        code, _, errors = program.run_as("", "status", id, "--profiles", "files/profiles.toml", "--profile", name)
        if code:
            yield f"profiles.toml: `status` exits with {code} for the profile {name}: {errors.strip()}"
