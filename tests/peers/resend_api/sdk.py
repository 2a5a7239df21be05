"""An application on Resend's SDK for Python. The SDK reads RESEND_API_URL and RESEND_API_KEY."""

from datetime import datetime, timedelta, timezone
from unittest import TestCase

import resend
from resend.exceptions import InvalidApiKeyError, ValidationError

assert resend.api_url.startswith("http://127.0.0.1:")
check = TestCase()


def note(to: str) -> resend.Emails.SendParams:
    return {"from": "shop@example.com", "to": to, "subject": "Note", "text": "Hello"}


invoice: resend.Emails.SendParams = {
    "from": '"Müller, Shop" <shop@example.com>',
    "to": ["ada@example.org"],
    "cc": [],
    "subject": "Your invoice",
    "html": '<img src="cid:logo">',
    "tags": [{"name": "order", "value": "4711"}],
    "attachments": [
        {"filename": "invoice.pdf", "content": list(b"%PDF-1.7\n" + b"\xfb" * 200_000)},
        {"filename": "logo.gif", "content": list(b"GIF89a\x01\0\x01\0"), "inline_content_id": "logo"},
    ],
}
sent = resend.Emails.send(invoice, {"idempotency_key": "invoice-4711"})
check.assertEqual(resend.Emails.send(invoice, {"idempotency_key": "invoice-4711"})["id"], sent["id"])
check.assertEqual(resend.Emails.get(sent["id"])["tags"], invoice["tags"])

notes = [note("bob@example.org"), note("cy@example.org")]
batch = resend.Batch.send(notes, {"idempotency_key": "notes"})["data"]
check.assertEqual(len(batch), 2)
check.assertEqual(resend.Batch.send(notes, {"idempotency_key": "notes"})["data"], batch)

later = resend.Emails.send({**notes[0], "scheduled_at": (datetime.now(timezone.utc) + timedelta(hours=1)).isoformat()})
check.assertEqual(resend.Emails.cancel(later["id"])["id"], later["id"])
check.assertEqual(resend.Emails.get(later["id"])["last_event"], "canceled")

with check.assertRaisesRegex(ValidationError, "scheduled_at: is not a time"):
    resend.Batch.send([notes[0], {**notes[1], "scheduled_at": "tomorrow"}])
resend.api_key = "unknown"
with check.assertRaises(InvalidApiKeyError):
    resend.Emails.send(notes[0])
