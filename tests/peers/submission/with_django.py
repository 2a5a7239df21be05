"""Sends the invoice with Django, and the settings of the documentation. `clients.rs` describes the environment."""

import os

import django_settings
from django.conf import settings
from django.core.mail import EmailMultiAlternatives

django_settings.MAILERS["default"]["OPTIONS"] |= {
    "host": "127.0.0.1",
    "port": int(os.environ["PORT"]),
    "use_tls": os.environ["SECURITY"] == "starttls",
    "use_ssl": os.environ["SECURITY"] == "implicit",
}
settings.configure(MAILERS=django_settings.MAILERS)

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
