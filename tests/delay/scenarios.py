"""The faults, and the timeline on which one sender meets one of them."""

import sched
import time
from concurrent.futures import Future
from dataclasses import dataclass

from processes import Workspace, spawn
from providers import SES_RATE_PER_SECOND, Email, Fault, Postmark, Provider, Relay, Resend, Ses
from senders import Sender

HEALTHY_EMAILS = 2
EMAILS_AFTER_RECOVERY = 3
BURST = 200


@dataclass(frozen=True)
class Scenario:
    name: str
    title: str
    first: type[Provider]
    fault: Fault | None
    # The backup is a relay that always works.
    has_backup: bool = False
    # The length of a fault that is shorter than the others, in seconds.
    duration: float | None = None
    # After so many seconds an email expires, and counts as lost.
    lifetime: float | None = None
    # The sender of one more email, which precedes the others and is not measured.
    stray_sender: str | None = None

    @property
    def is_outage(self) -> bool:
        """Whether nothing can send until the fault ends."""
        return not self.has_backup and self.fault in (Fault.UNAVAILABLE, Fault.QUOTA_REPLY)


WITH_BACKUP = [
    Scenario("refused", "relay refuses connections", Relay, Fault.REFUSES_CONNECTIONS, has_backup=True),
    Scenario("no-greeting", "relay never greets", Relay, Fault.NEVER_GREETS, has_backup=True),
    Scenario("421", "relay answers 421", Relay, Fault.UNAVAILABLE, has_backup=True),
    Scenario("data", "relay hangs after the data", Relay, Fault.HANGS, has_backup=True),
    Scenario("codes", "… for 20 s, 5-minute codes", Relay, Fault.HANGS, has_backup=True, duration=20, lifetime=300),
    Scenario("503", "Postmark answers 503", Postmark, Fault.UNAVAILABLE, has_backup=True),
    Scenario("504", "Resend answers 504", Resend, Fault.GATEWAY_TIMEOUT, has_backup=True),
    Scenario("sent-504", "Resend sends, but answers 504", Resend, Fault.DELIVERS_AND_GATEWAY_TIMEOUT, has_backup=True),
    Scenario("hang", "SES hangs", Ses, Fault.HANGS, has_backup=True),
    Scenario("sent-hang", "SES sends, but hangs", Ses, Fault.DELIVERS_AND_HANGS, has_backup=True),
]
ONE_PROVIDER = [
    Scenario("stray-503", "one 503", Postmark, Fault.UNAVAILABLE_ONCE),
    Scenario("only-503", "Postmark answers 503", Postmark, Fault.UNAVAILABLE),
    Scenario("only-421", "relay answers 421", Relay, Fault.UNAVAILABLE),
    Scenario("quota", "a quota's 429 for 30 s", Resend, Fault.QUOTA_REPLY, duration=30),
    Scenario("quota-event", "Resend drops one email for a quota", Resend, Fault.QUOTA_EVENT_ONCE),
    Scenario("sender", "one email from an unverified sender", Postmark, None, stray_sender="cron@example.com"),
    Scenario("burst", f"{BURST} emails, {SES_RATE_PER_SECOND} a second allowed", Ses, Fault.THROTTLES),
]
SCENARIOS = WITH_BACKUP + ONE_PROVIDER


@dataclass(frozen=True)
class Timing:
    """Seconds between two emails, of the fault, and from its end until the run stops waiting."""

    interval: float
    fault: float
    wait: float


@dataclass(frozen=True)
class Observation:
    """The emails since the fault began, and the recipients of those that were still queued at the end."""

    emails: list[Email]
    queued: set[str]
    # The end of a fault of full length. Later emails do not count for the median.
    window_end: float
    recovered_at: float
    ended_at: float


class Trial:
    """One scenario for one sender, with mocks of its own."""

    def __init__(self, workspace: Workspace, scenario: Scenario) -> None:
        self.scenario = scenario
        self.emails: dict[str, Email] = {}
        self.calls: list[Future[None]] = []
        kinds = [scenario.first, Relay] if scenario.has_backup else [scenario.first]
        self.providers = [kind(workspace.port(), self.emails) for kind in kinds]

    def run(self, sender: Sender, timing: Timing, start: float) -> Observation:
        scenario, first = self.scenario, self.providers[0]
        # The fault begins and ends between two emails, so that no email races with it.
        fault_at = start + (HEALTHY_EMAILS - 0.25) * timing.interval
        window_end = fault_at + timing.fault
        recovered_at = fault_at + min(scenario.duration or timing.fault, timing.fault)

        timeline = sched.scheduler()
        timeline.enterabs(fault_at, 0, self.begin_fault, [sender])
        for offset in self.offsets(timing):
            timeline.enterabs(start + offset, 0, self.send, [sender])
        # A rate limit does not end.
        if scenario.fault is not Fault.THROTTLES:
            timeline.enterabs(recovered_at, 0, first.set_fault, [None])
        timeline.run()

        queued = self.wait_for_queue(sender, deadline=window_end + timing.wait)
        for call in self.calls + first.event_posts:
            if call.done():
                call.result()
        measured = [email for email in self.emails.values() if email.called_at > fault_at]
        return Observation(measured, queued, window_end, recovered_at, time.monotonic())

    def offsets(self, timing: Timing) -> list[float]:
        """The time of each email, in seconds from the start."""
        if self.scenario.fault is Fault.THROTTLES:
            slots = [*range(HEALTHY_EMAILS), *[HEALTHY_EMAILS] * BURST]
        else:
            slots = [*range(HEALTHY_EMAILS + round(timing.fault / timing.interval) + EMAILS_AFTER_RECOVERY)]
        return [slot * timing.interval for slot in slots]

    def begin_fault(self, sender: Sender) -> None:
        if not all(email.delivered_at for email in self.emails.values()):
            raise RuntimeError("an email has not arrived, although the provider was healthy")
        self.providers[0].set_fault(self.scenario.fault)
        if self.scenario.stray_sender:
            sender.send(Email("stray@example.org", self.scenario.stray_sender))

    def send(self, sender: Sender) -> None:
        recipient = f"user-{len(self.emails)}@example.org"
        email = Email(recipient, lifetime=self.scenario.lifetime, called_at=time.monotonic())
        self.emails[recipient] = email
        self.calls.append(spawn(sender.send, email))

    def wait_for_queue(self, sender: Sender, deadline: float) -> set[str]:
        """Waits until the sender has finished, since it may still send a duplicate. Returns what it has left."""
        while True:
            time.sleep(5)
            calling = {recipient for recipient, call in zip(self.emails, self.calls) if not call.done()}
            queued = (calling | sender.queued()) & self.emails.keys()
            if not queued or time.monotonic() > deadline:
                return queued
