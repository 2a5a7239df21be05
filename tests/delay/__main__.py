"""Measures how late emails are while a provider fails, with default settings and in real time.

Each program is compared with a caller that tries the providers directly, and for faults of SMTP with Postfix. All
scenarios run concurrently, against local mocks. Only root can start Postfix, and the router, which needs iproute2.

A delay runs from the call to the first acceptance by a provider that delivers the email. The median is that of the
emails sent within --fault seconds of the fault's beginning; the other figures include three later ones. An email is
lost if its sender gave up, its provider dropped it, or it expired. It has not arrived if it is still queued at the end.
For a person who asks again, the figure is the time from the first request until any of the emails has arrived.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import as_completed
from dataclasses import asdict
from fnmatch import fnmatchcase
from pathlib import Path

from processes import Postgres, Workspace, spawn
from providers import Relay
from report import Figures, summarize, table
from router import enter_namespace
from scenarios import SCENARIOS, Scenario, Timing, Trial
from senders import POSTFIX, Direct, Postfix, Postrider, Sender

# The default of `database.max_connections`, one for notifications, and a margin.
CONNECTIONS_PER_PROCESS = 15
PEERS = ["direct", "Postfix"]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tests/delay", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    names = [scenario.name for scenario in SCENARIOS]
    add = parser.add_argument
    add("programs", nargs="+", type=Path, metavar="PROGRAM", help="a postrider program")
    only = f"a scenario, or a pattern such as 'cut-*'; repeatable: {' '.join(names)}"
    add("--only", action="append", default=[], metavar="NAME", help=only)
    add("--without", action="append", choices=PEERS, default=[], help="leave this sender out, repeatable")
    add("--interval", type=float, default=20, metavar="SECONDS", help="between two emails (default: %(default)s)")
    add("--fault", type=float, default=240, metavar="SECONDS", help="length of a fault (default: %(default)s)")
    add("--wait", type=float, default=620, metavar="SECONDS", help="longest wait after it (default: %(default)s)")
    add("--logs", type=Path, metavar="FOLDER", help="keep the logs of Postrider and Postfix there")
    add("--json", action="store_true", help="print JSON instead of a Markdown table")
    arguments = parser.parse_args()
    if not 0 < arguments.interval <= arguments.fault:
        parser.error("--interval must be positive, and at most as long as --fault")
    for pattern in arguments.only:
        if not any(fnmatchcase(name, pattern) for name in names):
            parser.error(f"--only {pattern} matches no scenario")
    return arguments


def label_programs(programs: list[Path]) -> dict[str, Path]:
    """Names each program by its version, and also by its position if two have the same."""
    versions = [subprocess.check_output([program.resolve(), "--version"], text=True).split()[1] for program in programs]
    return {
        f"Postrider {version}" + (f" ({index + 1})" if versions.count(version) > 1 else ""): program.resolve()
        for index, (version, program) in enumerate(zip(versions, programs))
    }


def start_senders(
    workspace: Workspace, postgres: Postgres, programs: dict[str, Path], peers: list[str], scenario: Scenario
) -> Iterator[tuple[str, Trial, Sender]]:
    for index, (label, program) in enumerate(programs.items()):
        trial = Trial(workspace, scenario)
        if scenario.has_events:
            trial.providers[0].events_port = workspace.port()
        name = f"{scenario.name}-{index + 1}"
        limits = scenario.memory_bytes, scenario.rate_per_second, scenario.processes
        yield label, trial, Postrider(workspace, name, program, postgres, trial.providers, *limits)
    if "direct" in peers:
        trial = Trial(workspace, scenario)
        yield "direct", trial, Direct(trial.providers)
    if "Postfix" in peers and scenario.first is Relay:
        trial = Trial(workspace, scenario)
        yield "Postfix", trial, Postfix(workspace, f"{scenario.name}-postfix", trial.providers)


def measure(
    workspace: Workspace, programs: dict[str, Path], peers: list[str], scenarios: list[Scenario], timing: Timing
) -> dict[Scenario, dict[str, Figures]]:
    processes = len(programs) * sum(scenario.processes for scenario in scenarios)
    postgres = Postgres(workspace, max_connections=CONNECTIONS_PER_PROCESS * processes + 10)
    print("Starting the senders.", file=sys.stderr)
    trials = [
        trial for scenario in scenarios for trial in start_senders(workspace, postgres, programs, peers, scenario)
    ]
    print(f"Measuring for about {timing.fault + timing.wait + 3 * timing.interval:.0f} s at most.", file=sys.stderr)
    now = time.monotonic()
    # The trials are spread over one interval, so that they do not compete for the processor.
    runs = {
        spawn(trial.run, sender, timing, now + timing.interval * index / len(trials)): (trial.scenario, label)
        for index, (label, trial, sender) in enumerate(trials)
    }
    results: dict[Scenario, dict[str, Figures]] = {scenario: {} for scenario in scenarios}
    for run in as_completed(runs):
        scenario, label = runs[run]
        if error := run.exception():
            raise RuntimeError(f"{scenario.name}, {label}: {error!r}")
        results[scenario][label] = summarize(scenario, run.result())
    return results


def copy_logs(source: Path, target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    for log in source.glob("*.log"):
        shutil.copy(log, target)


def main() -> None:
    arguments = parse_arguments()
    patterns = arguments.only or ["*"]
    scenarios = [scenario for scenario in SCENARIOS if any(fnmatchcase(scenario.name, one) for one in patterns)]
    needs_postfix = "Postfix" not in arguments.without and any(scenario.first is Relay for scenario in scenarios)
    peers = [peer for peer in PEERS if peer not in arguments.without and (peer != "Postfix" or needs_postfix)]
    if needs_postfix and not POSTFIX.exists():
        raise RuntimeError(f"{POSTFIX} is missing; .ci/peers installs it")
    if needs_postfix and os.geteuid() != 0:
        raise RuntimeError("only root can start Postfix")
    if any(scenario.router_bits_per_second for scenario in scenarios):
        enter_namespace()
    programs = label_programs(arguments.programs)
    with Workspace() as workspace:
        if arguments.logs:
            workspace.callback(copy_logs, workspace.folder, arguments.logs)
        timing = Timing(arguments.interval, arguments.fault, arguments.wait)
        results = measure(workspace, programs, peers, scenarios, timing)
    if arguments.json:
        print(json.dumps({scenario.name: figures for scenario, figures in results.items()}, default=asdict, indent=2))
    else:
        print(table([*programs, *peers], results))


if __name__ == "__main__":
    # SIGTERM must stop the child processes too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
    except (OSError, RuntimeError, subprocess.CalledProcessError) as failure:
        sys.exit(f"error: {failure}")
