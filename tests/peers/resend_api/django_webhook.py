"""Passes each request on standard input to Anymail's view for Resend's webhooks, and prints what Anymail reports."""

import json
import os
import sys

import django
from django.conf import settings

settings.configure(ANYMAIL={"RESEND_SIGNING_SECRET": os.environ["WEBHOOK_SECRET"]})
django.setup()


def main() -> None:
    from anymail.signals import tracking
    from anymail.webhooks.resend import ResendTrackingWebhookView
    from django.test import RequestFactory

    def report(event: object, **_: object) -> None:
        names = ["event_type", "message_id", "recipient", "reject_reason", "metadata"]
        print(json.dumps([getattr(event, name) for name in names]))

    tracking.connect(report)
    for received in json.load(sys.stdin):
        request = RequestFactory().post("/", received["body"], "application/json", headers=received["headers"])
        assert ResendTrackingWebhookView.as_view()(request).status_code == 200


main()
