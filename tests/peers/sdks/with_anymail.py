"""Sends the email on standard input through Anymail's backend for the provider that the argument names."""

import base64
import json
import sys
from email.headerregistry import Address
from email.message import MIMEPart

from anymail.message import AnymailMessage
from django.conf import settings
from django.core.mail import mailers

provider = sys.argv[1]
job = json.load(sys.stdin)
email, url, key = job["email"], job["url"], job["key"]

settings.configure(
    MAILERS={"default": {"BACKEND": f"anymail.backends.{provider}.EmailBackend"}},
    ANYMAIL={
        "MAILJET_API_URL": f"{url}/v3.1",
        "MAILJET_API_KEY": "YOUR_API_KEY",
        "MAILJET_SECRET_KEY": key,
        "MANDRILL_API_URL": f"{url}/api/1.0",
        "MANDRILL_API_KEY": key,
        "MAILERSEND_API_URL": f"{url}/v1",
        "MAILERSEND_API_TOKEN": key,
    },
)


def mailboxes(field: str) -> list[str]:
    return [mailbox(item) for item in email[field]]


def mailbox(item: dict[str, str]) -> str:
    return str(Address(item["name"], addr_spec=item["address"]))


message = AnymailMessage(
    subject=email["subject"],
    body=email["text"],
    from_email=mailbox(email["from"]),
    to=mailboxes("to"),
    cc=mailboxes("cc"),
    bcc=mailboxes("bcc"),
    reply_to=mailboxes("replyTo"),
    headers=email["headers"],
    tags=job["tags"],
)
message.attach_alternative(email["html"], "text/html")
for file in email["files"]:
    content = base64.b64decode(file["content"])
    if file["cid"]:
        part = MIMEPart()
        part.set_content(content, *file["type"].split("/"), disposition="inline", filename=file["name"])
        part["Content-ID"] = f"<{file['cid']}>"
        message.attach(part)
    else:
        message.attach(file["name"], content, file["type"])

# Anymail has no options of its own for the fields in `esp_extra`.
if provider == "mailjet":
    message.esp_extra = {"Globals": {"CustomID": job["id"]}}
elif provider == "mandrill":
    message.metadata = {"postrider_id": job["id"]}
    message.esp_extra = {"message": {"preserve_recipients": True, "merge": False}}

with mailers.default as connection:
    # Anymail sends its JSON to Mandrill without a type.
    connection.session.headers["Content-Type"] = "application/json"
    connection.send_messages([message])
