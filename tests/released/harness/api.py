"""Calls over gRPC by the released contract, as programs make them that were written for it."""

import json
import pathlib

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory


def schema(package, **messages):
    """Descriptors for some fields of messages of other contracts: field=(number, type), the type in a list if the field
    is repeated.
    """
    file = descriptor_pb2.FileDescriptorProto(name=f"{package}.proto", package=package, syntax="proto3")
    types = {int: 5, str: 9, bytes: 12}
    for name, fields in messages.items():
        message = file.message_type.add(name=name)
        for field, (number, type_) in fields.items():
            is_repeated = isinstance(type_, list)
            type_ = type_[0] if is_repeated else type_
            one = message.field.add(
                name=field, number=number, label=3 if is_repeated else 1, type=types.get(type_, 11)
            )
            if isinstance(type_, str):
                one.type_name = f".{package}.{type_}"
    return [file]


def message_classes(files):
    """The classes of all messages in these files, by name."""
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.AddSerializedFile(file.SerializeToString())
    make = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(pool).GetPrototype
    names = [f"{file.package}.{message.name}" for file in files for message in file.message_type]
    return {name: make(pool.FindMessageTypeByName(name)) for name in names}


FOREIGN = message_classes(
    schema(
        "foreign",
        Status={"code": (1, int), "message": (2, str), "details": (3, ["Any"])},
        Any={"type_url": (1, str), "value": (2, bytes)},
        ErrorInfo={"reason": (1, str), "domain": (2, str)},
        BadRequest={"violations": (1, ["Violation"])},
        Violation={"field": (1, str), "description": (2, str)},
        ReflectionRequest={"symbol": (4, str), "list": (7, str)},
        ReflectionResponse={"files": (4, "Files"), "services": (6, "Services")},
        Files={"file": (1, [bytes])},
        Services={"service": (1, ["Service"])},
        Service={"name": (1, str)},
        HealthRequest={"service": (1, str)},
        HealthResponse={"status": (1, int)},
        Export={"resources": (1, ["Resource"])},
        Resource={"scopes": (2, ["Scope"])},
        Scope={"metrics": (2, ["Metric"])},
        Metric={"name": (1, str), "unit": (3, str)},
    )
)


def foreign_message(name):
    return FOREIGN[f"foreign.{name}"]


class CallFailed(Exception):
    """A call that ended with an error: its code, the reason and the fields that it names."""

    def __init__(self, error):
        self.details = {"code": error.code().name}
        for name, value in error.trailing_metadata() or ():
            if name == "grpc-status-details-bin":
                for detail in foreign_message("Status").FromString(value).details:
                    self.add(detail.type_url.rsplit(".", 1)[-1], detail.value)
        super().__init__(f"{self.details} {error.details()}")

    def add(self, kind, value):
        if kind == "ErrorInfo":
            info = foreign_message("ErrorInfo").FromString(value)
            self.details |= {"reason": info.reason, "domain": info.domain}
        elif kind == "BadRequest":
            violations = foreign_message("BadRequest").FromString(value).violations
            self.details["fields"] = sorted(violation.field for violation in violations)


class Contract:
    """The released contract."""

    def __init__(self, file):
        self.files = descriptor_pb2.FileDescriptorSet.FromString(file.read_bytes()).file
        self.classes = message_classes(self.files)
        self.methods = {
            f"{file.package}.{service.name}/{method.name}": method
            for file in self.files
            for service in file.service
            for method in service.method
        }


def released_folders() -> list[pathlib.Path]:
    """The folders of all versions, oldest first."""
    folders = pathlib.Path(__file__).resolve().parents[1].glob("v[0-9]*")
    return sorted(folders, key=lambda folder: int(folder.name.removeprefix("v")))


def contract_for(folder: pathlib.Path) -> Contract:
    """The contract of a version, or else the oldest that is kept. A later contract has all that an earlier one had."""
    files = (candidate / "lists/contract.binpb" for candidate in (folder, *released_folders()))
    return Contract(next(file for file in files if file.exists()))


class Caller:
    """Calls the service as any of its clients."""

    def __init__(self, contract, address, folder):
        self.contract = contract
        self.keys = json.loads((folder / "files/client-keys.json").read_text())
        credentials = grpc.ssl_channel_credentials((folder / "files/ca.crt").read_bytes())
        size = ("grpc.max_receive_message_length", 1 << 28)
        # Older versions of gRPC would send the IP address as the server's name, of which the service warns.
        name = ("grpc.ssl_target_name_override", "localhost")
        self.channel = grpc.secure_channel(address, credentials, options=[size, name])

    def call(self, client, method, request):
        """Calls a method with protobuf's JSON; returns the answer in the same form. A stream is merged into one."""
        path = f"postrider.v1.{method}"
        descriptor = self.contract.methods[path]
        request_class, answer_class = (
            self.contract.classes[name.lstrip(".")] for name in (descriptor.input_type, descriptor.output_type)
        )
        kind = self.channel.unary_stream if descriptor.server_streaming else self.channel.unary_unary
        call = kind(f"/{path}", request_class.SerializeToString, answer_class.FromString)
        key = self.keys.get(client)
        metadata = [("authorization", f"Bearer {key}")] if key else []
        try:
            answer = call(json_format.ParseDict(request, request_class()), timeout=60, metadata=metadata)
            if descriptor.server_streaming:
                answer = answer_class.FromString(b"".join(part.SerializeToString() for part in answer))
        except grpc.RpcError as error:
            raise CallFailed(error) from None
        return json_format.MessageToDict(answer)

    def call_reflection(self, version, symbol):
        """The files that the server's reflection returns for a symbol."""
        path = f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo"
        request, response = foreign_message("ReflectionRequest"), foreign_message("ReflectionResponse")
        call = self.channel.stream_stream(path, request.SerializeToString, response.FromString)
        answer = next(call(iter([request(symbol=symbol)]), timeout=60))
        return [descriptor_pb2.FileDescriptorProto.FromString(file) for file in answer.files.file]

    def call_health(self, service):
        """The status of a service by the standard health check; 1 means that it serves."""
        request, response = foreign_message("HealthRequest"), foreign_message("HealthResponse")
        call = self.channel.unary_unary(
            "/grpc.health.v1.Health/Check", request.SerializeToString, response.FromString
        )
        return call(request(service=service), timeout=60).status
