"""The lines of a Django project's settings.py that send its email through Postrider."""

import os

EMAIL_HOST = "postrider.example.com"
EMAIL_PORT = 587
EMAIL_USE_TLS = True
EMAIL_HOST_USER = "shop"
EMAIL_HOST_PASSWORD = os.environ["POSTRIDER_API_KEY"]
