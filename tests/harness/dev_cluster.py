"""Runs `kvorumd dev`, which has all its controllers in one process. The programs are found in PATH."""
import contextlib
import subprocess
from typing import Iterator

from .processes import Process, try_run
from .sandbox import Sandbox
from .waiting import wait_for

FREE_PORTS = ["--client-listener=127.0.0.1:0", "--controller-listener=127.0.0.1:0", "--http-listener=127.0.0.1:0"]


class DevCluster:
    def __init__(self, process: Process) -> None:
        self._process, self._lines_read = process, 0
        self.endpoints = str(process.expect(r"^kvorumd ready.*clients=(\S+)"))

    def next_line(self, beginning: str) -> str:
        """Returns the next line of output that starts with `beginning`, and skips the lines before it."""
        def look() -> str | None:
            for line in self._process.lines[self._lines_read:]:
                self._lines_read += 1
                if line.startswith(beginning):
                    return line.strip()
            return None
        return wait_for(look, beginning, interval=0.01)

    def ctl(self, *words: str) -> "subprocess.CompletedProcess[str]":
        return try_run("kvorumctl", "--endpoints", self.endpoints, *words)


@contextlib.contextmanager
def dev_cluster(*flags: str) -> Iterator[DevCluster]:
    """Runs a development cluster, and checks that it shuts down gracefully at the end."""
    with Sandbox() as box:
        process = box.spawn("kvorumd", "dev", *FREE_PORTS, *flags)
        try:
            yield DevCluster(process)
        finally:
            code = process.stop()
            print("".join(process.lines))
        assert code == 0, f"kvorumd exited with code {code}"
