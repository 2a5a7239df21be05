"""Sends an invoice through Postrider, and follows its email: python send.py INVOICE[:REVISION] RECIPIENT [PDF]

Reads POSTRIDER_ADDRESS, POSTRIDER_CA_FILE and POSTRIDER_API_KEY.
"""

import os
import sys
import time
from pathlib import Path
from typing import TypeVar
from urllib.parse import urlsplit

import grpc
from google.protobuf.message import Message
from google.rpc import error_details_pb2
from grpc_status import rpc_status
from postrider.v1 import email_pb2
from postrider.v1.email_service_pb2 import GetStatusRequest, SendEmailRequest
from postrider.v1.email_service_pb2_grpc import EmailServiceStub

SERVICE_CONFIG = Path(__file__).parent / "proto/service-config.json"
# It covers the wait for a connection, and all attempts.
TIMEOUT_SECONDS = 20
# An email can be pending for hours while its providers are down.
POLL_FOR_SECONDS = 300
MAX_POLL_DELAY_SECONDS = 30
RETRYABLE_CODES = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.RESOURCE_EXHAUSTED)

Detail = TypeVar("Detail", bound=Message)


def connect() -> grpc.Channel:
    """A channel for the whole application. It reconnects and retries by itself."""
    options = [
        ("grpc.service_config", SERVICE_CONFIG.read_text()),
        # A larger request is not retried. The default is 256 KiB.
        ("grpc.per_rpc_retry_buffer_size", 40 << 20),
        # By default, the delay between attempts to connect grows to two minutes.
        ("grpc.max_reconnect_backoff_ms", 2000),
        # Without pings, calls keep using the connection to a machine that has vanished.
        ("grpc.keepalive_time_ms", 30_000),
        ("grpc.keepalive_permit_without_calls", 1),
        ("grpc.http2.ping_timeout_ms", 20_000),
    ]
    address = urlsplit(os.getenv("POSTRIDER_ADDRESS") or "http://127.0.0.1:50051")
    if address.scheme == "https":
        ca_file = os.getenv("POSTRIDER_CA_FILE")
        ca_certificates = Path(ca_file).read_bytes() if ca_file else None
        return grpc.secure_channel(address.netloc, grpc.ssl_channel_credentials(ca_certificates), options)
    if address.scheme == "http":
        return grpc.insecure_channel(address.netloc, options)
    raise ValueError("POSTRIDER_ADDRESS must begin with https:// or http://")


def authorization() -> list[tuple[str, str]]:
    key = os.getenv("POSTRIDER_API_KEY")
    return [("authorization", f"Bearer {key}")] if key else []


def send(emails: EmailServiceStub, request: SendEmailRequest) -> str:
    """Returns the message ID. The idempotency key makes retries safe."""
    try:
        return emails.SendEmail(request, timeout=TIMEOUT_SECONDS, metadata=authorization()).message_id
    except grpc.RpcError as error:
        # An earlier call with this key was accepted, for example with a PDF that was rendered at another time.
        earlier = detail(error, error_details_pb2.ResourceInfo).resource_name
        if error.code() != grpc.StatusCode.ALREADY_EXISTS or not earlier:
            raise
        print(f"{earlier} was accepted earlier with other content, so this is not sent", file=sys.stderr)
        return earlier


def follow(emails: EmailServiceStub, message_id: str) -> email_pb2.EmailResult:
    """Polls until the message is not pending, or POLL_FOR_SECONDS have passed. A pending email can still be sent.

    It keeps polling during an outage of Postrider, and raises the last error if the time runs out.
    """
    request = GetStatusRequest(message_id=message_id)
    deadline = time.monotonic() + POLL_FOR_SECONDS
    delay = 1
    while True:
        try:
            result = emails.GetStatus(request, timeout=TIMEOUT_SECONDS, metadata=authorization()).result
        except grpc.RpcError as error:
            if error.code() not in RETRYABLE_CODES or time.monotonic() >= deadline:
                raise
        else:
            if result != email_pb2.EMAIL_RESULT_PENDING or time.monotonic() >= deadline:
                return result
        time.sleep(delay)
        delay = min(2 * delay, MAX_POLL_DELAY_SECONDS)


def detail(error: grpc.RpcError, kind: type[Detail]) -> Detail:
    """The error's detail of that kind. It is empty if the error has none."""
    found = kind()
    status = rpc_status.from_call(error)
    for packed in status.details if status else []:
        packed.Unpack(found)
    return found


def main(invoice: str, recipient: str, pdf: str | None = None) -> None:
    number, _, revision = invoice.partition(":")
    email = email_pb2.Email(
        subject=f"Your invoice {number}",
        text="It is attached.",
        document_type="INVOICE",
        to=[email_pb2.Mailbox(address=recipient)],
        **{"from": email_pb2.Mailbox(address="billing@shop.example", name="Shop")},
    )
    if pdf:
        email.attachments.add(filename=f"{number}.pdf", content=Path(pdf).read_bytes())
    # No address in the key: erasing the person would delete such a key, and a retry would mail them again.
    # To send an invoice to a corrected address, raise its revision.
    request = SendEmailRequest(idempotency_key=f"invoice-{number}:{revision or 1}", email=email)

    with connect() as channel:
        emails = EmailServiceStub(channel)
        try:
            message_id = send(emails, request)
            print(message_id, flush=True)
            result = follow(emails, message_id)
        except grpc.RpcError as error:
            for violation in detail(error, error_details_pb2.BadRequest).field_violations:
                print(f"{violation.field}: {violation.description}")
            sys.exit(f"{error.code().name}: {error.details()}")
    print(email_pb2.EmailResult.Name(result))
    sys.exit(0 if result in (email_pb2.EMAIL_RESULT_SENT, email_pb2.EMAIL_RESULT_DELIVERED) else 1)


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit("usage: python send.py INVOICE[:REVISION] RECIPIENT [PDF]")
    main(*sys.argv[1:])
