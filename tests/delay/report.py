"""Turns what was observed into figures, and the figures into a table."""

import math
from dataclasses import dataclass
from statistics import median

from providers import Email
from scenarios import CUTS, Observation, Scenario


@dataclass(frozen=True)
class Delay:
    seconds: float
    # The figure depends on an email that has not arrived, so the true one is higher.
    is_lower_bound: bool

    def __str__(self) -> str:
        number = f"{self.seconds:.1f}" if self.seconds < 9.95 else f"{self.seconds:.0f}"
        return f">{number}" if self.is_lower_bound else number


@dataclass(frozen=True)
class Figures:
    """Lost and bounced emails have no delay. One that has not arrived counts with the time that it has waited."""

    emails: int
    median: Delay | None
    longest: Delay | None
    longest_after_recovery: Delay | None
    # From the first request of a person who asks again until any of the emails has arrived.
    until_code: Delay | None
    bounced: int
    lost: int
    not_arrived: int
    duplicates: int


def is_lost(email: Email, seen: Observation) -> bool:
    """Whether the sender has given up, the provider has dropped the email, or it has expired before its delivery."""
    if not email.delivered_at and email.subject not in seen.queued:
        return True
    lifetime = email.kind.lifetime
    return lifetime is not None and delay_since(email.called_at, email, seen).seconds > lifetime


def delay_since(start: float, email: Email, seen: Observation) -> Delay:
    return Delay(min(email.delivered_at, default=seen.ended_at) - start, is_lower_bound=not email.delivered_at)


def median_of(delays: list[Delay]) -> Delay | None:
    if not delays:
        return None
    lowest = median(delay.seconds for delay in delays)
    highest = median(math.inf if delay.is_lower_bound else delay.seconds for delay in delays)
    return Delay(lowest, is_lower_bound=highest > lowest)


def longest_of(delays: list[Delay]) -> Delay | None:
    if not delays:
        return None
    return Delay(max(delay.seconds for delay in delays), any(delay.is_lower_bound for delay in delays))


def until_code(seen: Observation) -> Delay:
    delays = [delay_since(seen.emails[0].called_at, email, seen) for email in seen.emails]
    return min(delays, key=lambda delay: delay.seconds)


def summarize(scenario: Scenario, seen: Observation) -> Figures:
    emails = seen.emails + seen.background
    missing = [email for email in emails if is_lost(email, seen)]
    bounced = sum(email.has_bounced for email in missing)
    kept = [email for email in seen.emails if not is_lost(email, seen)]
    in_window = [email for email in kept if email.called_at < seen.window_end]
    after_recovery = [delay_since(max(email.called_at, seen.recovered_at), email, seen) for email in kept]
    return Figures(
        emails=len(seen.emails),
        median=median_of([delay_since(email.called_at, email, seen) for email in in_window]),
        longest=longest_of([delay_since(email.called_at, email, seen) for email in kept]),
        longest_after_recovery=longest_of(after_recovery) if scenario.is_outage else None,
        until_code=until_code(seen) if scenario.asks_again else None,
        bounced=bounced,
        lost=len(missing) - bounced,
        not_arrived=sum(not email.delivered_at and not is_lost(email, seen) for email in emails),
        duplicates=sum(max(len(email.delivered_at) - 1, 0) for email in emails),
    )


def cell(scenario: Scenario, figures: Figures) -> str:
    if figures.until_code:
        parts = [str(figures.until_code), f"{figures.emails} requested"]
    else:
        parts = [f"{figures.median} / {figures.longest}"] if figures.median else []
    if figures.bounced:
        parts.append(f"{figures.bounced} bounced")
    if scenario in CUTS and not figures.duplicates:
        parts.append("0 duplicated")
    counts = {"lost": figures.lost, "not arrived": figures.not_arrived, "duplicated": figures.duplicates}
    return ", ".join(parts + [f"**{count} {word}**" for word, count in counts.items() if count])


def section(scenario: Scenario) -> str:
    if scenario.asks_again:
        return "**A person asks each minute:** seconds until a code arrives"
    return "**With a backup**" if scenario.has_backup else "**One provider**"


def table(senders: list[str], results: dict[Scenario, dict[str, Figures]]) -> str:
    """A Markdown table with a row for each scenario and a column for each sender."""
    rows = [["median / longest delay, in seconds", *senders], ["---"] * (len(senders) + 1)]
    for scenario, by_sender in results.items():
        heading = [section(scenario), *[""] * len(senders)]
        if heading not in rows:
            rows.append(heading)
        columns = [by_sender.get(sender) for sender in senders]
        rows.append([scenario.title, *(cell(scenario, figures) if figures else "" for figures in columns)])
        if scenario.is_outage:
            delays = (figures and figures.longest_after_recovery for figures in columns)
            rows.append(["… longest after its recovery", *(str(delay or "") for delay in delays)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
