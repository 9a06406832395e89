"""The part of lint.py that compiles Go code, and checks it with gofmt, go vet and staticcheck."""
import os
import subprocess
from pathlib import Path
from typing import Iterator

ROOT = Path(__file__).resolve().parents[2]
CLIENT = ROOT / "client/go"
TOOL_FLAGS = "-buildvcs=false -trimpath"
# With the settings of tests/go/build.sh and tests/etcd/build.sh, Go reuses the packages that the tests have compiled.
CLIENT_SETTINGS = {"GOFLAGS": f"{TOOL_FLAGS} -race"}
OTHER_SETTINGS = {"CGO_ENABLED": "0"}


def problems(folder: Path, *command: str | Path, **variables: str) -> Iterator[str]:
    """Yields the command's output if it fails. Some versions of gofmt succeed although they print a difference."""
    done = subprocess.run(command, cwd=folder, env={**os.environ, "GOFLAGS": TOOL_FLAGS, **variables},
                          capture_output=True, text=True, check=False)
    if done.returncode or done.stdout:
        yield f"{Path(command[0]).name} in {folder}:\n{done.stdout}{done.stderr}"


def unit_of(file: Path) -> tuple[Path, str]:
    """Returns a module and a package pattern. A file outside any module is a program that can use the client."""
    module = next((folder for folder in file.parents if (folder / "go.mod").exists()), None)
    return (module, "./...") if module else (CLIENT, str(file))


def check(files: list[Path], scratch: Path) -> Iterator[str]:
    """Yields the problems in the files and in the rest of their modules."""
    yield from problems(ROOT, "gofmt", "-d", *files)
    yield from problems(scratch, "go", "install", "honnef.co/go/tools/cmd/staticcheck@v0.8.2", GOBIN=str(scratch))
    if not (scratch / "staticcheck").exists():
        return
    for module, code in sorted(set(map(unit_of, files))):
        if (module, code) == (CLIENT, "./..."):
            yield from problems(module, "./generate.sh", "--check")
        settings = CLIENT_SETTINGS if module == CLIENT else OTHER_SETTINGS
        for command in (["go", "build", "-o", os.devnull], ["go", "vet"], [str(scratch / "staticcheck")]):
            yield from problems(module, *command, code, **settings)
