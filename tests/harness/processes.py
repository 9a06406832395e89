"""Runs commands and background processes."""
import os
import re
import signal
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from .waiting import wait_for

COMMAND_TIMEOUT_S = 600


def try_run(*command: str | Path, **options: Any) -> "subprocess.CompletedProcess[str]":
    """Runs a command that is allowed to fail."""
    return subprocess.run(command, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_S, check=False, **options)


def run(*command: str | Path, **options: Any) -> str:
    """Runs a command that must succeed, and returns its stdout."""
    done = try_run(*command, **options)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


class Process:
    """A child process whose stdout and stderr lines are recorded."""

    def __init__(self, *command: str | Path, **options: Any) -> None:
        self.popen = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True, errors="replace", **options)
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

    def expect(self, pattern: str, count: int = 1, timeout: float = 120) -> Any:
        """Waits for the `count`th match, and returns it."""
        wait_for(lambda: len(self.find(pattern)) >= count or not self._reader.is_alive(), self, timeout, 0.02)
        assert len(self.find(pattern)) >= count, f"ended without {pattern!r}:\n{self}"
        return self.find(pattern)[count - 1]

    def memory_mib(self, field: str = "VmRSS") -> int:
        """Returns a size from /proc/PID/status, by default the resident one."""
        return int(re.findall(rf"{field}:\s+(\d+) kB", Path(f"/proc/{self.popen.pid}/status").read_text())[0]) // 1024

    def is_running(self) -> bool:
        return self.popen.poll() is None

    def wait(self, timeout: float = 120) -> int:
        """Waits for the end of the process and of its output, and returns the exit code."""
        self._reader.join(timeout)
        assert not self._reader.is_alive(), f"still running after {timeout} s:\n{self}"
        return self.popen.wait()

    def freeze(self) -> None:
        """Sends SIGSTOP and waits until all threads have stopped, which can take a while on a busy machine."""
        self.popen.send_signal(signal.SIGSTOP)
        if self.popen.returncode is None:
            os.waitid(os.P_PID, self.popen.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def pause(self, seconds: float) -> None:
        """Freezes the process for this long, and then lets it continue."""
        self.freeze()
        time.sleep(seconds)
        self.popen.send_signal(signal.SIGCONT)

    def stop(self) -> int:
        """Shuts the process down gracefully, and returns the exit code."""
        self.popen.terminate()
        return self.wait()

    def kill(self) -> None:
        with self.popen:
            self.popen.kill()
            self.wait()
