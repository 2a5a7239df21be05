"""What operators, scripts and dashboards rely on: commands, the contract, metrics and the view.

For each there is a function that lists what a program has, which `record` keeps, and one that yields a line for
everything that was recorded and is gone.
"""

import re
from collections.abc import Iterator

import grpc
from google.protobuf import descriptor_pb2

from .api import Caller
from .comparison import lines_of


def commands(program, *path):
    """Every command with its options, variables and arguments, as its help names them; and the exit codes."""
    code, text, errors = program.run(*path, "--help")
    name = " ".join(path) or "postrider"
    if code:
        raise RuntimeError(f"the help of `{name}` fails: {errors.strip()}")
    yield name
    for section, head, rest in blocks(text):
        if match := re.match(r"(?:(-\w), )?(--[\w-]+)(?: ([<\[].*?[>\]]))?(?: |$)", head):
            if match[2] in ("--help", "--version"):
                continue
            option = match[2]
            yield " ".join(word for word in (name, match[2], match[3]) if word)
            if match[1]:
                yield f"{name} {match[1]}"
        elif section == "Arguments:" and (match := re.match(r"[<\[]\S+", head)):
            option = match[0]
            yield f"{name} {option}"
            # An optional argument is accepted wherever it was required.
            if option.startswith("["):
                yield f"{name} {option.replace('[', '<').replace(']', '>')}"
        elif section == "Exit codes:" and (match := re.match(r"(\d+) +(\S.*)", head)) and not path:
            yield f"exit {match[1]}: {match[2]}"
            continue
        elif section.lower().endswith("commands:") and (match := re.match(r"(?!help )([a-z][\w-]*)(?: |$)", head)):
            yield from commands(program, *path, match[1])
            continue
        else:
            continue
        block = f"{head} {rest}"
        yield from (f"{name} ${variable}" for variable in re.findall(r"\[env: (\w+)", block))
        for alias in re.findall(r"\[alias(?:es)?: (--[\w-]+)\]", block):
            yield " ".join(word for word in (name, alias, match[3]) if word)
        for values in re.findall(r"\[possible values: (.*?)\]", block):
            yield from (f"{name} {option} {value}" for value in values.split(", "))
        # Values that have descriptions stand in a list.
        described = block.partition("Possible values:")[2]
        yield from (f"{name} {option} {value}" for value in re.findall(r" - ([\w-]+):", described))


def blocks(text):
    """The section, the first line and the others, in one, of each thing that a help describes."""
    section, head, rest = "", "", []
    for line in [*text.splitlines(), "end"]:
        indent = len(line) - len(line.lstrip())
        if line and indent <= 6:
            if head:
                yield section, head, " ".join(rest)
            head, rest = (line.strip() if indent else ""), []
            section = section if indent else line
        elif line:
            rest.append(line.strip())


def broken_commands(program):
    now = set(commands(program))
    for line in lines_of(program.folder / "cli.txt"):
        # The meaning of an exit code may be worded differently.
        code = line.split(":")[0] + ":" if line.startswith("exit ") else None
        if line not in now and not (code and any(other.startswith(code) for other in now)):
            yield f"cli.txt: `{line}` is gone"


def elements(files):
    """What callers rely on in a contract: names, numbers and types."""
    for file in files:
        package = f"{file.package}."
        for service in file.service:
            for method in service.method:
                sides = ((method.client_streaming, method.input_type), (method.server_streaming, method.output_type))
                request, answer = (f"{'stream ' * is_stream}{name}" for is_stream, name in sides)
                yield f"rpc {package}{service.name}/{method.name} {request} → {answer}"
        yield from (line for enum in file.enum_type for line in elements_of_enum(enum, package))
        yield from (line for message in file.message_type for line in elements_of_message(message, package))


def elements_of_enum(enum, prefix):
    yield from (f"enum {prefix}{enum.name} {value.name} = {value.number}" for value in enum.value)


