"""Runs `kvorumd dev` on free ports of loopback. The programs are found in PATH."""

import contextlib
import subprocess
from typing import IO, Iterator

FREE_PORTS = ["--client-listener=127.0.0.1:0", "--controller-listener=127.0.0.1:0", "--http-listener=127.0.0.1:0"]


def run(*words: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(words, capture_output=True, text=True, timeout=300, check=False)


class Cluster:
    def __init__(self, output: IO[str]) -> None:
        self.output = output
        self.endpoints = self.next_line("kvorumd ready").split("clients=")[1]

    def next_line(self, beginning: str) -> str:
        return next(line.strip() for line in self.output if line.startswith(beginning))

    def ctl(self, *words: str) -> "subprocess.CompletedProcess[str]":
        return run("kvorumctl", "--endpoints", self.endpoints, *words)


@contextlib.contextmanager
def dev_cluster(*flags: str) -> Iterator[Cluster]:
    """Runs a development cluster, and checks that it shuts down gracefully at the end."""
    with subprocess.Popen(["kvorumd", "dev", *FREE_PORTS, *flags], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        try:
            yield Cluster(process.stdout)
            process.terminate()
            assert process.wait(60) == 0, f"kvorumd ended with {process.returncode}"
        finally:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(10)
            process.kill()
            print(process.stdout.read())
