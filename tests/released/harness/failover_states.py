"""The scenario `failover` of `record`: kinds of demotions, a daily limit, refused emails, metadata and Resend's API."""

import base64
from collections.abc import Iterator
from contextlib import suppress

from .api import CallFailed
from .dates import time_in
from .event_states import SENT
from .events import post_signed, report, webhooks
from .messages import StoredMessages
from .problem_states import BLOCK, Json, ProblemStates, fields, pause_notices, with_code
from .processes import wait_until
from .submission_states import email
from .ways_in import call_route, submit

COMPANIES = [f"info@company-{number}.example" for number in range(4)]
NEWS = {"from": {"address": "news@news.example.com"}}
DELIVERY = {"kind": "DELIVERED"}
DEFERRAL = {"kind": "DELAYED", "code": "421 4.7.26", "detail": "Unauthenticated: it does not pass SPF or DKIM"}
METADATA = 'X-Postrider-Metadata: {"ticket": "T-0815"}'
NOTES = base64.b64encode(b"line one\n").decode()

# Requests to Resend's API.
PLAIN = {"from": "Shop <shop@example.com>", "to": "ada@example.com", "subject": "plain", "text": "Hello"}
FULL = PLAIN | {
    "subject": "full",
    "cc": ["cc@example.com"],
    "bcc": "archive@example.com",
    "reply_to": "help@example.com",
    "html": "<p>Hello</p>",
    "headers": {"X-Campaign": "spring"},
    "tags": [{"name": "plan", "value": "yearly"}],
    "attachments": [{"filename": "base64.txt", "content": NOTES}, {"filename": "bytes.txt", "content": list(b"Hi\n")}],
}
SINGLE = {"route": "POST /emails", "headers": {"Idempotency-Key": "single"}, "body": FULL}
BATCH = {"route": "POST /emails/batch", "headers": {"Idempotency-Key": "batch"}, "body": [PLAIN, PLAIN]}


