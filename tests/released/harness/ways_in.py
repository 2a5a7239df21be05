"""Requests by SMTP and by HTTP. Each returns what programs rely on in the answer."""

import http.client
import json
import re
import smtplib
import ssl

from .processes import Program


def credentials(program: Program, client: str) -> tuple[ssl.SSLContext, str]:
    keys = json.loads((program.folder / "files/client-keys.json").read_text())
    return ssl.create_default_context(cafile=program.folder / "files/ca.crt"), keys.get(client, "unknown")


def submit(program: Program, client: str, request: dict) -> dict:
    """Submits `mime` for the recipients `to`, with STARTTLS unless `implicit_tls` is set."""
    tls, key = credentials(program, client)
    if request.get("implicit_tls"):
        session = smtplib.SMTP_SSL("127.0.0.1", program.ports["submission_tls"], "localhost", timeout=60, context=tls)
    else:
        session = smtplib.SMTP("127.0.0.1", program.ports["submission"], "localhost", timeout=60)
        session.starttls(context=tls)
    with session:
        try:
            session.login(client, key)
            session.mail("bounces@example.com", ["BODY=8BITMIME"])
            refusals = [reply for reply in map(session.rcpt, request["to"]) if reply[0] != 250]
            code, text = refusals[0] if refusals else session.data(request["mime"].encode())
        except smtplib.SMTPResponseException as error:
            code, text = error.smtp_code, error.smtp_error
    id = re.search(r"[0-9a-f-]{36}", text.decode())
    return {"code": code, "status": text.decode().split()[0], "id": id and id[0]}


def call_route(program: Program, client: str, request: dict) -> dict:
    """Calls `route`, such as "GET /emails/ID", with `body` as JSON and with `headers` if there are any."""
    tls, key = credentials(program, client)
    connection = http.client.HTTPSConnection("127.0.0.1", program.ports["api"], timeout=60, context=tls)
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {key}"} | request.get("headers", {})
    body = json.dumps(request["body"]) if "body" in request else None
    try:
        connection.request(*request["route"].split(), body, headers)
        answer = connection.getresponse()
        return {"status": answer.status, "body": json.loads(answer.read() or "null")}
    finally:
        connection.close()


def post(program: Program, client: str, request: dict) -> dict:
    """The same for the route of `call`. Of an error, only the code is returned."""
    answer = call_route(program, client, request | {"route": f"POST /postrider.v1.{request['call']}"})
    return answer if answer["status"] == 200 else answer | {"body": {"code": answer["body"]["code"]}}


# By the name that stands for the method in a recorded call.
OTHER_WAYS = {"SMTP/Send": submit, "HTTP/Post": post, "HTTP/Route": call_route}
