"""Builds and starts programs that use the client libraries of an earlier release."""
import threading
from pathlib import Path

from fleet import Member
from harness import Process, Quorum, run

PROGRAMS = Path(__file__).resolve().parent / "old_clients"
Command = list[str | Path]


class SharedMember(Member):
    """A node that several threads may ask."""

    def start(self) -> None:
        self._asking = threading.Lock()
        super().start()

    def ask(self, *words: object) -> list[str]:
        with self._asking:
            return super().ask(*words)


class OldPython:
    """Has the commands of a checkout's kvorumctl and Python programs, which need no further build."""

    def __init__(self, quorum: Quorum, checkout: Path) -> None:
        self._quorum, self.bin_dir = quorum, checkout / "build/release/bin"
        python: Command = ["env", f"PYTHONPATH={checkout / 'client/python'}", "python3"]
        self.drivers: dict[str, Command] = {"python": [*python, checkout / "tests/partitions/node_driver.py"]}
        self.readers: dict[str, Command] = {"python": [*python, PROGRAMS / "reader.py"]}
        self.contender: Command = [*python, PROGRAMS / "contender.py"]

    def spawn(self, command: Command) -> Process:
        return self._quorum.spawn(*command, self._quorum.endpoints)

    def ctl_command(self, *words: str) -> Command:
        return [self.bin_dir / "kvorumctl", "--endpoints", self._quorum.endpoints, "--timeout=60s", *words]

    def get(self, key: str) -> str:
        return run(*self.ctl_command("entry", "get", "--raw", key))


class OldRelease(OldPython):
    """Has the commands of a checkout's own node drivers, and of the programs in old_clients/, by language."""

    def __init__(self, quorum: Quorum, checkout: Path) -> None:
        super().__init__(quorum, checkout)
        built, drivers = quorum.folder / "old-programs", checkout / "tests/partitions"
        classpath = (checkout / "build/java/classpath").read_text(encoding="utf-8").strip()
        run("javac", "-cp", classpath, "-d", built, drivers / "NodeDriver.java", PROGRAMS / "Reader.java")
        for source in (checkout / "tests/go/node_driver.go", PROGRAMS / "reader.go"):
            run("go", "build", "-race", "-buildvcs=false", "-trimpath", "-o", built / f"go_{source.stem}", source,
                cwd=checkout / "client/go")
        java: Command = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{classpath}:{built}"]
        self.drivers |= {"cpp": [self.bin_dir / "node_driver"], "java": [*java, "NodeDriver"],
                         "go": [built / "go_node_driver"]}
        self.readers |= {"java": [*java, "Reader"], "go": [built / "go_reader"]}
