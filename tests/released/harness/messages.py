"""The stored messages: what a program answers of them, and what it sends."""

import base64
import copy
import json
import time

from .api import CallFailed
from .comparison import compare
from .dates import is_original
from .processes import wait_until
from .ways_in import OTHER_WAYS

# A message of v20. Up to 0.15.0 its result was NOT_ARRIVED, although it may have been sent.
EXPIRED_AFTER_500 = "01a2e279-e5be-7dd5-bc70-1e02f5120673"

# Messages of v19. Up to 0.15.0 they were listed as not arrived, although their results are DELIVERED and UNKNOWN.
DELIVERED_AND_BOUNCED = (
    "01a2df59-9955-7f50-a3d1-bc8755d2f06d",
    "01a2df59-985a-7444-b841-4f3aeae0c648",
    "01a2df59-97f7-77f8-bc73-ad2efb9ccf9c",
    "01a2df59-9792-7277-9bc6-e5a563e9ff7e",
)

# A message of v20, which its application cancels again during the check.
CANCELED_AGAIN = "01a2e279-e4e9-7f8a-accd-e445ac8ae581"

# A message of v7.
WITH_AN_UNKNOWN_COPY = "01a2b2fc-c1cd-76cf-aab3-280e22fe9936"

# A message of v17.
WITH_ONLY_AN_EXTRA_COPY = "01a2d788-25f2-7bd8-b7ca-831712661396"

# Messages of v2 and v4 to v6 that have bounced in To, one of v7 that is UNKNOWN, and one of v18 whose copy was sent.
EXIT_CODES_BY_RESULT = {
    "01a2ac90-85a5-7866-9630-f65a4605766d": 12,
    "01a2b0c0-7806-7db5-81c1-89f134b24567": 12,
    "01a2b198-3f88-75f6-8f7f-51d34d51e551": 12,
    "01a2b22f-420c-74a4-a61c-59617b18e70f": 12,
    "01a2b2fc-c1cd-76cf-aab3-280e22fe9936": 11,
    "01a2da49-5674-791a-bfa9-a48dd83f3dc3": 0,
}


