"""A simulated object store: one bucket in memory, with the requests of S3 that write, read, list and delete."""

import hashlib
import http.server
import pathlib
import re
import threading
import urllib.parse
from xml.etree import ElementTree

from .dates import DateShift
from .processes import Program

# As in settings.toml. The signature itself is not checked.
BUCKET = "shop-email"
CREDENTIAL = r"Credential=postrider-check/\d{8}/eu-central-1/s3/aws4_request"
SESSION_TOKEN = "secret-of-nothing"


class ObjectStore(http.server.ThreadingHTTPServer):
    """Listens where the settings of the program expect the store."""

    def __init__(self, program: Program) -> None:
        super().__init__(("127.0.0.1", program.ports["store"]), Request)
        self.objects: dict[str, bytes] = {}
        self.is_down = False
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        program.workspace.cleanups += [self.server_close, self.shutdown]

    def handle_error(self, *_: object) -> None:
        """A program that was stopped cannot take its answer."""

    def save(self, folder: pathlib.Path) -> None:
        for name, content in self.objects.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)

    def restore(self, folder: pathlib.Path, dates: DateShift) -> None:
        for file in filter(pathlib.Path.is_file, folder.rglob("*")):
            self.objects[dates.object_to_today(str(file.relative_to(folder)))] = file.read_bytes()


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: ObjectStore

    def log_message(self, *_: object) -> None:
        pass

    def route(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urllib.parse.urlsplit(self.path)
        bucket, _, name = url.path.lstrip("/").partition("/")
        is_known = re.search(CREDENTIAL, self.headers.get("Authorization", ""))
        if self.server.is_down:
            self.refuse(503, "ServiceUnavailable")
        elif not is_known or self.headers["X-Amz-Security-Token"] != SESSION_TOKEN:
            self.refuse(403, "AccessDenied")
        elif bucket != BUCKET:
            self.refuse(404, "NoSuchBucket")
        elif self.command == "PUT":
            self.server.objects[name] = body
            self.answer(200, b"", describe(body))
        elif self.command == "POST" and url.query == "delete":
            self.delete([key.text or "" for key in ElementTree.fromstring(body).findall(".//{*}Key")])
        elif self.command == "GET" and name:
            self.read(name)
        elif self.command == "GET":
            self.list_objects(dict(urllib.parse.parse_qsl(url.query)))
        else:
            self.refuse(501, "NotImplemented")

    do_GET = do_PUT = do_POST = route

    def read(self, name: str) -> None:
        content = self.server.objects.get(name)
        if content is None:
            return self.refuse(404, "NoSuchKey")
        wanted = re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("Range", ""))
        if not wanted:
            return self.answer(200, content, describe(content))
        first, last = int(wanted[1]), min(int(wanted[2]), len(content) - 1)
        if first > last:
            return self.refuse(416, "InvalidRange")
        headers = describe(content) | {"Content-Range": f"bytes {first}-{last}/{len(content)}"}
        self.answer(206, content[first : last + 1], headers)

    def list_objects(self, query: dict[str, str]) -> None:
        """Everything is on one page."""
        prefix, items = query.get("prefix", ""), []
        for name, content in sorted(self.server.objects.copy().items()):
            if not name.startswith(prefix) or name <= query.get("start-after", ""):
                continue
            folder, slash, _ = name.removeprefix(prefix).partition("/")
            if slash and "delimiter" in query:
                items.append(f"<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
            else:
                details = f"<Size>{len(content)}</Size><LastModified>2020-05-01T12:00:00Z</LastModified>"
                items.append(f"<Contents><Key>{name}</Key>{details}</Contents>")
        self.answer(200, f"<ListBucketResult>{''.join(dict.fromkeys(items))}</ListBucketResult>".encode())

    def delete(self, names: list[str]) -> None:
        for name in names:
            self.server.objects.pop(name, None)
        deleted = "".join(f"<Deleted><Key>{name}</Key></Deleted>" for name in names)
        self.answer(200, f"<DeleteResult>{deleted}</DeleteResult>".encode())

    def refuse(self, status: int, code: str) -> None:
        self.answer(status, f"<Error><Code>{code}</Code></Error>".encode())

    def answer(self, status: int, body: bytes, headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in {"Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


def describe(content: bytes) -> dict[str, str]:
    """The headers that S3 gives with an object."""
    return {"ETag": f'"{hashlib.sha256(content).hexdigest()[:32]}"', "Last-Modified": "Fri, 01 May 2020 12:00:00 GMT"}
