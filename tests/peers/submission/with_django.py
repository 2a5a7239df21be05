"""Sends the invoice with Django, and the settings of the documentation. `clients.rs` describes the environment."""

import os

import django_settings
from django.conf import settings
from django.core.mail import EmailMultiAlternatives

documented = {name: value for name, value in vars(django_settings).items() if name.isupper()}
here = {
    "EMAIL_HOST": "127.0.0.1",
    "EMAIL_PORT": int(os.environ["PORT"]),
    "EMAIL_USE_TLS": os.environ["SECURITY"] == "starttls",
    "EMAIL_USE_SSL": os.environ["SECURITY"] == "implicit",
}
settings.configure(**documented | here)

message = EmailMultiAlternatives(
    os.environ["SUBJECT"],
    os.environ["TEXT"],
    "Bücher & Co <shop@shop.example>",
    to=["ada@example.com"],
    cc=["anna@example.com"],
    bcc=["archive@shop.example"],
)
message.attach_alternative(os.environ["HTML"], "text/html")
message.attach_file("invoice.pdf")
message.send()
