"""Delivery events, webhooks and the SQL function: what providers and callers do, and what a program makes of it."""

import base64
import hmac
import http.client
import json
import time

from .comparison import compare
from .processes import Program, wait_until

SECRETS = ("events-secret", "previous-events-secret")


def signature(program, secret, id, timestamp, body):
    """The signature of Standard Webhooks, with the key in one of the folder's files."""
    key = base64.b64decode((program.folder / "files" / secret).read_text().strip().removeprefix("whsec_"))
    return "v1," + base64.b64encode(hmac.digest(key, f"{id}.{timestamp}.{body}".encode(), "sha256")).decode()


def report(program: Program, event: dict, provider: str = "gateway") -> None:
    """Posts an event as a gateway does."""
    post_signed(program, f"/events/{provider}", {"events": [event]})


def post_signed(program: Program, path: str, content: dict) -> None:
    body, timestamp = json.dumps(content), str(int(time.time()))
    headers = {
        "Content-Type": "application/json",
        "webhook-id": "request",
        "webhook-timestamp": timestamp,
        "webhook-signature": signature(program, SECRETS[0], "request", timestamp, body),
    }
    connection = http.client.HTTPConnection("127.0.0.1", program.ports["events"], timeout=60)
    try:
        connection.request("POST", path, body, headers)
        answer = connection.getresponse()
        if answer.status not in range(200, 300):
            raise RuntimeError(f"POST {path} answers {answer.status} {answer.read().decode()}")
    finally:
        connection.close()


def send_by_sql(postgres, subject, to="ada@example.com", **request):
    """Calls the function that the released version has installed; returns the message's id."""
    email = {"from": {"address": "shop@example.com"}, "to": [{"address": to}], "subject": subject, "text": "Hello"}
    body = json.dumps({"email": email, **request})
    return postgres.sql("outbox", f"select postrider_intake.send_email($json${body}$json$::jsonb)").strip()


def webhooks(stored):
    """The requests that the endpoint has accepted, by their id. Repetitions are allowed."""
    found = {}
    for headers, body in list(stored.providers.webhooks):
        id, timestamp, given = (headers[f"webhook-{name}"] for name in ("id", "timestamp", "signature"))
        keys = [one for one in SECRETS if signature(stored.program, one, id, timestamp, body) in given.split()]
        found[id] = {"signed_with": keys, "body": json.loads(body)}
    return stored.to_recorded(dict(sorted(found.items())))


def use_events(stored, unreported):
    """Goes on where the released version has stopped, and returns the results. `unreported` is a sent message.

    No stored event is reported again: it is recognized by a hash of its message's id, which moves with the date.
    """
    program, postgres = stored.program, stored.postgres
    stored.call("operations", "OperatorService/RetryWebhooks", {"client": "shop"})
    cursor = stored.call("shop", "EmailService/StreamEvents", {"untilCaughtUp": True}).get("cursor", "")
    # Its kind is not posted to the webhook.
    report(program, {"id": "after the upgrade", "kind": "DELAYED", "message_id": stored.dates.to_today(unreported)})
    added = stored.call("shop", "EmailService/StreamEvents", {"cursor": cursor, "untilCaughtUp": True})

    def outcome(id):
        def status():
            return stored.call("shop", "EmailService/GetStatus", {"messageId": stored.dates.to_recorded(id)})

        wait_until(lambda: status().get("status", "").startswith(("STATUS_SUCCESS", "STATUS_FAILED")), 120)
        return {name: value for name, value in status().items() if name in ("status", "duplicateOf")}

    by_sql = {
        "valid": send_by_sql(postgres, "sent after the upgrade"),
        "repeated": send_by_sql(postgres, "sent by SQL", idempotency_key="by-sql"),
        "refused": send_by_sql(postgres, "refused after the upgrade", to="ada@example.net"),
    }
    return {
        "added": [event["delivery"]["kind"] for event in added.get("events", [])],
        "by_sql": {what: outcome(id) for what, id in by_sql.items()},
    }


def broken_events(stored, expected):
    """Every webhook that was due is posted, the stream continues, and the installed SQL function still works."""
    yield from compare("events", expected["results"], use_events(stored, expected["unreported"]))
    wait_until(lambda: webhooks(stored).keys() >= expected["webhooks"].keys(), 120)
    posted = webhooks(stored)
    yield from compare("webhooks", expected["webhooks"], posted)
    yield from (f"webhooks: {id} was posted, and was not due" for id in posted if id not in expected["webhooks"])
