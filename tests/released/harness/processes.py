"""What a check starts, and stops again: a private Postgres, the program, and a collector of metrics."""

import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import string
import subprocess
import tempfile
import time
from concurrent import futures

import grpc

from .api import foreign_message

# Keeps providers set aside, although the restored data is up to 26 hours old. A backoff is at most one hour.
PROLONG_BACKOFFS = """
update postrider.pending set skipped = (
    select jsonb_agg(
        case when skip ? 'refused_at'
            then skip || jsonb_build_object('until', (skip ->> 'until')::timestamptz + interval '2 days')
            else skip
        end
        order by nth
    )
    from jsonb_array_elements(skipped) with ordinality as skips (skip, nth)
)
where skipped @? '$[*].refused_at'
"""

# A provider is held back for a time that counts from the possible copies of an email.
MOVE_POSSIBLE_COPIES = """
update postrider.pending set possible_copies = (
    select jsonb_agg(
        copy || jsonb_build_object('at', (copy ->> 'at')::timestamptz + interval '{days} days')
        order by nth
    )
    from jsonb_array_elements(possible_copies) with ordinality as copies (copy, nth)
)
where possible_copies is not null
"""


def wait_until(condition, timeout):
    """Whether the condition comes true in time."""
    deadline = time.monotonic() + timeout
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


def port_range(text):
    """Reads FIRST-LAST."""
    first, last = map(int, text.split("-"))
    return range(first, last + 1)


class Workspace:
    """A temporary folder, free ports, and the processes that were started. On exit all of it is removed."""

    def __init__(self, ports=None):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="postrider-check-"))
        self.folder.chmod(0o755)
        # Below the ports that Linux assigns to connections, so that none of these is taken before it is used.
        self.ports = iter(ports or random.sample(range(10_000, 32_768), 1_000))
        self.cleanups = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for clean_up in reversed(self.cleanups):
            clean_up()
        shutil.rmtree(self.folder, ignore_errors=True)

    def copy_with_keys(self, folder: pathlib.Path) -> pathlib.Path:
        """A copy of a folder of settings, with keys and certificates made for this run."""
        copied = pathlib.Path(shutil.copytree(folder, self.folder / folder.name))
        subprocess.run([copied / "files/make-keys"], check=True)
        return copied

    def port(self):
        """A port of loopback that no other workspace gets while this one lasts."""
        for port in self.ports:
            reservation = socket.socket()
            try:
                reservation.bind(("127.0.0.1", port))
            except OSError:
                reservation.close()
                continue
            # With this option on both sockets, a server can listen there. The bind above still fails for others.
            reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.cleanups.append(reservation.close)
            return port
        raise SystemExit("no port is free")


def stop(process, how=signal.SIGTERM, timeout=60):
    """Stops a process and waits for its end."""
    if process.poll() is None:
        process.send_signal(how)
        try:
            process.wait(timeout)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


