"""Starts a library's driver, and speaks the protocol of README.md with it."""
import itertools
import os
import queue
import subprocess
import threading
from pathlib import Path

from harness import TOP, Sandbox, run

HERE = Path(__file__).resolve().parent
REPLY_TIMEOUT_S = 120


def driver_command(box: Sandbox, bin_dir: Path, library: str) -> list[str | Path]:
    if library == "python":
        return [HERE / "store_driver.py"]
    if library == "java":
        classpath = (bin_dir.parent / "tests/java/maven/classpath").read_text(encoding="utf-8").strip()
        run("javac", "-J-XX:TieredStopAtLevel=1", "-cp", classpath, "-d", box.folder, HERE / "StoreDriver.java")
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{classpath}:{box.folder}",
                "StoreDriver"]
    return [bin_dir / {"cpp": "store_driver", "go": "go_store_driver"}[library]]


def word(value: object) -> str:
    """Formats an argument. A tuple becomes a list with commas."""
    if isinstance(value, tuple):
        return ",".join(map(word, value))
    return "-" if value in (None, "") else str(int(value) if isinstance(value, bool) else value)


class Call:
    """One line that was sent."""

    def __init__(self, number: int, line: str) -> None:
        self.number, self.line = number, line
        self.replies: queue.SimpleQueue[list[str]] = queue.SimpleQueue()

    def reply(self) -> list[str]:
        """Returns the next reply's words after the id."""
        try:
            return self.replies.get(timeout=REPLY_TIMEOUT_S)
        except queue.Empty:
            raise AssertionError(f"no reply to: {self.line[:300]}") from None

    def result(self) -> list[str]:
        kind, *words = self.reply()
        assert kind == "ok", f"{self.line[:300]}\nfailed: {' '.join(words)}"
        return words

    def expect(self, *words: object) -> None:
        found, wanted = self.result(), list(map(word, words))
        assert found == wanted, f"{self.line[:300]}\nexpected {wanted}\nfound {found}"

    def expect_error(self, reason: str) -> None:
        found = self.reply()
        assert found[:2] == ["error", reason], f"{self.line[:300]}\nexpected {reason}, found {found}"


class Driver:
    """A running driver, whose log goes to this test's stderr. Thread-safe."""

    def __init__(self, box: Sandbox, command: list[str | Path]) -> None:
        self._process = box.enter_context(subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8",
            env={**os.environ, "PYTHONPATH": str(TOP / "client/python")}))
        self._lock = threading.Lock()
        self._numbers = itertools.count(1)
        self._calls: dict[str, Call] = {}
        reader = threading.Thread(target=self._read, daemon=True)
        reader.start()
        box.callback(reader.join)
        box.callback(self._process.kill)

    def send(self, *words: object) -> Call:
        with self._lock:
            number = next(self._numbers)
            call = self._calls[str(number)] = Call(number, " ".join(map(word, (number, *words))))
            print(call.line, file=self._process.stdin, flush=True)
        return call

    def _read(self) -> None:
        try:
            for line in self._process.stdout or ():
                number, *words = line.split()
                self._calls[number].replies.put(words)
        finally:
            for call in list(self._calls.values()):
                call.replies.put(["error", "the driver has exited, or has printed an unknown id"])
