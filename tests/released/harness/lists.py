"""The folder `lists` of a version: all that a program can rely on if it follows that version's manual.

The lists are recorded and checked on an empty database, with settings that turn every feature on.
"""

import importlib.util
import json
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator

from . import interfaces
from .api import Caller, Contract
from .comparison import compare
from .developer_tools import use_developer_tools
from .object_store import ObjectStore
from .processes import Collector, Postgres, Program, Workspace, wait_until
from .providers import Providers
from .routes import broken_routes, route_lines
from .settings import broken_settings, record_settings
from .traffic import broken_profiles, send_traffic

# Within this time after the traffic, every metric has a value and has been exported.
METRICS_SECONDS = 30


def write(file: pathlib.Path, lines: Iterable[str]) -> None:
    file.write_text("".join(f"{line}\n" for line in lines))


def compile_contract(proto: pathlib.Path, output: pathlib.Path) -> None:
    files = sorted(str(file.relative_to(proto)) for file in proto.rglob("*.proto"))
    # Google's own files may be installed with Python's compiler only, which itself may be too old for this contract.
    tools = importlib.util.find_spec("grpc_tools")
    include = [f"-I{proto}"] + ([f"-I{pathlib.Path(tools.origin).parent / '_proto'}"] if tools else [])
    compiler = ["protoc"] if shutil.which("protoc") else [sys.executable, "-m", "grpc_tools.protoc"]
    subprocess.run([*compiler, *include, "--include_imports", f"--descriptor_set_out={output}", *files], check=True)


def serve_with_traffic(program: Program, postgres: Postgres, collector: Collector) -> Caller:
    """Starts the service on an empty database, and uses each of its parts."""
    postgres.create_empty()
    program.prepare("migrate")
    program.prepare("intake", "install", "shop")
    store = ObjectStore(program)
    program.serve(**collector.environment)
    caller = Caller(Contract(program.folder / "contract.binpb"), program.address, program.folder)
    # The process would wait for an idle channel to confirm its end.
    program.workspace.cleanups.append(caller.channel.close)
    send_traffic(program, postgres, caller, store)
    return caller


def record_lists(workspace: Workspace, binary: pathlib.Path, proto: pathlib.Path, lists: pathlib.Path) -> None:
    subprocess.run([lists / "files/make-keys"], check=True)
    compile_contract(proto, lists / "contract.binpb")
    postgres = Postgres(workspace)
    program = Program(workspace, binary, lists, postgres, Providers(workspace))
    record_settings(program)
    write(lists / "cli.txt", interfaces.commands(program))
    write(lists / "tools.json", [json.dumps(use_developer_tools(program), indent=1)])

    collector = Collector(workspace)
    caller = serve_with_traffic(program, postgres, collector)
    time.sleep(METRICS_SECONDS)
    write(lists / "metrics.txt", interfaces.metrics_lines(program, collector))
    write(lists / "http-routes.txt", route_lines(program, caller))
    write(lists / "view.txt", postgres.sql("outbox", interfaces.VIEW).splitlines())


def broken_lists(workspace: Workspace, postgres: Postgres, binary: pathlib.Path, lists: pathlib.Path) -> Iterator[str]:
    """Yields a line for everything that is listed, and that the program lacks."""
    program = Program(workspace, binary, lists, postgres, Providers(workspace))
    yield from broken_settings(program)
    yield from interfaces.broken_commands(program)
    yield from compare("tools.json", json.loads((lists / "tools.json").read_text()), use_developer_tools(program))

    collector = Collector(workspace)
    caller = serve_with_traffic(program, postgres, collector)
    wait_until(lambda: not list(interfaces.broken_metrics(program, collector)), 2 * METRICS_SECONDS)
    yield from interfaces.broken_metrics(program, collector)
    yield from broken_routes(program, caller)
    yield from interfaces.broken_view(program, postgres)
    yield from interfaces.broken_contract(caller)
    yield from broken_profiles(program, caller)