class Postgres:
    """A private Postgres. It refuses to run as root, so root starts it as another user."""

    def __init__(self, workspace):
        self.port = workspace.port()
        self.bin = self.find_programs()
        home = workspace.folder / "postgres"
        home.mkdir()
        self.user = {}
        if os.getuid() == 0:
            name = "postgres" if subprocess.run(["id", "postgres"], capture_output=True).returncode == 0 else "nobody"
            shutil.chown(home, name)
            self.user = {"user": name}
        data = home / "data"
        self.run("initdb", "-D", data, "-U", "postrider", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
        options = {
            "port": self.port,
            "listen_addresses": "127.0.0.1",
            "unix_socket_directories": "",
            "fsync": "off",
            "timezone": "UTC",
            "max_connections": 60,
        }
        flags = [word for name, value in options.items() for word in ("-c", f"{name}={value}")]
        self.log = workspace.folder / "postgres.log"
        with open(self.log, "wb") as output:
            self.process = subprocess.Popen(
                [self.bin / "postgres", "-D", data, *flags], stdout=output, stderr=output, cwd=home, **self.user
            )
        workspace.cleanups.append(lambda: stop(self.process, signal.SIGINT))
        wait_until(lambda: self.process.poll() is not None or self.is_ready(), 60)
        if not self.is_ready():
            raise SystemExit("Postgres does not start:\n" + self.log.read_text())

    def is_ready(self):
        asked = subprocess.run([self.bin / "pg_isready", "-q", "-h", "127.0.0.1", "-p", str(self.port)])
        return asked.returncode == 0

    @staticmethod
    def find_programs():
        """The folder of Postgres' programs: from the PATH, or the newest of those that Debian installs."""
        initdb = shutil.which("initdb")
        if initdb:
            return pathlib.Path(initdb).resolve().parent
        found = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), key=lambda path: int(path.parts[-3]))
        if not found:
            raise SystemExit("Postgres is not installed (initdb was not found)")
        return found[-1].parent

    def run(self, program, *arguments, text=None):
        ended = subprocess.run(
            [self.bin / program, *map(str, arguments)], input=text, capture_output=True, text=True, cwd="/", **self.user
        )
        if ended.returncode:
            raise RuntimeError(f"{program}: {ended.stderr.strip()[:2000]}")
        return ended.stdout

    def url(self, database):
        return f"postgres://postrider@127.0.0.1:{self.port}/{database}"

    def sql(self, database, text):
        """Runs statements; returns their rows without headings."""
        return self.run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-d", self.url(database), "-f", "-", text=text)

    def create_empty(self) -> None:
        """Creates the database, in place of that of the folder before."""
        self.sql("postgres", "drop database if exists outbox with (force); create database outbox")

    def restore(self, folder, dates):
        """Creates the database as the released version left it."""
        self.create_empty()
        dump = dates.to_today((folder / "data.sql").read_text())
        self.sql("outbox", dates.schedules_to_today(dates.demotions_to_now(dates.rehearsals_to_now(dump))))
        if "finding_at" in dump:
            # The providers have other ports than they had, which would count as another account and end a finding.
            self.sql("outbox", "update postrider.provider_check set account = null where finding_at is not null")
        if "senders text[]" in dump:
            # The same holds for the senders that an account has validated.
            self.sql("outbox", "update postrider.provider_check set account = null where senders is not null")
        if "announced_size bigint" in dump:
            # It also holds for the size that a relay has announced, and for the senders that this relay has refused.
            self.sql("outbox", "update postrider.provider_check set account = null where announced_size is not null")
        if '\t{"0": ' in dump:
            # And for the refusal of a sandbox, which is stored as that of the sender 0.
            sandboxes = "select provider from postrider.provider_traffic where refused_senders ? '0'"
            self.sql("outbox", f"update postrider.provider_check set account = null where provider in ({sandboxes})")
        if '"refused_at"' in dump:
            self.sql("outbox", PROLONG_BACKOFFS)
        if "possible_copies jsonb" in dump:
            # Into the future, so that providers stay held back. The data is up to 50 hours old.
            self.sql("outbox", MOVE_POSSIBLE_COPIES.format(days=3))
        if self.sql("outbox", "select to_regclass('postrider.status_subscription')").strip():
            # This time identifies a subscription in stored cursors, so it must not move.
            self.sql("outbox", f"update postrider.status_subscription set since = since - interval '{dates.days} days'")
        if self.sql("outbox", "select to_regclass('postrider.provider_daily_count')").strip():
            # The counts are those of today, and of tomorrow for a check that runs past midnight.
            counts = "postrider.provider_daily_count"
            self.sql("outbox", f"update {counts} set day = current_date")
            self.sql("outbox", f"insert into {counts} select provider, day + 1, recipients from {counts}")
            if "hours bigint[]" in dump:
                # The recorded hour stands for whichever hour the check runs in.
                recorded = f"select max(hour) from {counts}, unnest(hours) as hour where provider = own.provider"
                self.sql("outbox", f"update {counts} as own set hours = array_fill(({recorded}), array[24])")
            # A suspension moves to the present with its demotion, since it may end after a day.
            self.sql("outbox", "update postrider.provider_traffic set suspended_at = now() where suspended_at is not null")
        tables = """
            select table_name from information_schema.columns
            where table_schema = 'postrider' and table_name like 'statistics%' and column_name = 'minute'
        """
        for table in self.sql("outbox", tables).split():
            # Deliveries are counted by the hour and shown for a week, so they move with the messages.
            minutes = dates.days * 24 * 60 if table == "statistics_delivery" else dates.statistics_minutes()
            # In two steps, so that no row takes a key that another still has.
            update = f"update postrider.{table} set minute ="
            self.sql("outbox", f"{update} -minute; {update} {minutes} - minute")


