"""The lines of a Django project's settings.py that send its email through Postrider."""

import os

MAILERS = {
    "default": {
        "BACKEND": "django.core.mail.backends.smtp.EmailBackend",
        "OPTIONS": {
            "host": "postrider.example.com",
            "port": 587,
            "use_tls": True,
            "username": "shop",
            "password": os.environ["POSTRIDER_API_KEY"],
        },
    },
}
