"""Makes the package kvorum.v1 of the .proto files: when a wheel is built, or at the import from a clone."""
import importlib
import shutil
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent


def generate(out: Path) -> None:
    """Writes `out`/kvorum/v1, with type stubs. Its __init__.py has every message and constant."""
    if not shutil.which("protoc"):
        raise ImportError("kvorum needs protoc 3.20 or later to compile its schema: apt install protobuf-compiler")
    protos = HERE.parents[2] / "protos"
    package = out / "kvorum/v1"
    package.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        sources = Path(shutil.copytree(protos / "kvorum/v1", Path(scratch, "kvorum/v1")))
        public = sorted(path.stem for path in sources.glob("*.proto"))
        # Under their own names these would clash with googleapis-common-protos in the same process.
        for path in (protos / "google/rpc").glob("*.proto"):
            renamed = path.read_bytes().replace(b"package google.rpc;", b"package kvorum.rpc;")
            (sources / f"rpc_{path.name}").write_bytes(renamed)
        subprocess.run(["protoc", f"--proto_path={scratch}", f"--python_out={out}", f"--pyi_out={out}",
                        *sorted(sources.glob("*.proto"))], check=True)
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