class Program:
    """The program that is checked, with the released settings."""

    def __init__(self, workspace, binary, folder, postgres, providers):
        self.workspace, self.binary, self.folder = workspace, binary, folder
        self.ports = {
            "api": workspace.port(),
            "web": workspace.port(),
            "events": workspace.port(),
            "submission": workspace.port(),
            "submission_tls": workspace.port(),
            "store": workspace.port(),
            "http": providers.http_port,
            "smtp": providers.smtp_port,
        }
        values = {name: str(port) for name, port in self.ports.items()} | {"database": postgres.url("outbox")}
        pem_files = (file for file in (folder / "files").iterdir() if file.suffix in (".crt", ".key"))
        values |= {file.name.replace(".", "_"): file.read_text() for file in pem_files}
        # What ${…} stands for in settings.env.
        self.placeholders = values
        lines = (folder / "settings.env").read_text().splitlines()
        pairs = (line.split("=", 1) for line in lines if line and not line.startswith("#"))
        self.environment = {name: string.Template(value).substitute(values) for name, value in pairs}
        self.base_environment = {
            "PATH": os.environ.get("PATH", ""),
            "HOME": str(workspace.folder),
            "LC_ALL": "C.UTF-8",
        }
        self.log = workspace.folder / "postrider.log"

    @property
    def address(self):
        return f"127.0.0.1:{self.ports['api']}"

    def run(self, *arguments, environment=None, text=""):
        """Runs a command to its end; returns its exit code, output and errors."""
        ended = subprocess.run(
            [self.binary, *arguments],
            env=self.base_environment | (environment or {}),
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=120,
            input=text,
        )
        return ended.returncode, ended.stdout, ended.stderr

    def prepare(self, *command: str) -> None:
        """Runs a command that works on the database, such as `migrate`. It must succeed."""
        code, _, errors = self.run(*command, "--config", "settings.toml", environment=self.environment)
        if code:
            raise RuntimeError(f"postrider {' '.join(command)} fails: {errors.strip()}")

    def run_as(self, client, *arguments, text=""):
        """Runs a command that calls the service as that client; without a client the arguments name a profile."""
        address = f"https://{self.address}"
        if not client:
            # Only an option replaces the address of a profile that the command line names.
            return self.run(*arguments, "--address", address, text=text)
        key = json.loads((self.folder / "files/client-keys.json").read_text())[client]
        environment = {"POSTRIDER_ADDRESS": address, "POSTRIDER_CA_FILE": "files/ca.crt", "POSTRIDER_API_KEY": key}
        return self.run(*arguments, environment=environment, text=text)

    def serve(self, *arguments, **environment):
        """Starts the service, and waits until it is ready."""
        with open(self.log, "ab") as output:
            process = subprocess.Popen(
                [self.binary, "serve", "--config", "settings.toml", *arguments],
                env=self.base_environment | self.environment | environment,
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        self.workspace.cleanups.append(lambda: stop(process))
        wait_until(lambda: process.poll() is not None or self.get("/readyz")[0] == 200, 60)
        if process.poll() is not None or self.get("/readyz")[0] != 200:
            last_lines = "\n".join(self.log.read_text().splitlines()[-15:])
            raise RuntimeError(f"the service does not start:\n{last_lines}")
        return process

    def get(self, path):
        """Status, content type and text that the port for metrics and probes answers."""
        connection = http.client.HTTPConnection("127.0.0.1", self.ports["web"], timeout=30)
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, (answer.getheader("Content-Type") or "").split(";")[0], answer.read().decode()
        except OSError:
            return None, "", ""
        finally:
            connection.close()


class Collector:
    """Receives the metrics that are exported to OpenTelemetry, and keeps their names and units."""

    def __init__(self, workspace):
        self.names = set()
        self.port = workspace.port()

        def export(request, _):
            for resource in request.resources:
                for scope in resource.scopes:
                    self.names.update(f"{metric.name} {metric.unit}".strip() for metric in scope.metrics)
            return b""

        handler = grpc.unary_unary_rpc_method_handler(export, foreign_message("Export").FromString, bytes)
        service = "opentelemetry.proto.collector.metrics.v1.MetricsService"
        server = grpc.server(futures.ThreadPoolExecutor(2))
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(service, {"Export": handler})])
        server.add_insecure_port(f"127.0.0.1:{self.port}")
        server.start()
        workspace.cleanups.append(lambda: server.stop(0))

    @property
    def environment(self):
        return {
            "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT": f"http://127.0.0.1:{self.port}",
            "OTEL_METRIC_EXPORT_INTERVAL": "1000",
        }
