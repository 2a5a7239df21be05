"""Sends a batch of three rows twice with the example's outbox worker, to the port in `PORT`."""

import os
from types import SimpleNamespace

from django.conf import settings
from django_outbox import send_row

settings.configure(
    MAILERS={
        "default": {
            "BACKEND": "django.core.mail.backends.smtp.EmailBackend",
            "OPTIONS": {
                "host": "127.0.0.1",
                "port": int(os.environ["PORT"]),
                "username": "shop",
                "password": os.environ["POSTRIDER_API_KEY"],
            },
        },
    },
)

invoice = SimpleNamespace(filename="invoice.pdf", content=b"%PDF-1.7\n")
attachments = SimpleNamespace(order_by=lambda column: [invoice])
for row_id in [1, 2, 3] * 2:
    send_row(SimpleNamespace(id=row_id, subject="Invoice", recipient="ada@example.com", attachments=attachments))
