"""Real controllers and other processes on loopback, for the tests of this folder."""
import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Callable, Sequence, TypeVar

TOP = Path(__file__).resolve().parents[2]
PATIENCE_S = 40
T = TypeVar("T")

for variable in [name for name in os.environ if name.startswith("KVORUM_")]:
    del os.environ[variable]  # these variables refer to the user's own cluster


def eventually(look: Callable[[], T | None], what: object = "") -> T:
    deadline = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < deadline, f"did not happen: {what}"
        time.sleep(0.03)
    return found


def run(*command: str | Path, **options: Any) -> str:
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False, **options)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return str(done.stdout)


class Process:
    """A child process whose stdout and stderr lines are recorded."""

    def __init__(self, *command: str | Path) -> None:
        self.popen = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True)
        self.lines: list[str] = []
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        for line in self.popen.stdout or ():
            self.lines.append(line)

    def __str__(self) -> str:
        return "".join(self.lines[-30:])

    def find(self, pattern: str) -> list[Any]:
        return re.findall(pattern, "".join(self.lines), re.MULTILINE)

    def expect(self, pattern: str, count: int = 1) -> Any:
        """Waits for the `count`th match."""
        eventually(lambda: len(self.find(pattern)) >= count or not self._reader.is_alive(), self)
        assert len(self.find(pattern)) >= count, f"ended without {pattern!r}:\n{self}"
        return self.find(pattern)[count - 1]

    def wait(self) -> int:
        eventually(lambda: not self._reader.is_alive(), self)
        return self.popen.wait()

    def kill(self) -> None:
        with self.popen:
            self.popen.kill()
            self.wait()


class Quorum(contextlib.ExitStack):
    """Runs controllers 1 to `size` inside a `with` block, with TLS and ACLs if `secure`."""

    def __init__(self, bin_dir: Path, size: int = 3, secure: bool = False, flags: Sequence[str] = ()) -> None:
        super().__init__()
        self._bin, self._secure, self._flags = bin_dir, secure, flags
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.certificates = self.folder / "certificates"
        self.addresses = {node: self._free_address() for node in range(1, size + 1)}
        self._peer_addresses = {node: self._free_address() for node in self.addresses}
        self.endpoints = ",".join(self.addresses.values())
        self.nodes: dict[int, Process] = {}
        self._life = 0
        self.certificate_flags: list[str] = []
        self.http_addresses: dict[int, str] = {}
        self.launcher: list[str] = []  # a command that runs each controller, such as prlimit

    def _free_address(self) -> str:
        """The socket stays bound and never listens, so that no other test is given the port of a dead node."""
        keeper = self.enter_context(socket.socket())
        keeper.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        keeper.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{keeper.getsockname()[1]}"

    def __enter__(self) -> "Quorum":
        try:
            if self._secure:
                run(self._bin / "kvorumctl", "tls", "dev-certificates", self.certificates, *self.certificate_flags)
            self._found("--cluster-id", "brokers")
        except BaseException:
            self.close()
            raise
        return self

    def _found(self, *flags: str | Path) -> None:
        self._life += 1
        for node in self.addresses:
            self.start(node)
        self.ctl("cluster", "init", *flags)

    def restore(self, backup: Path) -> None:
        """Wipes every data directory and restores the cluster from `backup` at the same addresses."""
        for process in self.nodes.values():
            process.kill()
        self._found("--from-backup", backup)

    def spawn(self, *command: str | Path) -> Process:
        process = Process(*command)
        self.callback(process.kill)
        return process

    def tls_flags(self, who: str) -> list[str]:
        return ["--tls-directory", str(self.certificates / who)] if self._secure else []

    def start(self, node: int) -> None:
        rights = ["--authorization", "on", "--super-users", "User:admin"] if self._secure else []
        self.nodes[node] = self.spawn(
            *self.launcher, self._bin / "kvorumd", "run", "--node-id", str(node),
            "--data-dir", self.folder / f"{self._life}-{node}", "--client-listener", self.addresses[node],
            "--controller-listener", self._peer_addresses[node],
            "--http-listener", self.http_addresses.get(node, "off"), *self.tls_flags(f"controller-{node}"), *rights,
            *self._flags)
        self.nodes[node].expect("kvorumd (ready|waiting)")

    def ctl(self, *words: str | Path, stdin: str = "") -> Any:
        return json.loads(run(self._bin / "kvorumctl", "--endpoints", self.endpoints, *self.tls_flags("admin"),
                              "--timeout", f"{PATIENCE_S}s", "-o", "json", *words, input=stdin))

    def leader(self) -> int:
        return int(self.ctl("broker", "list")["header"]["node_id"])
