"""Runs a development cluster for the tests of programs that use Kvorum."""
import contextlib
import os
import re
import subprocess
import tempfile
import threading
from typing import Iterable, Iterator

from .errors import Error

START_TIMEOUT_S, STOP_TIMEOUT_S = 60.0, 10.0


@contextlib.contextmanager
def dev_cluster(*flags: str) -> Iterator[str]:
    """Runs `kvorumd dev` from PATH with an empty data directory and free loopback ports, and yields its endpoints.

    It passes `flags` on, such as "--controllers=3", but not the KVORUM_ variables of the environment. Raises Error
    with kvorumd's log if the cluster does not start.
    """
    environment = {name: value for name, value in os.environ.items() if not name.startswith("KVORUM_")}
    with tempfile.TemporaryDirectory(prefix="kvorum-") as directory, tempfile.TemporaryFile() as log:
        command = ["kvorumd", "dev", f"--data-dir={directory}", "--http-listener=off",
                   "--client-listener=127.0.0.1:0", "--controller-listener=127.0.0.1:0", *flags]
        try:
            process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                       stderr=log, text=True)
        except OSError as error:
            raise Error(f"cannot run kvorumd: {error}; install Kvorum, or add the directory of its programs "
                        "to PATH") from error
        with _running(process):
            with _killed_after(START_TIMEOUT_S, process):
                endpoints = _read_endpoints(process.stdout or ())
            if endpoints:
                yield endpoints
                return
        log.seek(0)
        raise Error(f"kvorumd dev did not become ready (exit code {process.returncode}):\n"
                    + log.read().decode(errors="replace"))


def _read_endpoints(lines: Iterable[str]) -> str:
    """Returns an empty string if the output ends before kvorumd is ready."""
    for line in lines:
        if match := re.match(r"kvorumd ready .*clients=(\S+)", line):
            return match[1]
    return ""


@contextlib.contextmanager
def _running(process: subprocess.Popen[str]) -> Iterator[None]:
    try:
        yield
    finally:
        process.terminate()
        with _killed_after(STOP_TIMEOUT_S, process):
            process.communicate()


@contextlib.contextmanager
def _killed_after(seconds: float, process: subprocess.Popen[str]) -> Iterator[None]:
    timer = threading.Timer(seconds, process.kill)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
