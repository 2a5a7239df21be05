"""The HTTP routes of each port. A route is listed with the status and the content type of its answer."""

import http.client
from collections.abc import Iterator

from .api import Caller
from .comparison import lines_of
from .dates import time_in
from .processes import Program
from .traffic import send
from .ways_in import credentials

PROBES = ["GET /metrics", "GET /livez", "GET /readyz", "GET /readyz?exclude=writes", "GET /problems", "HEAD /problems"]
CONSOLE = ["GET /console", "GET /console/", "GET /console/sign-in"]
EVENTS = ["POST /events/gateway"]
RESEND_API = ["POST /emails", "POST /emails/batch", "GET /emails/ID", "POST /emails/ID/cancel"]

# No call takes this body. So a route that exists refuses it, and changes nothing.
MALFORMED = "{"


def answer(program: Program, port: str, method: str, path: str) -> str:
    """The status and the content type with which a port answers an operator."""
    tls, key = credentials(program, "operations")
    if port == "api":
        connection = http.client.HTTPSConnection("127.0.0.1", program.ports[port], timeout=60, context=tls)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", program.ports[port], timeout=60)
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {key}"}
    try:
        connection.request(method, path, MALFORMED if method == "POST" else None, headers)
        response = connection.getresponse()
        # Which of its two statuses `/problems` has depends on the moment.
        status = "200|503" if path == "/problems" and response.status in (200, 503) else response.status
        return f"{status} {response.getheader('Content-Type', 'none').split(';')[0]}"
    finally:
        connection.close()


def ask(program: Program, caller: Caller, routes: list[str]) -> Iterator[str]:
    """Adds its answer to each route. `ID` stands for an email that can be canceled."""
    id = send(caller, "scheduled", client="operations", sendAt=time_in(days=1))
    for route in routes:
        port, method, path = route.split(" ")
        yield f"{route} {answer(program, port, method, path.replace('/ID', f'/{id}'))}"


def route_lines(program: Program, caller: Caller) -> Iterator[str]:
    """With `server.public_url`, the API's port also has the routes of the other two."""
    calls = [f"POST /{name}" for name, method in caller.contract.methods.items() if not method.server_streaming]
    ports = {
        "web": [*PROBES, "GET /", *CONSOLE],
        "events": EVENTS,
        "api": [*PROBES, *CONSOLE, *EVENTS, *RESEND_API, *calls],
    }
    return ask(program, caller, [f"{port} {route}" for port, routes in ports.items() for route in routes])


def broken_routes(program: Program, caller: Caller) -> Iterator[str]:
    recorded = lines_of(program.folder / "http-routes.txt")
    routes = [line.rsplit(" ", 2)[0] for line in recorded]
    for before, now in zip(recorded, ask(program, caller, routes)):
        if now != before:
            yield f"http-routes.txt: `{before}` has become `{now}`"