def elements_of_message(message, prefix):
    name = f"{prefix}{message.name}"
    yield f"message {name}"
    for field in message.field:
        kind = descriptor_pb2.FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()
        label = "repeated " if field.label == 3 else ""
        one_of = ""
        if field.HasField("oneof_index"):
            one_of = " optional" if field.proto3_optional else f" of {message.oneof_decl[field.oneof_index].name}"
        yield f"field {name}.{field.name} = {field.number} {label}{field.type_name or kind}{one_of}"
    yield from (line for enum in message.enum_type for line in elements_of_enum(enum, f"{name}."))
    yield from (line for inner in message.nested_type for line in elements_of_message(inner, f"{name}."))


HEALTH = ("", "postrider.v1.EmailService", "postrider.v1.OperatorService", "postrider.outbox.days_ahead")


def broken_contract(caller: Caller) -> Iterator[str]:
    """Services and their messages, by the reflection that grpcurl and k6 use, and the standard health check. How
    content is stored is not part of it.
    """
    ours = [file for file in caller.contract.files if file.package == "postrider.v1"]
    symbols = [
        f"{file.package}.{one.name}" for file in ours for one in (*file.service, *file.message_type, *file.enum_type)
    ]
    for version in ("v1", "v1alpha"):
        try:
            files = {file.name: file for symbol in symbols for file in caller.call_reflection(version, symbol)}
        except grpc.RpcError as error:
            yield f"contract.binpb: reflection {version} does not answer: {error.code().name} {error.details()}"
            continue
        now = set(elements(files.values()))
        yield from (
            f"contract.binpb: `{line}` is gone from reflection {version}" for line in elements(ours) if line not in now
        )
    # Whether providers can be reached depends on the moment; that the service is known does not.
    for service in (*HEALTH, "postrider.providers"):
        try:
            status = caller.call_health(service)
            if status != 1 and service in HEALTH:
                yield f"grpc.health.v1: {service or 'the server'} has status {status}, it was 1 (SERVING)"
        except grpc.RpcError as error:
            yield f"grpc.health.v1: {service or 'the server'} is unknown: {error.code().name}"


def metrics(program):
    """The type and the labels of every metric."""
    found = {}
    text = program.get("/metrics")[2]
    types = dict(re.findall(r"(?m)^# TYPE (\S+) (\S+)$", text))
    for name, labels in re.findall(r"(?m)^([a-z_]\w*)(?:\{(.*)\})? \S+$", text):
        histogram = re.sub(r"_(bucket|sum|count)$", "", name)
        name = histogram if types.get(histogram) == "histogram" else name
        found.setdefault(name, set()).update(re.findall(r'(\w+)="', labels))
    return {name: (types.get(name, "untyped"), labels - {"le"}) for name, labels in found.items()}


def metrics_lines(program, collector):
    yield from (" ".join((name, kind, *sorted(labels))) for name, (kind, labels) in sorted(metrics(program).items()))
    yield from (f"otlp {line}" for line in sorted(collector.names))


def broken_metrics(program, collector):
    now = metrics(program)
    for line in lines_of(program.folder / "metrics.txt"):
        name, *labels = line.split(" ")
        if name == "otlp":
            if " ".join(labels) not in collector.names:
                yield f"metrics.txt: {' '.join(labels)} is not exported to the collector"
        elif name not in now:
            yield f"metrics.txt: {name} is gone"
        else:
            kind, *labels = labels
            if kind != now[name][0]:
                yield f"metrics.txt: {name} is a {now[name][0]}, it was a {kind}"
            yield from (f"metrics.txt: {name} lacks the label {label}" for label in labels if label not in now[name][1])


VIEW = """
select attname || ' ' || format_type(atttypid, atttypmod) from pg_attribute
where attrelid = 'postrider.outbox'::regclass and attnum > 0 and not attisdropped order by attnum
"""


def broken_view(program, postgres):
    now = postgres.sql("outbox", VIEW).splitlines()
    yield from (
        f"view.txt: column `{line}` is gone from the view outbox"
        for line in lines_of(program.folder / "view.txt")
        if line not in now
    )
