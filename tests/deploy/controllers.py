"""Runs three controllers, formatted from a voter list, on free loopback ports."""

import contextlib
import os
import shutil
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

NODES = (1, 2, 3)
LISTENERS = ("client", "controller", "http")
TIMEOUT_S = 60


def wait_until(condition: Callable[[], bool], description: str) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(0.1)


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        ports = [one.getsockname()[1] for one in sockets]
    return [f"127.0.0.1:{port}" for port in ports]


class Controllers:
    def __init__(self, programs: Path, work: Path) -> None:
        self.work = work
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        addresses = iter(free_addresses(len(NODES) * len(LISTENERS)))
        self.address = {(node, listener): next(addresses) for node in NODES for listener in LISTENERS}
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("KVORUM_")}
        self.use(programs)
        self.environment["KVORUM_ENDPOINTS"] = ",".join(self.address[node, "client"] for node in NODES)
        self.voters = ",".join(f"{node}@{self.address[node, 'controller']}:{self.kvorumd('random-id')}"
                               for node in NODES)

    def use(self, programs: Path) -> None:
        """Selects the programs for later commands and starts."""
        self.environment["PATH"] = f"{programs.resolve()}:{os.environ['PATH']}"

    def run(self, command: str) -> "subprocess.CompletedProcess[str]":
        """Runs a shell command against the cluster, and returns both of its output streams in stdout."""
        return subprocess.run(command, shell=True, env=self.environment, cwd=self.work, text=True, check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def output(self, command: str) -> str:
        """Runs a shell command that must succeed, and returns its output."""
        result = self.run(command)
        assert result.returncode == 0, f"{command} exited with code {result.returncode}: {result.stdout}"
        return result.stdout

    def kvorumd(self, *arguments: str) -> str:
        return subprocess.check_output(["kvorumd", *arguments], env=self.environment, cwd=self.work, text=True).strip()

    def format(self, node: int) -> None:
        shutil.rmtree(self.work / f"data-{node}", ignore_errors=True)
        self.kvorumd("format", f"--data-dir=data-{node}", "--cluster-id=test", f"--node-id={node}",
                     f"--initial-voters={self.voters}")

    def start(self, node: int, *flags: str) -> None:
        listeners = [f"--{listener}-listener={self.address[node, listener]}" for listener in LISTENERS]
        with (self.work / f"log-{node}").open("ab") as log:
            self.processes[node] = subprocess.Popen(["kvorumd", "run", f"--data-dir=data-{node}", *listeners, *flags],
                                                    env=self.environment, cwd=self.work, stdout=log, stderr=log)

    def start_all(self) -> None:
        for node in NODES:
            self.format(node)
        for node in NODES:
            self.start(node)
        wait_until(lambda: all(map(self.is_ready, NODES)), "all controllers are ready")

    def stop(self, node: int) -> None:
        self.processes[node].terminate()
        self.processes[node].wait()

    def kill_all(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def is_running(self, node: int) -> bool:
        return self.processes[node].poll() is None

    def is_ready(self, node: int) -> bool:
        return self.get(node, "/readyz") is not None

    def get(self, node: int, path: str) -> str | None:
        """Returns the body of an HTTP response, or None if the request fails."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://{self.address[node, 'http']}{path}", timeout=5) as response:
                return str(response.read().decode())
        except OSError:
            return None
