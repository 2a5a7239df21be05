"""A Django application on Anymail's backend for Resend."""

import os
from email.message import MIMEPart
from unittest import TestCase

from anymail.exceptions import AnymailAPIError
from anymail.message import AnymailMessage
from django.conf import settings
from django.core.mail import mailers

settings.configure(
    MAILERS={"default": {"BACKEND": "anymail.backends.resend.EmailBackend"}},
    ANYMAIL={name: os.environ[name] for name in ["RESEND_API_URL", "RESEND_API_KEY"]},
)
check = TestCase()


def send(message: AnymailMessage, key: str) -> dict[str, str]:
    """Returns the ID for each recipient. Anymail has no option for a key, so it is a header of the session."""
    with mailers.default as connection:
        connection.session.headers["Idempotency-Key"] = key
        connection.send_messages([message])
    return {address: status.message_id for address, status in message.anymail_status.recipients.items()}


invoice = AnymailMessage("Your invoice", "Hello", '"Müller, Shop" <shop@example.com>', ["ada@example.org"])
invoice.metadata = {"order": 4711}
invoice.attach_alternative('<img src="cid:logo">', "text/html")
invoice.attach("invoice.pdf", b"%PDF-1.7\n" + b"\xfb" * 200_000, "application/pdf")
logo = MIMEPart()
logo.set_content(b"GIF89a\x01\0\x01\0", "image", "gif", disposition="inline", cid="<logo>")
invoice.attach(logo)
check.assertEqual(send(invoice, "invoice-4711"), send(invoice, "invoice-4711"))

# With merge data, Anymail sends a batch that has one email for each recipient.
notes = AnymailMessage("Note", "Hello", "shop@example.com", ["bob@example.org", "cy@example.org"], merge_data={})
ids = send(notes, "notes")
check.assertEqual(len(set(ids.values())), 2)
check.assertEqual(send(notes, "notes"), ids)

invalid = AnymailMessage("Note", "Hello", "shop@example.com", ["bob@example.org"], send_at="tomorrow")
with check.assertRaisesRegex(AnymailAPIError, "scheduled_at: is not a time") as refusal:
    invalid.send()
check.assertEqual(refusal.exception.status_code, 422)
