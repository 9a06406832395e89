"""Generates the package kvorum.v1 from the .proto files, when a wheel is built or on import from a clone."""
import importlib
import importlib.util
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
MODULE = """\
# Generated from {name}.proto. Do not edit.
from google.protobuf import descriptor_pool as _pool
from google.protobuf.internal import builder as _builder
{imports}

DESCRIPTOR = _pool.Default().AddSerializedFile({descriptor})
_builder.BuildMessageAndEnumDescriptors(DESCRIPTOR, globals())
_builder.BuildTopDescriptorsAndMessages(DESCRIPTOR, __name__, globals())
"""


def _find_protoc() -> list[str]:
    """Returns the command of the first protoc that can write type stubs: grpcio-tools', or the one in PATH."""
    candidates = [[sys.executable, "-m", "grpc_tools.protoc"]] if importlib.util.find_spec("grpc_tools") else []
    for command in candidates + ([["protoc"]] if shutil.which("protoc") else []):
        if b"--pyi_out" in subprocess.run([*command, "--help"], capture_output=True, check=False).stdout:
            return command
    raise ImportError("kvorum needs protoc 3.20 or later to compile its schema: pip install grpcio-tools")


def _make_portable(module: Path) -> None:
    """Keeps only the imports and the descriptor, because protoc's code requires a protobuf as new as protoc."""
    code = module.read_text(encoding="utf-8")
    imports = "\n".join(re.findall(r"^from \S+ import \w+_pb2 as \w+$", code, re.MULTILINE))
    descriptors = re.findall(r"AddSerializedFile\((b'.*')\)$", code, re.MULTILINE)
    if len(descriptors) != 1:
        raise ImportError(f"cannot find the descriptor in {module.name}: build with an older protoc")
    name = module.stem.removesuffix("_pb2")
    module.write_text(MODULE.format(name=name, imports=imports, descriptor=descriptors[0]), encoding="utf-8")


def generate(out: Path, protos: Path | None = None) -> None:
    """Writes `out`/kvorum/v1, with type stubs. Its __init__.py has every message and constant."""
    protos = protos or HERE.parents[2] / "protos"
    package = out / "kvorum/v1"
    package.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        sources = Path(shutil.copytree(protos / "kvorum/v1", Path(scratch, "kvorum/v1")))
        public = sorted(path.stem for path in sources.glob("*.proto"))
        # Under their own names these would clash with googleapis-common-protos in the same process.
        for path in (protos / "google/rpc").glob("*.proto"):
            renamed = path.read_bytes().replace(b"package google.rpc;", b"package kvorum.rpc;")
            (sources / f"rpc_{path.name}").write_bytes(renamed)
        subprocess.run([*_find_protoc(), f"--proto_path={scratch}", f"--python_out={out}", f"--pyi_out={out}",
                        *sorted(sources.glob("*.proto"))], check=True)
    for module in package.glob("*_pb2.py"):
        _make_portable(module)
    unchecked = "# mypy: ignore-errors\n"  # protoc's stubs give the right types, but do not pass --strict
    for stub in package.glob("*.pyi"):
        # Some messages have a field `self`, which protoc lets clash with the first argument.
        stub.write_bytes(unchecked.encode() + stub.read_bytes().replace(b"__init__(self,", b"__init__(_self,"))
    imports = ["from . import rpc_error_details_pb2, rpc_status_pb2\n"]
    imports += [f"from .{name}_pb2 import *\n" for name in public]
    (package / "__init__.py").write_text("".join([unchecked, *imports]), encoding="utf-8")


def _import_from_clone() -> None:
    search_path = importlib.import_module("kvorum").__path__
    with tempfile.TemporaryDirectory(prefix="kvorum-schema-") as out:
        generate(Path(out))
        search_path.append(str(Path(out, "kvorum")))
        try:
            importlib.import_module("kvorum.v1")
        finally:
            search_path.pop()


if __package__ == "kvorum" and not (HERE / "v1").exists():
    _import_from_clone()
