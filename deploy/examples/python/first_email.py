"""The shortest program that sends an email and polls for its result: python first_email.py HOST:PORT

It uses no TLS, API key or retries. For an application, copy send.py.
"""

import sys
import time

import grpc
from postrider.v1.email_pb2 import EMAIL_RESULT_PENDING, EmailResult
from postrider.v1.email_service_pb2 import GetStatusRequest, SendEmailRequest
from postrider.v1.email_service_pb2_grpc import EmailServiceStub


def main(address: str) -> None:
    emails = EmailServiceStub(grpc.insecure_channel(address))
    email = {"from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.org"}],
             "subject": "Your order", "text": "Thank you."}
    sent = emails.SendEmail(SendEmailRequest(idempotency_key="order-4711", email=email), timeout=20)

    request = GetStatusRequest(message_id=sent.message_id)
    deadline, delay = time.monotonic() + 300, 1
    while (result := emails.GetStatus(request, timeout=20).result) == EMAIL_RESULT_PENDING:
        if time.monotonic() >= deadline:
            break
        time.sleep(delay)
        delay = min(2 * delay, 30)
    print(EmailResult.Name(result))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python first_email.py HOST:PORT")
    main(sys.argv[1])