class FailoverStates(ProblemStates):
    """Of `problems` it has only the paused lane. Bodies are dropped once they are sent. Every email that `gateway` and
    `second` have taken has an event, so that neither counts as silent later.
    """

    def call_resend(self, what: str, request: Json) -> None:
        answer = call_route(self.program, "shop", request)["body"]
        for accepted in answer.get("data", [answer]):
            self.ids[what] = accepted["id"]
            self.states.messages[accepted["id"]] = {"what": what, "client": "shop"}

    def report_on(self, id: str, to: list[str], event: Json, provider: str = "gateway") -> None:
        for address in to:
            report(self.program, event | {"id": f"{id} {address}", "message_id": id, "recipient": address}, provider)

    def send_and_report(self, what: str, to: list[str], event: Json, **request: object) -> None:
        id = self.send(what, to=to, **request)
        attempt = self.states.wait(id, SENT)["events"][0]
        self.report_on(id, to, event, attempt["provider"])

    def demote(self) -> None:
        """A confirmed block that spares a domain, deferrals between two domains, and a suspension."""
        self.send_and_report("delivered", ["ada@example.com"], DELIVERY)
        self.wait_for_row("demotion_check where memory #> '{history,recipients}' ? 'example.com'")
        self.send_and_report("blocked at companies", COMPANIES, BLOCK | {"kind": "BOUNCED"})
        self.send_and_report("delivered by another provider", COMPANIES[:1], DELIVERY, tags=["post"])
        readers = [f"{name}@example.org" for name in ("ada", "bob", "eve")]
        self.send_and_report("deferred for one sender", readers, DEFERRAL, tags=["post"], more=NEWS)
        quota = {"type": "email.failed", "data": {"failed": {"reason": "reached_monthly_quota"}}}
        post_signed(self.program, "/events/suspended", quota)
        self.wait_for_row("provider_state where demotions <> '[]' having count(*) = 3")
        self.wait_for_row("""provider_state where provider = 'gateway' and demotions @> '[{"is_confirmed": true}]'""")

    def finish(self) -> None:
        """A full test, metadata without a body, 80 % of a daily limit, and the demotions."""
        states = self.states
        self.wait_for_row("webhook_cursor")
        addresses = {"from": "shop@example.com", "to": "ops@example.com"}
        test = states.operate("TestProvider", provider="gateway", full=True, **addresses)["tests"][0]
        self.ids["full test"] = test["fullEmailId"]
        self.report_on(test["fullEmailId"], [addresses["to"]], DELIVERY)
        order = {"metadata": {"order": "4711", "Straße": "ja"}}
        states.wait(self.send("with metadata", tags=["invoice"], more=order), SENT)
        states.wait(self.send("sensitive", tags=["code"], more=order, sensitive=True), SENT)
        states.wait(self.send("failed over", replies="leaving=503", tags=["limited"]), SENT)
        states.wait(self.send("counted", to=COMPANIES, tags=["limited"]), SENT)
        self.demote()
        self.wait_for_row("message having max(length(content)) = 0")

    def refuse(self) -> None:
        """An email by HTTP, one by SMTP, and one by gRPC that is accepted later."""
        wrong = {"email": {"from": {"address": "shop"}, "subject": "Lost for Müller"}, "correlationId": "order-4712"}
        call_route(self.program, "shop", {"route": "POST /emails", "body": PLAIN | {"to": "lost@example.net"}})
        submit(self.program, "shop", email("lost by SMTP", "X-Postrider-Priority: soon"))
        with suppress(CallFailed):
            self.states.caller.call("shop", "EmailService/SendEmail", wrong | {"idempotencyKey": "invoice-4712"})
        self.wait_for_row("refused_email having count(*) = 3")

    def accept(self) -> None:
        """Refusals, a chat that fails, and emails and events that no dispatcher has seen."""
        self.refuse()
        self.providers.chat_status = 503
        self.states.operate("TestAlerts")
        self.wait_for_row("failing_alert_channel")
        for what in ("with metadata", "sensitive"):
            self.report_on(self.ids[what], ["ada@example.com"], DELIVERY)
        searched = {
            "to": [{"address": "jm@example.com", "name": "Jörg Müller"}],
            "metadata": {"customer": "K-9931"},
            "attachments": [{"filename": "packing-slip.txt", "content": NOTES}],
        }
        self.send("to a spared domain", more=searched, idempotencyKey="invoice-4712")
        self.send("past the blocked provider", to=["info@another.example"])
        self.send("past the slow provider", to=["zoe@example.org"], tags=["post"], more=NEWS)
        self.send("from a sender that is not slow", to=["zoe@example.org"], tags=["post"])
        self.send("waits for the suspended provider", tags=["suspended"])
        self.send("in bulk, at 80 % of the limit", tags=["limited"], priority="PRIORITY_BULK")
        self.send("over the limit", to=COMPANIES[:2], tags=["limited"])
        self.send_mime("submitted with metadata", "Hello", METADATA, "X-Postrider-Idempotency-Key: by-smtp")
        self.call_resend("by Resend's API", SINGLE)
        self.call_resend("in a batch", BATCH)
        self.call_resend("scheduled", {"route": "POST /emails", "body": PLAIN | {"scheduled_at": time_in(days=3)}})

    def calls(self) -> Iterator[tuple[str, str, str, dict]]:
        """The refused emails come first, since the calls that fail add to them."""
        yield "the refused emails", "support", "OperatorService/ListRefusedEmails", {}
        erasure = {"address": "lost@example.net", "dryRun": True}
        yield "an erasure of a refused email", "operations", "OperatorService/EraseMessages", erasure
        yield "tags and metadata", "shop", "EmailService/StreamEvents", {"untilCaughtUp": True}
        yield "repeated with metadata", "shop", "SMTP/Send", self.requests["submitted with metadata"]
        for what, client, request in (
            ("repeated under its key", "shop", SINGLE),
            ("a batch, repeated under its key", "shop", BATCH),
            ("another email under a key", "shop", SINGLE | {"body": PLAIN}),
            ("a template", "shop", {"route": "POST /emails", "body": PLAIN | {"template": {"id": "welcome"}}}),
            ("a wrong key", "nobody", SINGLE),
            ("no scope", "support", SINGLE),
            ("another route", "shop", {"route": "GET /domains"}),
            ("a delivered email", "shop", {"route": f"GET /emails/{self.ids['with metadata']}"}),
            ("a scheduled email", "shop", {"route": f"GET /emails/{self.ids['scheduled']}"}),
            ("a cancellation", "shop", {"route": f"POST /emails/{self.ids['scheduled']}/cancel"}),
        ):
            yield what, client, "HTTP/Route", request

    def commands(self, _: dict) -> Iterator[tuple[str, list[str]]]:
        for text in ("invoice 4712", "9931", "packing", "Mueller"):
            yield "support", ["list", "--search", text, "--search-time", "100s", "--output", "json"]
        yield "support", ["list", "--refused", "--search", "lost muller", "--output", "json"]
        yield "support", ["list", "--failed-provider", "leaving", "--output", "json"]


