"""Amazon SES as botocore and moto know it. Standard input has JSON, and the argument says what to do with it.

send: sends the job of send.js with botocore, which validates the call against its model of the API.
receive: checks the signature of each request with botocore, and posts the request to moto.
"""
import base64
import json
import sys
from email.utils import parseaddr
from http.client import HTTPConnection
from typing import Any

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

REGION = "eu-central-1"
ACCESS_KEY_ID = "AKIDEXAMPLE"


def client(url: str, key: str) -> Any:
    return boto3.client("sesv2", REGION, endpoint_url=url, aws_access_key_id=ACCESS_KEY_ID, aws_secret_access_key=key)


def send(job: dict[str, Any]) -> None:
    lists = {"ToAddresses": "to", "CcAddresses": "cc", "BccAddresses": "bcc"}
    tags = zip(["postrider_id", "tag", "tag_2"], [job["id"], *job["tags"]])
    client(job["url"], job["key"]).send_email(
        Destination={field: [mailbox["address"] for mailbox in job["email"][name]] for field, name in lists.items()},
        Content={"Raw": {"Data": base64.b64decode(job["mime"])}},
        EmailTags=[{"Name": name, "Value": value} for name, value in tags],
        ConfigurationSetName="events",
    )


def is_signed(request: dict[str, Any]) -> bool:
    method, path, _ = request["line"].split(" ")
    headers = {name.lower(): value for name, value in request["headers"]}
    names = headers["authorization"].split("SignedHeaders=")[1].split(",")[0].split(";")
    signed = {name: headers[name] for name in names}
    unsigned = AWSRequest(method, f"http://{headers['host']}{path}", signed, request["body"].encode())
    unsigned.context["timestamp"] = headers["x-amz-date"]
    signer = SigV4Auth(Credentials(ACCESS_KEY_ID, request["key"]), "ses", REGION)
    signature = signer.signature(signer.string_to_sign(unsigned, signer.canonical_request(unsigned)), unsigned)
    return headers["authorization"].endswith(f"Signature={signature}")


def receive(requests: list[dict[str, Any]]) -> None:
    # These imports take seconds, and `send` does not need them.
    from moto.core import DEFAULT_ACCOUNT_ID
    from moto.server import ThreadedMotoServer
    from moto.ses.models import ses_backends

    server = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
    server.start()
    host, port = server.get_host_and_port()
    client(f"http://{host}:{port}", "any").create_email_identity(EmailIdentity="shop.example")
    accepted = ses_backends[DEFAULT_ACCOUNT_ID][REGION].sent_messages
    results = []
    for request in requests:
        accepted.clear()
        method, path, _ = request["line"].split(" ")
        connection = HTTPConnection(host, port, timeout=60)
        connection.request(method, path, request["body"].encode(), dict(request["headers"]))
        status = connection.getresponse().status
        recipients = {parseaddr(mailbox)[1] for message in accepted for mailbox in message.destinations}
        results.append({"is_signed": is_signed(request), "status": status, "recipients": sorted(recipients)})
    server.stop()
    print(json.dumps(results))


if sys.argv[1] == "send":
    send(json.load(sys.stdin))
else:
    receive(json.load(sys.stdin))
