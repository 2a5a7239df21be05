"""The scenario `confirmations` of `record`: emails that an operator has confirmed, one with two generations of copies,
and all of the scenario `duplicates`.
"""

from .duplicate_states import DuplicateStates
from .event_states import SENT

FAILED = "STATUS_FAILED_NOT_RETRYABLE"
HOLD = {"unknownOutcomePolicy": "UNKNOWN_OUTCOME_POLICY_HOLD"}


class ConfirmationStates(DuplicateStates):
    def hold_after_restore(self) -> None:
        with self.serving():
            self.confirm_after_lost_reply()
            self.correct_twice()
        with self.serving("--roles", "api"):
            self.send("held after an earlier restore, with HOLD", **HOLD)
            confirmed = self.send("confirmed after an earlier restore")
        super().hold_after_restore()
        with self.serving("--roles", "api"):
            self.confirm(confirmed)

    def confirm(self, id: str) -> None:
        self.states.operate("ConfirmMessages", selection={"ids": {"messageIds": [id]}}, note="in the provider's log")
        self.states.wait(id, SENT)

    def confirm_after_lost_reply(self) -> None:
        id = self.send("confirmed after a lost reply", replies="relay=lost", tags=["mail"], **HOLD)
        self.states.wait(id, "STATUS_FAILED_OUTCOME_UNKNOWN")
        self.confirm(id)
        self.states.heal()

    def correct(self, first: str, wrong: str, right: str) -> str:
        return self.copy(first, "operations", to=right, inPlaceOf=wrong)

    def correct_twice(self) -> None:
        """The first correction is mistyped too, and is then corrected itself."""
        first = "sent as a copy of its copy"
        self.states.wait(self.send(first, to=("unknown-20@example.com",), tags=["mail"]), FAILED)
        second = f"a copy of: {first}"
        self.ids[second] = self.correct(first, "unknown-20@example.com", "unknown-21@example.com")
        self.states.wait(self.ids[second], FAILED)
        self.states.wait(self.correct(second, "unknown-21@example.com", "ada@example.com"), SENT)
