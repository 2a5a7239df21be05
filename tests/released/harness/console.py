"""The console and the audit log: what a program shows of the stored data, and what the stored sessions can still do.

Layout and wording are no promise. A page is compared by its status, the stored values that it shows, the messages that
it lists and the figures of its charts.
"""

import html
import http.client
import json
import re
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass
from http.cookies import SimpleCookie
from typing import Any

from .comparison import compare
from .dates import DateShift
from .messages import StoredMessages
from .processes import Program, wait_until
from .settings import parse_settings

Json = dict[str, Any]

AUDIT_LOG = "select at, client, source, action, target, messages, address, terms, result from postrider.audit_log"
UNFINISHED = "select waiting, retrying, failed from postrider.statistics_status order by minute"


@dataclass
class Page:
    status: int
    content_type: str
    location: str
    text: str

    def form(self, action: str) -> dict[str, str]:
        """The hidden fields of the form that is posted to `action`."""
        form = re.search(rf'(?s)<form[^>]* action="{action}".*?</form>', self.text)
        if not form:
            raise RuntimeError(f"the console answers {self.status} without the form {action}")
        fields = re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', form[0])
        return {name: html.unescape(value) for name, value in fields}

    def figures(self) -> dict[str, bool]:
        """Totals and latencies in the charts' legends and the table of attempts: `Accepted 9`, `relay 2.1 ms`."""
        legends = "".join(re.findall(r'(?s)<ul class="legend">.*?</ul>', self.text))
        items = [re.sub(r"<.*?>", "", item) for item in legends.split("</li>")]
        table = "".join(re.findall(r'(?s)<table class="rows attempts">.*?</table>', self.text))
        for row in table.split("</tr>"):
            cells = re.findall(r"<td.*?>(.*?)</td>", row)
            items += [f"{cells[0]} {cell}" for cell in cells[1:]]
        found = (re.match(r"(Accepted|Sent|gateway|second|relay):? ([\d.,]+(?: m?s\b)?)", item) for item in items)
        return {f"{match[1]} {match[2]}": True for match in found if match}


class Browser:
    """Keeps cookies, and follows no redirect."""

    def __init__(self, program: Program, cookies: dict[str, str] | None = None, headers: Json | None = None) -> None:
        self.program, self.cookies, self.headers = program, dict(cookies or {}), headers or {}

    def open(self, path: str, form: dict[str, str] | None = None) -> Page:
        """Gets `/console` + `path`, or posts a form to it."""
        headers = self.headers | {"Cookie": "; ".join(f"{name}={value}" for name, value in self.cookies.items())}
        if form:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        connection = http.client.HTTPConnection("127.0.0.1", self.program.ports["web"], timeout=120)
        try:
            body = urllib.parse.urlencode(form) if form else None
            connection.request("POST" if form else "GET", f"/console{path}", body, headers)
            answer = connection.getresponse()
            for line in answer.headers.get_all("Set-Cookie", []):
                self.cookies |= {name: cookie.value for name, cookie in SimpleCookie(line).items()}
            content_type = answer.getheader("Content-Type", "").split(";")[0]
            return Page(answer.status, content_type, answer.getheader("Location", ""), answer.read().decode())
        except (OSError, http.client.HTTPException) as error:
            raise RuntimeError(f"/console{path} does not answer: {error}") from None
        finally:
            connection.close()

    def sign_in(self, client: str) -> Page:
        key = json.loads((self.program.folder / "files/client-keys.json").read_text())[client]
        return self.open("/sign-in", self.open("/sign-in").form("sign-in") | {"key": key})


def rows(stored: StoredMessages, query: str) -> list[Json]:
    text = stored.postgres.sql("outbox", f"select coalesce(json_agg(found), '[]') from ({query}) as found")
    return stored.to_recorded(json.loads(text))


def visit(browser: Browser, dates: DateShift, path: str, values: list[str]) -> Json:
    """What a page answers, and which of the values it shows."""
    page = browser.open(dates.to_today(path))
    page.text = dates.to_recorded(page.text)
    answer: Json = {"status": page.status}
    if page.location:
        answer["leads_to"] = page.location.split("?")[0]
    elif page.status == 200:
        answer["type"] = page.content_type
    if values:
        answer["shows"] = {value: value in html.unescape(page.text) for value in values}
    if path.startswith("/messages?"):
        answer["lists"] = sorted(set(re.findall(r'href="message\?id=([0-9a-f-]{36})"', page.text)))
    if path.startswith("/?hours="):
        providers = browser.open(path.replace("/", "/providers", 1))
        answer["figures"] = page.figures() | providers.figures()
    return answer


def visit_all(stored: StoredMessages, sessions: Json, pages: list[Json]) -> Json:
    answers: Json = {}
    for page in pages:
        browser = Browser(stored.program, sessions.get(page["session"], {}).get("cookies"))
        answer = visit(browser, stored.dates, page["path"], page["values"])
        answers[f"GET /console{page['path']} ({page['session']})"] = answer
    return answers


