"""The settings of a version: its keys, their defaults, and their names in the environment."""

import re
import string
import tomllib
from collections.abc import Iterator
from functools import reduce

from .comparison import differences, lines_of
from .processes import Program

# The units that `check-config --show` writes, a month and a year by their average.
SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3_600, "day": 86_400, "month": 2_630_016, "year": 31_557_600}
DURATION = r"(\d+)(day|month|year|ms|s|m|h)(?:s(?![a-z]))?"

# Each file of settings, and the file that records what `check-config --show` prints for it.
IN_FORCE = {"settings.toml": "settings-in-force.toml", "minimal.toml": "minimal-in-force.toml"}

# The defaults that have changed since the latest release, with their present values. docs/upgrade.md names each.
CHANGED_DEFAULTS: dict[str, object] = {}


def parse_settings(text):
    """What `check-config --show` prints, one value for each path. A table may continue after one below it."""
    found, table, item = {}, "", -1
    for line in text.splitlines():
        if line.startswith("[["):
            item += 1
            table = f"{line.strip('[]')}[{item}]"
        elif line.startswith("["):
            table = line.strip("[]")
        elif line and not line.startswith("#"):
            name, value = line.split(" = ", 1)
            found[f"{table}.{name}"] = duration_in_seconds(tomllib.loads(f"value = {value}")["value"])
    return found


def duration_in_seconds(value):
    """A duration may be written in several ways: "60days", "1month 29days 13h 26m 24s". Other values stay."""
    if not isinstance(value, str) or not re.fullmatch(rf"({DURATION}\s*)+", value):
        return value
    return f"{sum(int(count) * SECONDS[unit] for count, unit in re.findall(DURATION, value)):.3f} s"


def key_paths(text: str) -> list[str]:
    """The path of each key that `check-config --show` prints, whether it is set or not."""
    table, paths = "", []
    for line in text.splitlines():
        if line.startswith("["):
            table = line.strip("[]")
        elif match := re.match(r"# (\w+) is not set|([\w-]+) = ", line):
            paths.append(f"{table}.{match[1] or match[2]}")
    return list(dict.fromkeys(paths))


def written_value(written: dict, path: str) -> object:
    """The value that a file of settings gives to a key, or None."""
    *tables, key = path.split(".")
    return reduce(lambda table, name: table.get(name, {}), tables, written).get(key)


def as_variable(value: object) -> str:
    """A value of the file, as the environment takes it."""
    if isinstance(value, list):
        return ",".join(map(as_variable, value))
    if isinstance(value, dict):
        return "|".join(f"{provider}={weight}" for provider, weight in value.items())
    return str(value).lower() if isinstance(value, bool) else str(value)


def secret_as_variable(program: Program, file: str) -> str:
    """The text of a secret's file. Keys and certificates differ from run to run, so they get a placeholder."""
    path = program.folder / file
    if path.suffix in (".crt", ".key"):
        return f"${{{path.name.replace('.', '_')}}}"
    return path.read_text().strip()


def key_lines(program: Program) -> Iterator[str]:
    """Each key, and its name in the environment with its value in settings.toml, if it has one."""
    written = tomllib.loads((program.folder / "settings.toml").read_text())
    for path in key_paths((program.folder / IN_FORCE["settings.toml"]).read_text()):
        variable = f"POSTRIDER_{path.replace('.', '__').upper()}"
        if path.startswith("routes"):
            # The keys of routes have no names of their own in the environment.
            yield path
        elif (value := written_value(written, path)) is not None:
            yield f"{path}\t{variable}={as_variable(value)}"
        elif file := written_value(written, f"{path}_file"):
            yield f"{path}\t{variable}={secret_as_variable(program, file)}"
        else:
            yield path


def record_settings(program: Program) -> None:
    for name, in_force in IN_FORCE.items():
        code, output, errors = program.run("check-config", "--show", "--config", name)
        if code:
            raise SystemExit(errors)
        (program.folder / in_force).write_text(output)
    (program.folder / "settings-keys.txt").write_text("".join(f"{line}\n" for line in key_lines(program)))


def expected_values(program: Program, name: str) -> dict[str, object]:
    """The recorded values for a file of settings, with the present defaults where those have changed."""
    written = tomllib.loads((program.folder / name).read_text())
    values = parse_settings((program.folder / IN_FORCE[name]).read_text())
    for path in values:
        key = path.split(".")[-1]
        if key in CHANGED_DEFAULTS and written_value(written, path) is None:
            values[path] = duration_in_seconds(CHANGED_DEFAULTS[key])
    return values


def broken_file(program: Program, name: str) -> Iterator[str]:
    """Every key exists, and has the value that it had."""
    code, output, errors = program.run("check-config", "--show", "--config", name)
    if code:
        yield from (line.strip() for line in errors.splitlines()[1:] or [errors])
        return
    yield from differences(expected_values(program, name), parse_settings(output))
    keys = set(key_paths(output))
    recorded = key_paths((program.folder / IN_FORCE[name]).read_text())
    yield from (f"the key {path} is gone" for path in recorded if path not in keys)


def broken_variables(program: Program) -> Iterator[str]:
    """The environment alone gives the values of settings.toml."""
    variables = {}
    for line in lines_of(program.folder / "settings-keys.txt"):
        if "\t" in line:
            name, value = line.split("\t")[1].split("=", 1)
            variables[name] = string.Template(value).safe_substitute(program.placeholders)
    values = expected_values(program, "settings.toml")
    with_files = {path: value for path, value in values.items() if not path.startswith("routes")}
    with_texts = {path: value for path, value in with_files.items() if not path.endswith("_file")}

    # A secret is given as text or as a file, never both: each way is tried.
    files = {name for name in variables if name.endswith("_FILE") and name.removesuffix("_FILE") in variables}
    texts = {name.removesuffix("_FILE") for name in files}
    for left_out, expected in ((files, with_texts), (texts, with_files)):
        environment = {name: value for name, value in variables.items() if name not in left_out}
        code, output, errors = program.run("check-config", "--show", environment=environment)
        if code:
            yield from (line.strip() for line in errors.splitlines()[1:] or [errors])
        else:
            yield from differences(expected, parse_settings(output))


def broken_settings(program: Program) -> Iterator[str]:
    for name in IN_FORCE:
        yield from (f"{name}: {line}" for line in broken_file(program, name))
    yield from (f"settings-keys.txt: {line}" for line in broken_variables(program))
