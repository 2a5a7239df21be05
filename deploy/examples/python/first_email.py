"""The shortest program that sends an email and polls for its status: python first_email.py HOST:PORT

It uses no TLS, API key or retries. For an application, copy send.py.
"""

import sys
import time

import grpc
from postrider.v1.email_pb2 import STATUS_IN_PROCESS, STATUS_NOT_YET_SENT, STATUS_REQUIRED_RESEND, Status
from postrider.v1.email_service_pb2 import GetStatusRequest, SendEmailRequest
from postrider.v1.email_service_pb2_grpc import EmailServiceStub


def main(address: str) -> None:
    emails = EmailServiceStub(grpc.insecure_channel(address))
    email = {"from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.org"}],
             "subject": "Your order", "text": "Thank you."}
    accepted = emails.SendEmail(SendEmailRequest(idempotency_key="order-4711", email=email), timeout=20)

    status = accepted.status
    while status in (STATUS_NOT_YET_SENT, STATUS_IN_PROCESS, STATUS_REQUIRED_RESEND):
        time.sleep(1)
        status = emails.GetStatus(GetStatusRequest(message_id=accepted.message_id), timeout=20).status
    print(Status.Name(status))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python first_email.py HOST:PORT")
    main(sys.argv[1])
