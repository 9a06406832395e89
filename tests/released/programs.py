"""Helpers that run Kvorum's programs for the checks in this directory."""
import re
import shutil
import subprocess
import tarfile
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator, Sequence

from harness import Controllers, Process, Sandbox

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
        for file in released.glob("*.properties"):
            shutil.copy(file, directory)
        yield data


class Controller(Sandbox, Controllers):
    """Runs a single controller on `data_dir` inside a `with` block.

    If the directory is empty, the controller waits to be bootstrapped. It has a Kafka listener, unless `more_listeners`
    names others.
    """

    def __init__(self, bin_dir: Path, data_dir: Path, *more_listeners: str, flags: Sequence[str] = ()) -> None:
        identity = data_dir / "meta.properties"
        self.node_id = int(re.findall(r"node\.id=(\d+)", identity.read_text())[0]) if identity.exists() else 1
        self._data_dir = data_dir
        Sandbox.__init__(self)
        # The brokers in the data are not running, and fencing them would change the answers.
        Controllers.__init__(self, self, bin_dir, [self.node_id], ["--broker-session-timeout-ms=600000", *flags])
        self.listeners.update({kind: {} for kind in more_listeners or ["kafka"]})

    def data_dir(self, node: int) -> Path:
        return self._data_dir

    def launch(self, node: int, *flags: str) -> Process:
        """Uses Kafka's properties if they are beside the directory."""
        file, address = self._data_dir.parent / "controller.properties", self.addresses[node]
        if not file.exists():
            return super().launch(node, *flags)
        self.nodes[node] = self.spawn(self.bin_dir / "kvorumd", "kafka", "start", file,
                                      f"--override=listeners=CONTROLLER://{address}",
                                      f"--override=controller.quorum.bootstrap.servers={address}", cwd=file.parent)
        return self.nodes[node]

    def __enter__(self) -> "Controller":
        self.start(self.node_id)
        self.callback(self.nodes[self.node_id].stop)
        return self

    def ask(self, question: str) -> subprocess.CompletedProcess[str]:
        return self.try_ctl("-o", "json", *question.split())