class StoredMessages:
    """The messages that a released version left behind, seen through the program that runs over them."""

    def __init__(self, program, postgres, providers, caller, dates):
        self.program, self.postgres, self.providers = program, postgres, providers
        self.caller, self.dates = caller, dates

    def to_recorded(self, answer):
        """An answer of today as it would have been recorded."""
        return json.loads(self.dates.to_recorded(json.dumps(answer)))

    def call(self, client, method, request):
        """Repeats a recorded call. An error is an answer too."""
        if "Send" not in method:
            # An email is sent as it was then: a repetition under its key is recognised by its times as well.
            request = json.loads(self.dates.to_today(json.dumps(request)))
        if method in OTHER_WAYS:
            return self.to_recorded(OTHER_WAYS[method](self.program, client, request))
        try:
            answer = self.caller.call(client, method, request)
        except CallFailed as failed:
            return {"refused": self.to_recorded(failed.details)}
        if "csv" in answer:
            answer["csv"] = base64.b64decode(answer["csv"]).decode()
        # Ages depend on the time of the check, and a lane is counted only if that is quick.
        answer.pop("oldestDue", None)
        for lane in answer.get("lanes", []):
            lane.pop("counts", None)
        return self.to_recorded(without_restore(answer))

    def answers(self, clients):
        """What is answered of each message, given by its id and its client, while nothing is sent."""
        # Without statistics, Postgres expects many rows and would take seconds to compile the query.
        query = "set jit = off; select json_agg(outbox) from postrider.outbox"
        rows = json.loads(self.postgres.sql("outbox", query) or "null") or []
        rows = {row["id"]: row for row in self.to_recorded(rows)}
        for id, client in clients.items():
            message = self.call("operations", "OperatorService/GetMessage", {"messageId": id})
            if "mime" in message:
                message["mime"] = self.dates.email_to_recorded(base64.b64decode(message["mime"]).decode())
            status = self.call(client, "EmailService/GetStatus", {"messageId": id})
            # GetMessage has the metadata in the request, not in the status.
            metadata = status.pop("metadata", None)
            is_same = status == message.get("status")
            yield id, {"message": message, "metadata": metadata, "status_is_the_same": is_same, "row": rows.get(id)}

    def overall(self):
        """What is answered of all of them together."""
        messages = self.call("operations", "OperatorService/ListMessages", {"pageSize": 1000})
        lanes = self.call("operations", "OperatorService/ListLanes", {})
        counts = self.call("operations", "OperatorService/GetOverview", {}).get("counts")
        return {"list": messages.get("messages"), "lanes": lanes.get("lanes"), "counts": counts}

    def accepted(self, since=0):
        """What the providers accepted, by message."""
        found = {}
        for one in copy.deepcopy(self.providers.accepted[since:]):
            mime = one.pop("email") if isinstance(one["email"], str) else None
            one = one if mime and is_original(mime) else self.to_recorded(one)
            if mime is not None:
                one["email"] = self.dates.email_to_recorded(mime)
            found.setdefault(one.pop("id"), []).append(one)
        return found

    def release(self):
        """Resumes, as an operator, what was paused or turned off, and retries what waits for a person."""
        # Since 0.16.0, a database notices that it was restored, and holds the emails that waited in it.
        if "restore_marker" in (self.program.folder / "data.sql").read_text():
            code, _, errors = self.program.run_as("operations", "release", "--include-outcome-unknown")
            if code:
                raise RuntimeError(f"postrider release fails: {errors.strip()}")
        for lane in self.caller.call("operations", "OperatorService/ListLanes", {}).get("lanes", []):
            if lane.get("paused"):
                request = {name: lane[name] for name in ("chain", "priority", "client")} | {"paused": False}
                self.caller.call("operations", "OperatorService/SetLaneMode", request)
        for provider in ("halted", "leaving"):
            request = {"provider": provider, "mode": "PROVIDER_MODE_ON"}
            self.caller.call("operations", "OperatorService/SetProviderMode", request)
        selection = {"filter": {"statuses": ["STATUS_FAILED_RETRIES_EXHAUSTED", "STATUS_FAILED_OUTCOME_UNKNOWN"]}}
        request = {"selection": selection, "includeOutcomeUnknown": True}
        return self.caller.call("operations", "OperatorService/RetryMessages", request)

    def statuses(self, clients):
        """The status of each message, and the states of its recipients."""
        for id, client in clients.items():
            now = self.call(client, "EmailService/GetStatus", {"messageId": id})
            recipients = [recipient.get("state") for recipient in now.get("recipients", [])]
            yield id, {"status": now.get("status"), "recipients": recipients}


def without_restore(answer: object) -> object:
    """An answer without the entry that each waiting email gets in its history, because the check has restored a dump."""
    if isinstance(answer, list):
        return [without_restore(one) for one in answer if not (isinstance(one, dict) and is_restore(one))]
    if isinstance(answer, dict):
        return {name: without_restore(value) for name, value in answer.items()}
    return answer


def is_restore(entry: dict) -> bool:
    return entry.get("kind") == "EVENT_KIND_TAKEOVER" and entry.get("code") == "restored"


