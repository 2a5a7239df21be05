"""Sends the invoice with Python's smtplib. `clients.rs` describes the environment."""

import os
import pathlib
import smtplib
import ssl
from email.message import EmailMessage

message = EmailMessage()
message["From"] = "Bücher & Co <shop@shop.example>"
message["To"] = "ada@example.com"
message["Cc"] = "anna@example.com"
message["Bcc"] = "archive@shop.example"
message["Subject"] = os.environ["SUBJECT"]
message.set_content(os.environ["TEXT"])
message.add_alternative(os.environ["HTML"], subtype="html")
message.add_attachment(pathlib.Path("invoice.pdf").read_bytes(), "application", "pdf", filename="invoice.pdf")

address, security = ("127.0.0.1", int(os.environ["PORT"])), os.environ["SECURITY"]
context = ssl.create_default_context()
with smtplib.SMTP_SSL(*address, context=context) if security == "implicit" else smtplib.SMTP(*address) as smtp:
    if security == "starttls":
        smtp.starttls(context=context)
    smtp.login("shop", os.environ["POSTRIDER_API_KEY"])
    smtp.send_message(message)
