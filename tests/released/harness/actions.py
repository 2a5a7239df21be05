"""Operators' actions for `beside`: one program accepts an email, and an operator changes it at the other."""

from collections import Counter
from collections.abc import Iterator

from .api import Caller
from .dates import time_in
from .processes import wait_until

SENT = "STATUS_SUCCESS_SENT"


class Actions:
    def __init__(self) -> None:
        # How often each email is to arrive.
        self.expected: dict[str, int] = {}
        self.count = 0
        self.wrong_statuses: list[str] = []
        self.callers: tuple[Caller, ...] = ()

    def run(self, accepting: Caller, operated: Caller) -> None:
        self.callers = (accepting, operated)
        self.cancel_and_erase()
        self.confirm()
        self.retry_and_resend()
        self.pause_and_resume()

    def cancel_and_erase(self) -> None:
        id = self.send({"metadata": {"order": "4711"}}, arrivals=0, sendAt=time_in(days=20))
        self.operate("CancelMessages", selection=selection_of(id))
        self.expect(id, "STATUS_CANCELED")
        self.operate("EraseMessages", selection=selection_of(id))
        if any(status.get("metadata") for status in self.statuses(id)):
            self.wrong_statuses.append(f"{id} has its metadata after its erasure")

    def confirm(self) -> None:
        id = self.send(by_relay("lost"), arrivals=0, unknownOutcomePolicy="UNKNOWN_OUTCOME_POLICY_HOLD")
        self.expect(id, "STATUS_FAILED_OUTCOME_UNKNOWN")
        self.operate("ConfirmMessages", selection=selection_of(id))
        self.expect(id, SENT)

    def retry_and_resend(self) -> None:
        id = self.send(by_relay("554,250"))
        self.expect(id, "STATUS_FAILED_NOT_RETRYABLE")
        self.operate("RetryMessages", selection=selection_of(id))
        self.expect(id, SENT)

        id = self.send({})
        self.expect(id, SENT)
        copy = self.operate("ResendMessage", messageId=id)["messageId"]
        self.expected[copy] = 1
        self.expect(copy, SENT)

    def pause_and_resume(self) -> None:
        lane = {"chain": "default", "priority": "PRIORITY_BULK", "client": "shop"}
        self.callers[0].call("operations", "OperatorService/SetLaneMode", lane | {"paused": True})
        id = self.send({}, priority="PRIORITY_BULK", sendAt=time_in(seconds=1))
        self.operate("SetLaneMode", paused=False, **lane)
        self.expect(id, SENT)

    def send(self, fields: dict, arrivals: int = 1, **options: str) -> str:
        address = f"operated-{len(self.expected)}@example.com"
        email = {"from": {"address": "shop@example.com"}, "to": [{"address": address}], "subject": "a", "text": "a"}
        id = self.callers[0].call("shop", "EmailService/SendEmail", {"email": email | fields, **options})["messageId"]
        self.expected[id] = arrivals
        return id

    def operate(self, method: str, **request: object) -> dict:
        self.count += 1
        return self.callers[1].call("operations", f"OperatorService/{method}", request)

    def statuses(self, id: str) -> list[dict]:
        return [caller.call("shop", "EmailService/GetStatus", {"messageId": id}) for caller in self.callers]

    def expect(self, id: str, status: str) -> None:
        if not wait_until(lambda: all(answer["status"] == status for answer in self.statuses(id)), 60):
            self.wrong_statuses.append(f"{id} is not {status} at both programs: {self.statuses(id)}")

    def faults(self, arrivals: list[dict]) -> Iterator[str]:
        yield from self.wrong_statuses
        counts = Counter(arrival["id"] for arrival in arrivals)
        for id, expected in self.expected.items():
            if counts[id] != expected:
                yield f"{id} has arrived {counts[id]} times after an operator's action, and not {expected} times"


def selection_of(id: str) -> dict:
    return {"ids": {"messageIds": [id]}}


def by_relay(replies: str) -> dict:
    return {"tags": ["mail"], "headers": [{"name": "X-Orders", "value": f"relay={replies}"}]}