def problems(stored: StoredMessages, code: str) -> list[Json]:
    listed = stored.call("support", "OperatorService/ListProblems", {}).get("problems", [])
    return [problem for problem in listed if problem["code"] == code]


def provider(stored: StoredMessages, name: str) -> Json:
    listed = stored.call("operations", "OperatorService/ListProviders", {})
    return next((one for one in listed.get("providers", []) if one["name"] == name), {})


def read_failover(stored: StoredMessages, ids: dict[str, str]) -> Json:
    """While nothing is sent: the channel that fails, and the delivery of the full test."""
    delivery = stored.call("operations", "OperatorService/GetTestDelivery", {"messageId": ids["full test"]})
    failing = problems(stored, "ALERT_CHANNEL_FAILING")
    return {
        "failing channels": [fields(problem, "severity", "subject", "since") for problem in failing],
        "the full test": fields(delivery.get("step", {}), "name", "result"),
    }


def use_failover(stored: StoredMessages, ids: dict[str, str]) -> Json:
    """Once the stored messages are sent: the providers, their problems, notices, webhooks and metadata by SMTP."""
    providers = stored.providers
    wait_until(lambda: pause_notices(providers) and len(webhooks(stored)) >= 2, 60)
    posted = webhooks(stored)
    # An added entry would be no difference, but a sensitive email must have none.
    entries = [len(webhook["body"]["data"].get("metadata", {})) for webhook in posted.values()]
    results: Json = {"webhooks": posted, "their entries of metadata": entries}
    # A notice that the chat has refused is posted again.
    results["notices of the lane"] = sorted({problem["state"] for problem in pause_notices(providers)})
    results["cards"] = [card["contentType"] for notice in providers.chat[:1] for card in notice.get("attachments", [])]
    providers.chat_status = 200
    stored.call("operations", "OperatorService/TestAlerts", {})
    results["the channel recovers"] = wait_until(lambda: not problems(stored, "ALERT_CHANNEL_FAILING"), 60)

    # They are watched from the first decision about demotions on, which the stored ones have to survive.
    results["deliveries are watched"] = wait_until(lambda: "notWatched" not in provider(stored, "gateway"), 60)
    demotions = stored.call("operations", "OperatorService/GetOverview", {}).get("demotions", [])
    names = ("recipientDomain", "senderDomain", "cause", "confirmed")
    results["demotions"] = {demotion["provider"]: fields(demotion, *names) for demotion in demotions}
    results["the daily limit"] = fields(provider(stored, "leaving"), "messagesPerDay", "messagesToday")
    for code in ("PROVIDER_DEMOTED", "PROVIDER_DAILY_LIMIT"):
        results[code] = sorted(with_code(code, problems(stored, code)), key=lambda one: one["subject"]["provider"])
    waiting = stored.call("shop", "EmailService/GetStatus", {"messageId": ids["waits for the suspended provider"]})
    results["attempts at the suspended provider"] = sum("provider" in event for event in waiting.get("events", []))

    id = stored.call("shop", "SMTP/Send", email("submitted after the upgrade", METADATA))["id"]
    results["metadata by SMTP"] = stored.call("shop", "EmailService/GetStatus", {"messageId": id}).get("metadata")
    return results
