"""Owns the resources of one test."""
import contextlib
import shutil
import socket
import tempfile
from pathlib import Path
from typing import Any

from .processes import Process


class Sandbox(contextlib.ExitStack):
    """Releases its ports and kills its processes when the `with` block ends. The default folder is temporary."""

    def __init__(self, folder: Path | None = None) -> None:
        super().__init__()
        self.folder = folder or Path(self.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-test-")))
        self.processes: list[tuple[str, Process]] = []

    def reserve_port(self, host: str = "127.0.0.1") -> int:
        """The socket stays bound without listening, so that no other test gets the port of a stopped node."""
        keeper = self.enter_context(socket.socket())
        keeper.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        keeper.bind((host, 0))
        return int(keeper.getsockname()[1])

    def free_address(self, owner: str = "") -> str:
        """`owner` names the process that will listen there. A subclass can give each process its own host."""
        return f"127.0.0.1:{self.reserve_port()}"

    def spawn(self, *command: str | Path, name: str = "", **options: Any) -> Process:
        """Starts a process. `name` labels its log, and `options` go to subprocess.Popen."""
        process = Process(*command, **options)
        self.callback(process.kill)
        self.processes.append((name or Path(command[0]).name, process))
        return process

    def save_logs(self, directory: Path) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        for name, process in self.processes:
            with open(directory / f"{name}.log", "a", encoding="utf-8") as log:
                log.writelines([f"--- process {process.popen.pid}\n", *process.lines])
        for file in self.folder.glob("*.log"):
            shutil.copy(file, directory)
