"""The scenario `reminders` of `record`: a canceled copy, a hidden subject, a reminder that is months ahead, and all of
the scenario `confirmations`.
"""

from .confirmation_states import FAILED, ConfirmationStates
from .dates import time_in
from .event_states import SENT


class ReminderStates(ConfirmationStates):
    def correct_twice(self) -> None:
        super().correct_twice()
        self.states.wait(self.send("Your sign-in code is 471108", sensitive=True), SENT)
        self.states.wait(self.send("has a canceled copy", to=("unknown-22@example.com",), tags=["mail"]), FAILED)

    def accept(self) -> None:
        super().accept()
        copy = self.correct("has a canceled copy", "unknown-22@example.com", "ada@example.com")
        self.states.operate("CancelMessages", selection={"ids": {"messageIds": [copy]}})
        self.states.wait(copy, "STATUS_CANCELED")
        self.send("a reminder that is months ahead", tags=["renewal"], sendAt=time_in(days=150))
