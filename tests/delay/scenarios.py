"""The faults, and the timeline on which one sender meets one of them."""

import math
import sched
import time
from concurrent.futures import Future
from dataclasses import dataclass, replace

from network import Line
from processes import Workspace, spawn
from providers import SES_RATE_PER_SECOND, SLOW_ANSWER_SECONDS, Email, Fault, Kind, Postmark, Provider, Relay, Resend, Ses
from router import Router
from senders import Sender

HEALTHY_EMAILS = 2
EMAILS_AFTER_RECOVERY = 3
BURST = 200
ASKS_AGAIN_AFTER = 60
PERSON = "person@example.org"
# A relay has 10 minutes to confirm an email. A fault that strikes once is watched for a minute longer.
ONE_TIMEOUT = 660

CODE = Kind(lifetime=300)
RESET = Kind(is_sensitive=True)
INVOICE = Kind(attachment_bytes=500_000)
URGENT_INVOICE = Kind(attachment_bytes=500_000, priority="HIGH")


@dataclass(frozen=True)
class Background:
    """Emails that bring a fault about. They count if they are lost or duplicated, but their delay does not."""

    count: int
    kind: Kind
    # They are sent so many seconds before the fault begins.
    lead: float = 0
    # Until then a relay takes so many seconds for each, so that a sender opens several connections.
    queue_time: float = 0
    # The seconds between two of them.
    interval: float = 0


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
    kind: Kind = Kind()
    # So many emails are sent together, in place of one at each interval.
    burst: int | None = None
    # The sender of one more email, which precedes the others and is not measured.
    extra_sender: str | None = None
    background: Background | None = None
    uplink_bits_per_second: int | None = None
    router_bits_per_second: int | None = None
    memory_bytes: int | None = None
    # Postrider's setting for the first provider.
    rate_per_second: int | None = None
    # So many Postrider processes share the database, and take the emails in turn.
    processes: int = 1
    # So many seconds after the fault began, the run stops waiting at the latest.
    max_wait: float = math.inf

    @property
    def asks_again(self) -> bool:
        """Whether the emails go to one person, who asks for another until one has arrived."""
        return self.fault in (Fault.IS_BLOCKED, Fault.HOLDS)

    @property
    def has_events(self) -> bool:
        return self.asks_again or self.fault is Fault.QUOTA_EVENT_ONCE

    @property
    def is_outage(self) -> bool:
        """Whether nothing can send until the fault ends."""
        return not self.has_backup and self.fault in (Fault.UNAVAILABLE, Fault.QUOTA_REPLY)


def slow_uplink(name: str, title: str, first: type[Provider], count: int, kind: Kind, megabits: int) -> Scenario:
    title, rate = f"{megabits} Mbit/s, {title}", megabits * 1_000_000
    return Scenario(name, title, first, None, kind=kind, burst=count, uplink_bits_per_second=rate, max_wait=ONE_TIMEOUT)