def listed(stored: StoredMessages, what: str) -> list[Json]:
    return stored.call("operations", f"OperatorService/List{what.title()}", {}).get(what, [])


def modes(stored: StoredMessages) -> dict[str, str]:
    return {provider["name"]: provider["mode"] for provider in listed(stored, "providers")}


def allowed_calls(stored: StoredMessages, client: str) -> dict[str, bool]:
    """Which calls of OperatorService the scopes of a client allow. An empty request may be refused as invalid."""
    methods = (path.removeprefix("postrider.v1.") for path in stored.caller.contract.methods if "Operator" in path)
    codes = {method: stored.call(client, method, {}).get("refused", {}).get("code") for method in methods}
    return {method: code != "PERMISSION_DENIED" for method, code in codes.items()}


def keys_without_clients(program: Program) -> Any:
    """Reads `console.keys`, which settings.toml cannot have beside its clients."""
    environment = {
        "POSTRIDER_CONSOLE__KEYS": f"sha256:{'5a' * 32}",
        "POSTRIDER_DATABASE__URL": program.environment["POSTRIDER_DATABASE__URL"],
        "POSTRIDER_PROCESS__ROLES": "maintain",
    }
    code, output, errors = program.run("check-config", "--show", environment=environment)
    return errors if code else parse_settings(output).get("console.keys")


def read_stored(stored: StoredMessages, plan: Json) -> Json:
    """What is answered while nothing is sent. It must come before other calls, which add to the audit log."""
    program, sessions = stored.program, plan["sessions"]
    answers: Json = {"audit_log": rows(stored, f"{AUDIT_LOG} order by id"), "unfinished": rows(stored, UNFINISHED)}
    answers |= visit_all(stored, sessions, plan["pages"])
    # Its time stays as it was: the session has stored a hash of the form.
    again = Browser(program, sessions["operations"]["cookies"]).open("/cancel", plan["submitted"])
    answers["a form that was submitted before"] = again.status
    for client in ("operations", "support", "dashboard", "shop"):
        browser = Browser(program)
        answers[f"sign-in of {client}"] = [browser.sign_in(client).status, browser.open("/lanes").status]
    for client in ("support", "dashboard"):
        answers[f"calls of {client}"] = allowed_calls(stored, client)
    answers["console.keys"] = keys_without_clients(program)
    return answers


def read_providers(stored: StoredMessages, plan: Json) -> Json:
    """Providers are listed only while a dispatcher has them."""
    wait_until(lambda: modes(stored), 60)
    return {"modes": modes(stored)} | visit_all(stored, plan["sessions"], plan["provider_pages"])


def submit_forms(stored: StoredMessages, plan: Json) -> Json:
    """Submits the forms of pages that the released version has served, and returns what they did."""
    last = rows(stored, "select coalesce(max(id), 0) as id from postrider.audit_log")[0]["id"]
    answers: Json = {}
    for form in plan["forms"]:
        session = plan["sessions"][form["session"]]
        fields = {name: stored.dates.to_today(value) for name, value in form["fields"].items()}
        browser = Browser(stored.program, session["cookies"])
        # Changed on purpose: a form with only a count does not say which messages it means, so it is opened again.
        if "count" in fields:
            fields = browser.open(f"{form['path']}?id={fields['id']}").form(form["path"].lstrip("/"))
        page = browser.open(form["path"], fields | {"token": session["token"]})
        answers[f"POST /console{form['path']} ({form['session']})"] = page.status
    ended = Browser(stored.program, plan["sessions"]["operations"]["cookies"])
    answers["after the sign-out"] = visit(ended, stored.dates, "/lanes", [])
    lanes, suppressions, messages = (listed(stored, what) for what in ("lanes", "suppressions", "messages"))
    added = f"select client, source, action, messages, address from postrider.audit_log where id > {last} order by id"
    return answers | {
        "added to the audit log": rows(stored, added),
        "kept in the audit log": len(rows(stored, f"{AUDIT_LOG} where at < now() - interval '1 hour'")),
        "modes": modes(stored),
        "paused": [[lane["client"], lane["priority"]] for lane in lanes if lane.get("paused")],
        "suppressed": sorted(entry["address"] for entry in suppressions),
        "failed": [one["messageId"] for one in messages if one["status"].startswith("STATUS_FAILED")],
        "canceled": [one["messageId"] for one in messages if one["status"] == "STATUS_CANCELED"],
    }


# In this order: before a dispatcher runs, once it runs, and after the stored messages were sent.
STAGES = {"stored": read_stored, "dispatching": read_providers, "forms": submit_forms}


def broken_console(stored: StoredMessages, expected: Json, stage: str) -> Iterator[str]:
    """Nothing for a version without a console."""
    if console := expected.get("console"):
        yield from compare("console", console[stage], STAGES[stage](stored, console["plan"]))
