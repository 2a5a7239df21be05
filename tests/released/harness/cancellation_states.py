"""The scenario `cancellations` of `record`: a sent email that its application has canceled, a bounce before a successful
retry, a reminder that was canceled months before it is due, and all of the scenario `reminders`.
"""

from .dates import time_in
from .event_states import SENT
from .events import report
from .reminder_states import ReminderStates

RETRIED = "bounced, and then sent by a retry"


class CancellationStates(ReminderStates):
    def cancel(self, id: str) -> None:
        self.states.caller.call("shop", "EmailService/CancelEmail", {"messageId": id})

    def correct_twice(self) -> None:
        super().correct_twice()
        sent = self.send("sent, and then canceled by its application", idempotencyKey="appointment-1")
        self.states.wait(sent, SENT)
        self.cancel(sent)
        self.bounce_and_retry()

    def bounce_and_retry(self) -> None:
        """The gateway refuses the email, and also reports a bounce. That report is not about the operator's retry."""
        id = self.send(RETRIED, replies="gateway=400,200", to=("full@example.com",))
        self.states.wait(id, "STATUS_FAILED_NOT_RETRYABLE")
        bounce = {"kind": "BOUNCED", "code": "552 5.2.2", "detail": "mailbox full", "permanent": True}
        names = {"id": RETRIED, "message_id": id, "recipient": "full@example.com", "occurred_at": time_in()}
        report(self.program, bounce | names)
        self.states.operate("RetryMessages", selection={"ids": {"messageIds": [id]}})
        self.states.wait(id, SENT)

    def accept(self) -> None:
        super().accept()
        reminder = self.send("canceled months before it is due", sendAt=time_in(days=150), idempotencyKey="renewal-1")
        self.cancel(reminder)
        self.states.wait(reminder, "STATUS_CANCELED")
