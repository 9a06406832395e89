"""Helpers that run Kvorum's programs for the checks in this directory."""
import re
import subprocess
import tarfile
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

PROGRAMS = ("kvorumd", "kvorumctl", "demo_broker")


def flags_of(command: list[str], words: list[str], common: tuple[str, ...] = ()) -> Iterator[str]:
    """Yields every command and flag below `command` from its help texts, as in "kvorumctl topic --limit"."""
    text = subprocess.run([*command, "--help"], capture_output=True, text=True, check=True).stdout
    flags = [flag for spelled in re.findall(r"^ {2,10}(-[\w-]+(?:, *-[\w-]+)*)", text, re.MULTILINE)
             for flag in re.split(", *", spelled)]
    if "Every command accepts the options above" in text:  # HelpTest checks that this is true
        common = tuple(flag for flag in flags if flag != "--version")
    yield from (" ".join([*words, flag]) for flag in (*flags, *common))
    for section in re.findall(r"^.*[Cc]ommands:\n((?:.+\n)+)", text, re.MULTILINE):
        for name in re.findall(r"^  ([\w-]+)", section, re.MULTILINE):
            yield " ".join([*words, name])
            yield from flags_of([*command, name], [*words, name], common)


def all_flags(bin_dir: Path) -> set[str]:
    return {flag for program in PROGRAMS for flag in flags_of([str(bin_dir / program)], [program])}


@contextmanager
def released_data(released: Path) -> Iterator[Path]:
    """Provides a temporary copy of a release's data directory."""
    with tempfile.TemporaryDirectory() as directory:
        with tarfile.open(released / "data.tar.xz") as archive:
            archive.extractall(directory)
        data = Path(directory) / "data"
        data.chmod(0o700)
        yield data


class Controller:
    """Runs a single controller on `data_dir` and free loopback ports, inside a `with` block.

    If the directory is empty, the controller waits to be bootstrapped.
    """

    def __init__(self, bin_dir: Path, data_dir: Path) -> None:
        self._ctl = str(bin_dir / "kvorumctl")
        self._log = tempfile.TemporaryFile("w+")
        self._process = subprocess.Popen(
            [str(bin_dir / "kvorumd"), "run", "--data-dir", str(data_dir), "--client-listener", "127.0.0.1:0",
             "--controller-listener", "127.0.0.1:0", "--http-listener", "off",
             # The brokers in the data are not running, and fencing them would change the answers.
             "--broker-session-timeout-ms", "600000",
             *([] if data_dir.exists() else ["--node-id", "1"])],
            stdout=subprocess.PIPE, stderr=self._log, text=True)
        self.endpoint = self._await_ready()

    def _await_ready(self) -> str:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            if ready := re.search(r"kvorumd (?:ready|waiting).* clients=(\S+)", line):
                return ready.group(1)
        self._log.seek(0)
        raise RuntimeError(f"kvorumd did not start: {self._log.read()[-1000:]}")

    def __enter__(self) -> "Controller":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.terminate()
        self._process.communicate(timeout=30)

    def ask(self, question: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self._ctl, "--endpoints", self.endpoint, "-o", "json", *question.split()],
                              capture_output=True, text=True, check=False)