WITH_BACKUP = [
    Scenario("refused", "relay refuses connections", Relay, Fault.REFUSES_CONNECTIONS, has_backup=True),
    Scenario("no-greeting", "relay never greets", Relay, Fault.NEVER_GREETS, has_backup=True),
    Scenario("421", "relay answers 421", Relay, Fault.UNAVAILABLE, has_backup=True),
    Scenario("data", "relay hangs after the data", Relay, Fault.HANGS, has_backup=True),
    Scenario("codes", "… for 20 s, 5-minute codes", Relay, Fault.HANGS, has_backup=True, duration=20, kind=CODE),
    Scenario(
        "slow",
        f"relay answers after {SLOW_ANSWER_SECONDS} s, 5-minute codes",
        Relay,
        Fault.ANSWERS_SLOWLY,
        has_backup=True,
        kind=CODE,
    ),
    Scenario(
        "mailing",
        f"5-minute codes beside a mailing of 2,000, {SES_RATE_PER_SECOND} a second allowed",
        Relay,
        Fault.THROTTLES,
        has_backup=True,
        kind=CODE,
        background=Background(2000, Kind(priority="BULK"), interval=0.02),
        rate_per_second=SES_RATE_PER_SECOND,
    ),
    Scenario("503", "Postmark answers 503", Postmark, Fault.UNAVAILABLE, has_backup=True),
    Scenario("504", "Resend answers 504", Resend, Fault.GATEWAY_TIMEOUT, has_backup=True),
    Scenario("sent-504", "Resend sends, but answers 504", Resend, Fault.DELIVERS_AND_GATEWAY_TIMEOUT, has_backup=True),
    Scenario("hang", "SES hangs", Ses, Fault.HANGS, has_backup=True),
    Scenario("sent-hang", "SES sends, but hangs", Ses, Fault.DELIVERS_AND_HANGS, has_backup=True),
    replace(slow_uplink("uplink-smtp", "40 urgent invoices", Relay, 40, URGENT_INVOICE, megabits=2), has_backup=True),
    Scenario(
        "large-hang",
        "256 MiB, resets while an email of 7.5 MB hangs",
        Relay,
        Fault.HANGS_IF_LARGE,
        has_backup=True,
        kind=RESET,
        background=Background(1, Kind(attachment_bytes=7_500_000)),
        memory_bytes=256 * 1024 * 1024,
        max_wait=ONE_TIMEOUT,
    ),
]
ONE_PROVIDER = [
    Scenario("stray-503", "one 503", Postmark, Fault.UNAVAILABLE_ONCE),
    Scenario("only-503", "Postmark answers 503", Postmark, Fault.UNAVAILABLE),
    Scenario("only-421", "relay answers 421", Relay, Fault.UNAVAILABLE),
    Scenario("quota", "a quota's 429 for 30 s", Resend, Fault.QUOTA_REPLY, duration=30),
    Scenario("quota-event", "Resend drops one email for a quota", Resend, Fault.QUOTA_EVENT_ONCE),
    Scenario("sender", "one email from an unverified sender", Postmark, None, extra_sender="cron@example.com"),
    Scenario("burst", f"{BURST} emails, {SES_RATE_PER_SECOND} a second allowed", Ses, Fault.THROTTLES, burst=BURST),
    slow_uplink("uplink", "40 invoices to Postmark", Postmark, 40, INVOICE, megabits=5),
    slow_uplink("uplink-large", "one email of 7 MB to Postmark", Postmark, 1, Kind(7_000_000), megabits=2),
    Scenario(
        "router",
        "a router of 2 Mbit/s, 5-minute codes behind 40 invoices with `HOLD`",
        Postmark,
        None,
        kind=CODE,
        background=Background(40, replace(INVOICE, unknown_outcome_policy="HOLD")),
        router_bits_per_second=2_000_000,
        max_wait=ONE_TIMEOUT,
    ),
    Scenario(
        "forgotten",
        "5 idle connections are forgotten, 5-minute codes",
        Relay,
        Fault.FORGETS_CONNECTIONS,
        kind=CODE,
        burst=5,
        background=Background(5, Kind(), lead=5, queue_time=2),
        max_wait=ONE_TIMEOUT,
    ),
    Scenario(
        "forgotten-mailing",
        "resets after the connections of a mailing are forgotten",
        Relay,
        Fault.FORGETS_CONNECTIONS,
        kind=RESET,
        background=Background(100, Kind(priority="BULK"), lead=12, queue_time=15),
        max_wait=ONE_TIMEOUT,
    ),
]
ASKS_AGAIN = [
    Scenario("blocked", "Resend's IP address is blocked", Resend, Fault.IS_BLOCKED, has_backup=True, kind=RESET),
    Scenario("held", "Resend accepts emails and holds them", Resend, Fault.HOLDS, has_backup=True, kind=RESET),
]
# A provider that hangs delivers its codes when it recovers. So the delay is that of the backup, and each cut there is
# a duplicate.
SILENCES: list[tuple[str, str, type[Provider], Fault]] = [
    ("api", "Resend hangs", Resend, Fault.HANGS_AND_DELIVERS_LATE),
    ("data", "relay hangs after the data", Relay, Fault.HANGS_AND_DELIVERS_LATE),
    ("no-greeting", "relay never greets", Relay, Fault.NEVER_GREETS),
]
CUTS = [
    Scenario(
        f"cut-{name}{suffix}",
        f"sensitive codes, {title}{remark}",
        first,
        fault,
        has_backup=True,
        kind=replace(RESET, priority="HIGH"),
        processes=processes,
    )
    for processes, suffix, remark in [(1, "", ""), (2, "-two", ", two processes")]
    for name, title, first, fault in SILENCES
]
SCENARIOS = WITH_BACKUP + CUTS + ONE_PROVIDER + ASKS_AGAIN


@dataclass(frozen=True)
class Timing:
    """Seconds between two emails, of the fault, and from its end until the run stops waiting."""

    interval: float
    fault: float
    wait: float


