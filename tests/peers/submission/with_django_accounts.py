"""Sends Django's own password reset to the first argument, and an invoice to any others.

Django knows Postrider only as its SMTP server.
"""

import os
import sys

import django
from django.conf import settings
from django.contrib.auth import get_user_model
from django.core.mail import send_mail
from django.core.management import call_command
from django.test import Client

settings.configure(
    SECRET_KEY=os.urandom(32).hex(),
    ALLOWED_HOSTS=["shop.example"],
    INSTALLED_APPS=["django.contrib.admin", "django.contrib.auth", "django.contrib.contenttypes"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
    ROOT_URLCONF="django.contrib.auth.urls",
    LANGUAGE_CODE=os.environ["SITE_LANGUAGE"],
    DEFAULT_FROM_EMAIL="shop@shop.example",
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
django.setup()
call_command("migrate", verbosity=0)
get_user_model().objects.create_user("user", sys.argv[1], "forgotten")

Client(HTTP_HOST="shop.example").post("/password_reset/", {"email": sys.argv[1]})
for customer in sys.argv[2:]:
    send_mail("Invoice 4711", "Please pay 12 euros.", None, [customer])
