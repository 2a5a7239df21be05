"""Measures the peak memory of Postrider in a burst of invoices, with the largest email, and with nested attached ones.

Each row is a fresh process with default settings, apart from process.memory_bytes. All calls of a row begin together,
and none is retried. The provider is a mock on loopback. Needs Linux, and grpcio.
"""

import argparse
import base64
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import grpc

sys.path.append(str(Path(__file__).resolve().parents[1] / "delay"))
from processes import LOOPBACK, Postgres, Workspace, post, spawn, wait_for_start

MIB = 1024 * 1024
SEND = "/postrider.v1.EmailService/SendEmail"

# The settings of each kind of provider, apart from its URL.
MAPPING = "def request: {body: {to, subject, text, files: [.attachments[].content]}}; def response: .body;"
KINDS = {
    "resend": 'kind = "resend", key = "a"',
    "gateway": 'kind = "http"',
    "mapping": f'kind = "http", mapping = "{MAPPING}"',
}


@dataclass
class File:
    label: str
    name: str
    content: bytes


def pdf(size: int) -> File:
    return File(f"{size / 1e6:.1f} MB", "invoice.pdf", b"%PDF-1.7\n" + os.urandom(size))


def nested_email(levels: int) -> File:
    """Each level is encoded, and has nearly the whole size."""
    head = b"From: ada@example.org\r\nSubject: a\r\n"
    level = head + b"Content-Type: message/rfc822\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n"
    text = (b"a" * 62 + b"\r\n") * (20 * MIB // 64)
    return File(f"20 MiB in {levels} levels", "forwarded.eml", level * levels + head + b"\r\n" + text)


def loads() -> list[tuple[int, File]]:
    """The number of emails, and the attachment of each. The last is refused."""
    invoice = pdf(400_000)
    largest = pdf(25 * MIB - 1000)
    return [(150, invoice), (600, invoice), (1, largest), (4, largest), (8, nested_email(6)), (8, nested_email(35))]


class Provider(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__((LOOPBACK, 0), Session)
        self.subjects: set[str] = set()


class Session(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Provider

    def do_POST(self) -> None:
        email = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        time.sleep(0.2)
        self.server.subjects.add(email["subject"])
        body = json.dumps({"id": email["subject"]}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


def field(number: int, value: bytes) -> bytes:
    """Encodes a field of protobuf that has a length."""
    prefix, length = [number << 3 | 2], len(value)
    while length > 127:
        prefix.append(length & 127 | 128)
        length >>= 7
    return bytes([*prefix, length]) + value


def by_http(port: int, file: File) -> Callable[[int], bool]:
    attachments = [{"filename": file.name, "content": base64.b64encode(file.content).decode()}]
    email = {"from": "shop@example.com", "to": "ada@example.org", "text": "Thank you.", "attachments": attachments}
    return lambda index: post(port, "/emails", email | {"subject": str(index)}, {}, timeout=60)[0] == 200


def by_grpc(port: int, file: File) -> Callable[[int], bool]:
    call = grpc.insecure_channel(f"{LOOPBACK}:{port}", [("grpc.enable_http_proxy", 0)]).unary_unary(SEND)
    email = field(1, field(1, b"shop@example.com")) + field(2, field(1, b"ada@example.org")) + field(7, b"Thank you.")
    email += field(9, field(1, file.name.encode()) + field(3, file.content))
    return lambda index: call.future(field(2, email + field(6, b"%d" % index)), timeout=60).exception() is None


def measure(program: Path, url: str, memory: int, kind: str, protocol: str, count: int, file: File) -> str:
    with Workspace() as workspace:
        provider, port, log = Provider(), workspace.port(), workspace.folder / "postrider.log"
        spawn(provider.serve_forever)
        workspace.callback(provider.shutdown)
        settings = {
            "DATABASE__URL": url,
            "SERVER__LISTEN": f"{LOOPBACK}:{port}",
            "PROVIDERS": f'{{ a = {{ {KINDS[kind]}, url = "http://{LOOPBACK}:{provider.server_port}" }} }}',
            "CHAINS__DEFAULT": "a",
            "CHECKS__INTERVAL": "0s",
            "PROCESS__MEMORY_BYTES": str(memory * MIB or ""),
        }
        variables = {f"POSTRIDER_{name}": value for name, value in settings.items()}
        process = workspace.start([program, "serve", "--migrate"], log, signal.SIGTERM, env=variables)
        wait_for_start(process, log, lambda: "serving" in log.read_text())

        send = {"HTTP": by_http, "gRPC": by_grpc}[protocol](port, file)
        with ThreadPoolExecutor(count) as callers:
            accepted = sum(callers.map(send, range(count)))
        deadline = time.monotonic() + 120
        while len(provider.subjects) < accepted and time.monotonic() < deadline:
            time.sleep(0.1)
        peak = int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) // 1024
        return f"| {count} of {file.label} | {protocol} | {accepted} | {len(provider.subjects)} | {peak} MiB |"


def main() -> None:
    parser = argparse.ArgumentParser("tests/memory", description=__doc__)
    parser.add_argument("program", type=Path, help="a postrider program")
    parser.add_argument("--memory", type=int, default=256, metavar="MIB", help="0 sets none (default: %(default)s)")
    parser.add_argument("--provider", choices=KINDS, default="resend", help="default: %(default)s")
    arguments = parser.parse_args()
    print(subprocess.check_output([arguments.program, "--version"], text=True))
    print("| emails | by | accepted | sent | peak |\n| --- | --- | --- | --- | --- |")
    with Workspace() as workspace:
        postgres = Postgres(workspace, 30)
        for index, (count, file) in enumerate(loads()):
            for protocol in ["HTTP", "gRPC"]:
                url = postgres.create_database(f"{protocol.lower()}_{index}")
                row = measure(arguments.program.resolve(), url, arguments.memory, arguments.provider, protocol, count, file)
                print(row, flush=True)


main()
