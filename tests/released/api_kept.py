#!/usr/bin/env python3
"""Reports the released services, methods, messages, fields and enum values that a newer descriptor set lacks.

The changelog can excuse methods in an entry that starts with "Removed methods:".
Usage: api_kept.py RELEASED.pb NEW.pb
"""
import re
import sys
from pathlib import Path
from typing import Iterator

from google.protobuf.descriptor_pb2 import DescriptorProto, EnumDescriptorProto, FileDescriptorSet

Promise = tuple[str, object]  # a full name, and the properties that programs can rely on


def enum_promises(scope: str, enum: EnumDescriptorProto) -> Iterator[Promise]:
    for value in enum.value:
        yield f"{scope}.{enum.name}.{value.name}", value.number


def message_promises(scope: str, message: DescriptorProto) -> Iterator[Promise]:
    name = f"{scope}.{message.name}"
    yield name, "message"
    for field in message.field:
        group = field.oneof_index if field.HasField("oneof_index") and not field.proto3_optional else None
        yield f"{name}.{field.name}", (
            field.number, field.type, field.type_name, field.label, field.proto3_optional, group)
    for enum in message.enum_type:
        yield from enum_promises(name, enum)
    for nested in message.nested_type:
        yield from message_promises(name, nested)


def promises(path: str) -> dict[str, object]:
    found: dict[str, object] = {}
    for file in FileDescriptorSet.FromString(Path(path).read_bytes()).file:
        if not file.package.startswith("kvorum"):
            continue
        for message in file.message_type:
            found.update(message_promises(file.package, message))
        for enum in file.enum_type:
            found.update(enum_promises(file.package, enum))
        for service in file.service:
            for method in service.method:
                found[f"{file.package}.{service.name}/{method.name}"] = (
                    method.input_type, method.output_type, method.client_streaming, method.server_streaming)
    return found


def main(released_path: str, new_path: str) -> int:
    released, new = promises(released_path), promises(new_path)
    changelog = (Path(__file__).parents[2] / "CHANGELOG.md").read_text(encoding="utf-8")
    removed = re.findall(r"`(\w+/\w+)`", "".join(re.findall(r"^- Removed methods:.*?(?=\n\S)", changelog, re.M | re.S)))
    broken = [name for name, promise in released.items()
              if new.get(name) != promise and name.removeprefix("kvorum.v1.") not in removed]
    print(f"{len(released) - len(broken)} of {len(released)} names are as they were")
    for name in broken:
        print(f"changed or gone: {name}")
    return 1 if broken or not released else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
