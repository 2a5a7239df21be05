"""Sends the email of an invoice through Postrider: python send.py INVOICE RECIPIENT [PDF]

Reads POSTRIDER_ADDRESS, POSTRIDER_CA_FILE and POSTRIDER_API_KEY.
"""

import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import grpc
from google.rpc import error_details_pb2
from grpc_status import rpc_status
from postrider.v1 import email_pb2
from postrider.v1.email_service_pb2 import SendEmailRequest, SendEmailResponse
from postrider.v1.email_service_pb2_grpc import EmailServiceStub

RETRYABLE = (
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.RESOURCE_EXHAUSTED,
)


def connect() -> grpc.Channel:
    """A channel for the whole application. It reconnects by itself."""
    address = urlsplit(os.getenv("POSTRIDER_ADDRESS") or "http://127.0.0.1:50051")
    if address.scheme == "https":
        ca_file = os.getenv("POSTRIDER_CA_FILE")
        ca_certificates = Path(ca_file).read_bytes() if ca_file else None
        return grpc.secure_channel(address.netloc, grpc.ssl_channel_credentials(ca_certificates))
    if address.scheme == "http" and address.hostname in ("127.0.0.1", "localhost"):
        return grpc.insecure_channel(address.netloc)
    raise ValueError("POSTRIDER_ADDRESS must begin with https://, or be http://127.0.0.1:PORT or http://localhost:PORT")


def send(emails: EmailServiceStub, request: SendEmailRequest, tries: int = 6) -> SendEmailResponse:
    """Retries the call under its key: it may have been accepted, and is never accepted twice."""
    key = os.getenv("POSTRIDER_API_KEY")
    metadata = [("authorization", f"Bearer {key}")] if key else []
    delay = 0.2
    while True:
        try:
            return emails.SendEmail(request, timeout=5, metadata=metadata)
        except grpc.RpcError as error:
            tries -= 1
            if error.code() not in RETRYABLE or tries == 0:
                raise
        time.sleep(delay)
        delay *= 2


def violations(error: grpc.RpcError) -> Iterator[tuple[str, str]]:
    """What is wrong with the request, by field."""
    status = rpc_status.from_call(error)
    for detail in status.details if status else []:
        bad_request = error_details_pb2.BadRequest()
        if detail.Unpack(bad_request):
            yield from ((v.field, v.description) for v in bad_request.field_violations)


def main(invoice: str, recipient: str, pdf: str | None = None) -> None:
    email = email_pb2.Email(
        subject=f"Your invoice {invoice}",
        text="It is attached.",
        document_type="INVOICE",
        to=[email_pb2.Mailbox(address=recipient)],
        **{"from": email_pb2.Mailbox(address="billing@shop.example", name="Shop")},
    )
    if pdf:
        email.attachments.add(filename=f"{invoice}.pdf", content=Path(pdf).read_bytes())
    request = SendEmailRequest(idempotency_key=f"invoice-{invoice}", email=email)

    with connect() as channel:
        try:
            accepted = send(EmailServiceStub(channel), request)
        except grpc.RpcError as error:
            for field, description in violations(error):
                print(f"{field}: {description}")
            sys.exit(f"{error.code().name}: {error.details()}")
    print(accepted.message_id)


if __name__ == "__main__":
    main(*sys.argv[1:])