def corrected(call: dict) -> dict:
    """The recorded answer of a call, with the wrong results that later versions have corrected."""
    answer = copy.deepcopy(call["answer"])
    # The subject of these requests has a line break, which is repaired.
    if call["what"] == "a wrong email" and "email.subject" in answer.get("refused", {}).get("fields", []):
        answer["refused"]["fields"].remove("email.subject")
    if call["what"] == "a batch" and "error" in answer["results"][0]:
        violations = answer["results"][0]["error"]["fieldViolations"]
        violations[:] = [violation for violation in violations if violation["field"] != "email.subject"]
    # Applications took a 404 of an unsupported route for "no such contact".
    if call["what"] == "another route":
        answer = {"status": 501, "body": answer["body"] | {"name": "not_implemented", "statusCode": 501}}
    # A second code under the same key was dropped. A phrase has marked this email, and its body is removed.
    if call["what"] == "repeated under its key, sent, a Password Reset, by post":
        answer = {"refused": {"code": "ALREADY_EXISTS", "reason": "IDEMPOTENCY_KEY_REUSED"}}
    # Up to 0.16.0, an operator could not cancel the three emails of v1 with FAILED_OUTCOME_UNKNOWN.
    if call["what"] == "a dry run" and call["method"].endswith("CancelMessages") and answer.get("count") == "7":
        answer["count"] = "10"
    # Up to 0.16.0, these recipients got another copy, although theirs may have arrived.
    if call["request"].get("messageId") == WITH_AN_UNKNOWN_COPY and call["what"] in ("a dry run", "a suppressed recipient"):
        answer = {"refused": {"code": "FAILED_PRECONDITION", "reason": "RESEND_REFUSED"}}
    if call["request"].get("filter") == {"delivery": "DELIVERY_FILTER_NOT_ARRIVED"}:
        select_by_result(answer)
    return with_corrected_result(answer)


def select_by_result(answer: dict) -> None:
    """Corrects a list or a dry run of what did not arrive, so that it has the messages with that result."""
    for id in (EXPIRED_AFTER_500, *DELIVERED_AND_BOUNCED):
        leave_out(answer, "messages", id)
    if leave_out(answer, "skippedRecipients", EXPIRED_AFTER_500):
        del answer["expired"]
    if all([leave_out(answer, "skippedRecipients", id) for id in DELIVERED_AND_BOUNCED]):
        del answer["delivered"]
        answer["otherSkipped"] = "2"


def leave_out(answer: dict, field: str, id: str) -> bool:
    """Removes a message from a list in an answer, and says whether it was there."""
    found = [entry for entry in answer.get(field, []) if entry["messageId"] == id]
    for entry in found:
        answer[field].remove(entry)
    return bool(found)


def with_corrected_result(recorded: object) -> object:
    """Recorded answers, in which the message that has expired after a 500 has the result UNKNOWN."""
    if isinstance(recorded, list):
        return [with_corrected_result(entry) for entry in recorded]
    if not isinstance(recorded, dict):
        return recorded
    if recorded.get("messageId") == EXPIRED_AFTER_500:
        return json.loads(json.dumps(recorded).replace("EMAIL_RESULT_NOT_ARRIVED", "EMAIL_RESULT_UNKNOWN"))
    return {name: with_corrected_result(value) for name, value in recorded.items()}


def corrected_subjects(expected: dict) -> dict:
    """What a release has recorded, with the subjects of sensitive emails hidden. Up to 0.17.0 they were shown."""
    requests = [message["told"]["message"].get("request", {}) for message in expected["messages"].values()]
    subjects = {request.get("email", {}).get("subject") for request in requests if request.get("sensitive")}
    # These emails of v15 are known to be marked only by their client.
    hidden = [subject for subject in subjects if subject and ", invoice " not in subject]

    def hide(value: object) -> object:
        if isinstance(value, list):
            return [hide(one) for one in value]
        if not isinstance(value, dict):
            return value
        # What the providers get, and what the check asks, stays as it is.
        kept = {"at_once", "when_let_go", "request"} if "method" in value else {"at_once", "when_let_go"}
        shown = {name: one if name in kept else hide(one) for name, one in value.items()}
        return shown | {"subject": "(hidden)"} if shown.get("subject") in hidden else shown

    return hide(expected)


def corrected_output(command: dict) -> dict | list:
    """The recorded JSON of a command, with the wrong results that later versions have corrected."""
    output = copy.deepcopy(command["output"])
    if command["arguments"][0] == "list" and isinstance(output, list):
        # Up to 0.15.0, a list did not say what an email without attempts waits for.
        for row in output:
            if row["status"] == "NOT_YET_SENT" and "reason" in row:
                row["reason"] = "waiting"
                # The check has restored their dump, so from v21 on they may have been sent.
                for recipient in row.get("recipient_fates", []):
                    del recipient["reason"]
    # Up to 0.18.0, a cancellation was not final. So the second one is recorded.
    if command["arguments"][:2] == ["status", CANCELED_AGAIN]:
        output["events"].append({"kind": "CANCELED"})
    # A search does not compare hidden subjects.
    if "sensitive submitted" in command["arguments"]:
        return []
    # Up to 0.12.0, an extra copy caused the warning that the email was sent again.
    if command["arguments"][:2] == ["resend", WITH_ONLY_AN_EXTRA_COPY]:
        output["warnings"] = [text for text in output["warnings"] if not text.startswith("it was sent again before")]
    return output


