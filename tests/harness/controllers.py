"""Runs `kvorumd` controllers on loopback, and `kvorumctl` against them."""
import json
import os
import re
import shutil
import subprocess
import urllib.request
from pathlib import Path
from typing import Any, Iterable, Sequence

from .processes import Process, run, try_run
from .sandbox import Sandbox
from .waiting import wait_for

# The client scenarios need this to be shorter than their 60 s sessions.
CALL_TIMEOUT_S = 40


class Controllers:
    """A set of controllers that a test starts and stops. They run in the sandbox's folder.

    `flags` go to every controller. Setting `bin_dir` selects other programs for later starts and commands.
    """

    def __init__(self, box: Sandbox, bin_dir: Path, ids: Iterable[int] = (1, 2, 3), flags: Sequence[str] = ()) -> None:
        self.box, self.bin_dir, self.flags = box, bin_dir.resolve(), flags
        self.listeners: dict[str, dict[int, str]] = {"client": {}, "controller": {}, "http": {}}
        self.addresses = self.listeners["client"]
        self.nodes: dict[int, Process] = {}
        self.launcher: list[str] = []  # a command that runs each controller, such as prlimit
        self.variables: dict[str, str] = {}  # additions to the environment of shell commands
        self.call_timeout_s = CALL_TIMEOUT_S  # of kvorumctl
        self._voters = ""
        for node in ids:
            self._reserve_addresses(node)

    def _reserve_addresses(self, node: int) -> None:
        for addresses in self.listeners.values():
            if node not in addresses:
                addresses[node] = self.box.free_address(f"controller-{node}")

    @property
    def endpoints(self) -> str:
        return ",".join(self.addresses.values())

    def data_dir(self, node: int) -> Path:
        return self.box.folder / f"data-{node}"

    def node_flags(self, node: int) -> Sequence[str]:
        """Returns the flags of one controller. A subclass can add its certificates."""
        return self.flags

    def admin_flags(self) -> Sequence[str]:
        """Returns the flags with which kvorumctl authenticates."""
        return ()

    def _identity(self, node: int) -> list[str]:
        # The path is relative, so that it is also valid for a program that runs in another root.
        return [f"--node-id={node}", f"--data-dir={os.path.relpath(self.data_dir(node), self.box.folder)}"]

    def kvorumd(self, *words: str) -> str:
        return run(self.bin_dir / "kvorumd", *words, cwd=self.box.folder).strip()

    def launch(self, node: int, *flags: str) -> Process:
        """Starts a controller without waiting for it. A new id gets new addresses."""
        self._reserve_addresses(node)
        listeners = [f"--{kind}-listener={addresses[node]}" for kind, addresses in self.listeners.items()]
        self.nodes[node] = self.box.spawn(
            *self.launcher, self.bin_dir / "kvorumd", "run", *self._identity(node), *listeners,
            *self.node_flags(node), *flags, name=f"controller-{node}", cwd=self.box.folder)
        return self.nodes[node]

    def start(self, node: int, *flags: str) -> None:
        """Starts a controller, and waits until it listens."""
        self.launch(node, *flags).expect("kvorumd (ready|waiting)")

    def init(self, *flags: str | Path) -> None:
        """Starts all controllers on empty directories, and runs `kvorumctl cluster init`."""
        for node in self.addresses:
            self.start(node)
        self.ctl("cluster", "init", *flags)

    def format(self, node: int) -> None:
        """Replaces a data directory with one that `kvorumd format` creates from the list of all voters."""
        self._voters = self._voters or ",".join(f"{voter}@{address}:{self.kvorumd('random-id')}"
                                                for voter, address in self.listeners["controller"].items())
        shutil.rmtree(self.data_dir(node), ignore_errors=True)
        self.kvorumd("format", *self._identity(node), "--cluster-id=test", f"--initial-voters={self._voters}")

    def format_and_start(self) -> None:
        for node in self.addresses:
            self.format(node)
            self.launch(node)
        self.wait_until_ready()

    def kill_all(self) -> None:
        for process in self.nodes.values():
            process.popen.kill()
        for process in self.nodes.values():
            process.kill()

    def wipe(self) -> None:
        """Kills all controllers and deletes their data."""
        self.kill_all()
        for node in self.nodes:
            shutil.rmtree(self.data_dir(node))

    def restore(self, backup: Path) -> None:
        self.wipe()
        self.init("--from-backup", backup)

    def discard(self, node: int) -> None:
        self.nodes.pop(node).kill()
        for addresses in self.listeners.values():
            del addresses[node]

    def _ctl_command(self) -> list[str | Path]:
        return [self.bin_dir / "kvorumctl", "--endpoints", self.endpoints, "--timeout", f"{self.call_timeout_s}s",
                *self.admin_flags()]

    def try_ctl(self, *words: str | Path) -> "subprocess.CompletedProcess[str]":
        return try_run(*self._ctl_command(), *words, input="")

    def ctl_text(self, *words: str | Path, stdin: str = "") -> str:
        return run(*self._ctl_command(), *words, input=stdin)

    def ctl(self, *words: str | Path, stdin: str = "") -> Any:
        """Runs a kvorumctl command that must succeed, and returns its parsed JSON output."""
        return json.loads(self.ctl_text("-o", "json", *words, stdin=stdin))

    def try_shell(self, command: str) -> "subprocess.CompletedProcess[str]":
        """Runs a shell command as an operator of this cluster, and returns both output streams in stdout."""
        environment = {**os.environ, "KVORUM_ENDPOINTS": self.endpoints, **self.variables}
        environment["PATH"] = f"{self.bin_dir}:{environment['PATH']}"
        return try_run("sh", "-c", f"exec 2>&1\n{command}", env=environment, cwd=self.box.folder, input="")

    def shell(self, command: str) -> str:
        result = self.try_shell(command)
        assert result.returncode == 0, f"{command} exited with code {result.returncode}: {result.stdout}"
        return result.stdout

    def leader(self) -> int:
        return int(self.ctl("broker", "list")["header"]["node_id"])

    def high_watermark(self) -> int:
        return int(self.ctl("quorum", "describe")["high_watermark"])

    def get(self, node: int, path: str) -> str | None:
        """Returns the body of an HTTP response, or None if the request fails."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://{self.listeners['http'][node]}{path}", timeout=CALL_TIMEOUT_S) as response:
                return str(response.read().decode())
        except OSError:
            return None

    def metrics_page(self, node: int) -> str:
        page = self.get(node, "/metrics")
        assert page, f"controller {node} serves no metrics"
        return page

    def metrics(self, node: int) -> dict[str, float]:
        """Returns the samples by their names, including labels."""
        samples = re.findall(r"^(\w.*) (\S+)$", self.metrics_page(node), re.MULTILINE)
        return {name: float(value) for name, value in samples}

    def is_ready(self, node: int) -> bool:
        return self.get(node, "/readyz") is not None

    def wait_until_ready(self) -> None:
        wait_for(lambda: all(map(self.is_ready, self.addresses)), "all controllers are ready")


class Quorum(Sandbox, Controllers):
    """Runs a new cluster of controllers 1 to `size` inside a `with` block, with TLS and ACLs if `secure`."""

    def __init__(self, bin_dir: Path, size: int = 3, secure: bool = False, flags: Sequence[str] = ()) -> None:
        Sandbox.__init__(self)
        Controllers.__init__(self, self, bin_dir, range(1, size + 1), flags)
        self._secure = secure
        self.certificates = self.folder / "certificates"
        self.certificate_flags: list[str] = []

    def __enter__(self) -> "Quorum":
        try:
            if self._secure:
                run(self.bin_dir / "kvorumctl", "tls", "dev-certificates", self.certificates, *self.certificate_flags)
            self.init("--cluster-id", "brokers")
        except BaseException:
            self.close()
            raise
        return self

    def tls_flags(self, principal: str) -> list[str]:
        return ["--tls-directory", str(self.certificates / principal)] if self._secure else []

    def node_flags(self, node: int) -> Sequence[str]:
        authorization = ["--authorization", "on", "--super-users", "User:admin"] if self._secure else []
        return [*self.tls_flags(f"controller-{node}"), *authorization, *self.flags]

    def admin_flags(self) -> Sequence[str]:
        return self.tls_flags("admin")