@dataclass(frozen=True)
class Observation:
    """The emails since the fault began, and the subjects of those that were still queued at the end."""

    emails: list[Email]
    background: list[Email]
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
        self.healthy: list[Email] = []
        self.background: list[Email] = []
        self.measured: list[Email] = []
        self.calls: dict[str, Future[None]] = {}
        line = Line(scenario.uplink_bits_per_second) if scenario.uplink_bits_per_second else None
        kinds = [scenario.first, Relay] if scenario.has_backup else [scenario.first]
        if scenario.router_bits_per_second:
            self.router = Router(scenario.router_bits_per_second)
            start, host = self.router.far_side.submit, self.router.host
            self.providers = [start(kind, workspace.port(), self.emails, line, host).result() for kind in kinds]
        else:
            self.providers = [kind(workspace.port(), self.emails, line) for kind in kinds]

    def run(self, sender: Sender, timing: Timing, start: float) -> Observation:
        scenario, first = self.scenario, self.providers[0]
        # The fault begins and ends between two emails, so that no email races with it.
        fault_at = start + (HEALTHY_EMAILS - 0.25) * timing.interval
        window_end = fault_at + timing.fault
        recovered_at = fault_at + min(scenario.duration or timing.fault, timing.fault)

        timeline = sched.scheduler()
        for slot in range(HEALTHY_EMAILS):
            timeline.enterabs(start + slot * timing.interval, 0, self.send, [sender, self.healthy, Kind()])
        timeline.enterabs(fault_at, 0, self.begin_fault, [sender])
        if background := scenario.background:
            for number in range(background.count):
                at = fault_at - background.lead + number * background.interval
                timeline.enterabs(at, 1, self.send_background, [sender, background])
        for offset in self.offsets(timing):
            timeline.enterabs(start + HEALTHY_EMAILS * timing.interval + offset, 0, self.send_measured, [sender])
        # A rate limit does not end.
        if scenario.fault is not Fault.THROTTLES:
            timeline.enterabs(recovered_at, 0, first.recover)
        timeline.run()

        queued = self.wait_for_queue(sender, deadline=min(window_end + timing.wait, fault_at + scenario.max_wait))
        for call in [*self.calls.values(), *first.event_posts]:
            if call.done():
                call.result()
        return Observation(self.measured, self.background, queued, window_end, recovered_at, time.monotonic())

    def offsets(self, timing: Timing) -> list[float]:
        """The time of each measured email, in seconds from the first."""
        if self.scenario.burst:
            return [0] * self.scenario.burst
        if self.scenario.asks_again:
            # The last request comes after the fault.
            return [slot * ASKS_AGAIN_AFTER for slot in range(math.ceil(timing.fault / ASKS_AGAIN_AFTER) + 1)]
        return [slot * timing.interval for slot in range(round(timing.fault / timing.interval) + EMAILS_AFTER_RECOVERY)]

    def begin_fault(self, sender: Sender) -> None:
        if not all(email.delivered_at for email in self.healthy):
            raise RuntimeError("an email has not arrived, although the provider was healthy")
        self.providers[0].set_fault(self.scenario.fault)
        if self.scenario.extra_sender:
            sender.send(Email("extra", "extra@example.org", self.scenario.extra_sender))

    def send_background(self, sender: Sender, background: Background) -> None:
        first = self.providers[0]
        if isinstance(first, Relay):
            first.queue_time = background.queue_time
        self.send(sender, self.background, background.kind)

    def send_measured(self, sender: Sender) -> None:
        if not self.scenario.asks_again:
            self.send(sender, self.measured, self.scenario.kind)
        elif not any(email.delivered_at for email in self.measured):
            self.send(sender, self.measured, self.scenario.kind, PERSON)

    def send(self, sender: Sender, group: list[Email], kind: Kind, recipient: str | None = None) -> None:
        number = len(self.emails)
        email = Email(f"Email {number}", recipient or f"user-{number}@example.org", kind=kind)
        email.called_at = time.monotonic()
        self.emails[email.subject] = email
        group.append(email)
        self.calls[email.subject] = spawn(sender.send, email)

    def wait_for_queue(self, sender: Sender, deadline: float) -> set[str]:
        """Waits until the sender has finished, since it may still send a duplicate. Returns what it has left."""
        while True:
            time.sleep(5)
            calling = {subject for subject, call in self.calls.items() if not call.done()}
            queued = (calling | sender.queued()) & self.emails.keys()
            if not queued or time.monotonic() > deadline:
                return queued