def corrected_arguments(command: dict) -> list[str]:
    """The recorded arguments of a command, with the documented options in place of the hidden `--json`."""
    arguments = list(command["arguments"])
    # Up to 0.17.0, a copy to another address did not have to say for whom it counts.
    if arguments[0] == "resend" and "help@example.com" in arguments and not {"--extra", "--in-place-of"} & {*arguments}:
        arguments += ["--in-place-of", "unknown-3@example.com"]
    if "--json" in arguments:
        index = arguments.index("--json")
        arguments[index : index + 1] = ["--request"] if arguments[0] == "send" else ["--output", "json"]
    return arguments


def corrected_exit(command: dict) -> int:
    """The recorded exit code of a command. Up to 0.15.0, that of `status` followed the status, not the result."""
    if command["arguments"][0] != "status" or "output" not in command:
        return command["exit"]
    return EXIT_CODES_BY_RESULT.get(command["output"]["message_id"], command["exit"])


def with_corrected_name(recorded):
    """Recorded emails, with the file name in Content-Type as an encoded word. Up to 0.9.0 it followed RFC 2231."""
    before = r" name*0*=utf-8''%D0%A1%D1%87%D1%91%D1%82%20%E2%84%96%204711.p;\r\n name*1*=df"
    word = base64.b64encode("Счёт № 4711.pdf".encode()).decode()
    return json.loads(json.dumps(recorded).replace(before, rf' name=\"=?utf-8?b?{word}?=\"'))


def broken_answers(stored, expected, clients):
    """What is answered of the messages before anything is sent: by calls, by the view and by commands."""
    for id, answers in stored.answers(clients):
        message = expected["messages"][id]
        # Of a message that is lost there is nothing else to say.
        is_lost = "refused" in answers["message"]
        recorded = {"message": message["told"]["message"]} if is_lost else message["told"]
        yield from compare(f"{id} ({message['what']})", with_corrected_result(with_corrected_name(recorded)), answers)
    yield from compare("expected.json", expected["overall"], stored.overall())
    for call in expected["calls"]:
        answer = stored.call(call["client"], call["method"], call["request"])
        yield from compare(f"{call['what']}: {call['method']}", corrected(call), answer)


def broken_sending(stored, stage, expected, clients, since):
    """What is sent at a stage (`at_once`, or `when_let_go` by an operator): each message once, with its content, and no
    other. `since` is how many emails the providers had accepted before it.
    """
    if stage == "when_let_go":
        stored.release()
    due = {id: message[stage] for id, message in expected.items()}
    count = sum(len(one["arrives"]) for one in due.values())
    ends = {id: one["ends"] for id, one in due.items()}
    wait_until(lambda: len(stored.providers.accepted) - since >= count, 60)
    wait_until(lambda: dict(stored.statuses(clients)) == ends, 30)
    # Time for what would be sent twice.
    time.sleep(1)
    accepted, statuses = stored.accepted(since), dict(stored.statuses(clients))
    for id, one in due.items():
        subject = f"{id} ({expected[id]['what']}), {stage.replace('_', ' ')}"
        sent = accepted.pop(id, [])
        if len(sent) != len(one["arrives"]):
            yield f"{subject}: was sent {len(sent)} times, not {len(one['arrives'])}"
        else:
            yield from compare(subject, with_corrected_name(one["arrives"]), sent)
        yield from compare(subject, one["ends"], statuses[id])
    yield from (f"{id}, {stage.replace('_', ' ')}: was sent, and is none of the stored messages" for id in accepted)
