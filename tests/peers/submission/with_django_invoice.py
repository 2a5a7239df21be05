"""Sends an XML invoice and an empty CSV file with Django, once from each address in the arguments."""

import os
import sys

from django.conf import settings
from django.core.mail import EmailMessage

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

for sender in sys.argv[1:]:
    message = EmailMessage("Invoice 4711", "Your invoice is attached.", sender, ["ada@example.com"])
    message.attach_file("invoice.xml")
    message.attach_file("orders.csv")
    message.send()
