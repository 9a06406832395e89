"""Starts and watches the processes of a test, and finds Kafka's jars."""
import contextlib
import fcntl
import functools
import hashlib
import os
import shutil
import socket
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "brokers"))
from quorum import TOP as TOP, Process as Process, run as run  # noqa: E402

BUILD = HERE.parents[1] / "build/kafka"
NEWEST = "4.4.0"
CONFLUENT_KAFKA = "2.12.2"
# Brokers take these releases in turn. KRaft controllers and clients always use the newest one.
VERSIONS = os.environ.get("KAFKA_VERSIONS", NEWEST).split(",")


def wait_for(what: str, look: Callable[[], Any], timeout: float = 120, interval: float = 0.1) -> Any:
    """Returns the first true result of `look`."""
    deadline = time.monotonic() + timeout
    while not (found := look()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(interval)
    return found


def say(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, flush=True)


@functools.cache
def kafka_bin(version: str = NEWEST) -> Path:
    return Path(run(TOP / "deploy/kafka/fetch.sh", version).strip())


def digest(files: Iterable[Path]) -> str:
    return hashlib.sha256(b"".join(file.read_bytes() for file in sorted(files))).hexdigest()[:16]


def built_once(name: str, build: Callable[[Path], object]) -> Path:
    """Returns the directory build/kafka/NAME, and calls `build` to fill it unless an earlier run did."""
    directory = BUILD / name
    directory.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{directory}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "complete").exists():
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            build(directory)
            (directory / "complete").touch()
    return directory


def confluent_kafka() -> Path:
    """Returns the directory that holds the Python client."""
    return built_once(f"confluent-kafka-{CONFLUENT_KAFKA}", lambda directory: run(
        sys.executable, "-m", "pip", "install", "--quiet", "--target", directory,
        f"confluent-kafka=={CONFLUENT_KAFKA}"))


class Sandbox:
    """Owns the directory, ports and processes of one test."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-kafka-")))
        self.processes: list[tuple[str, Any]] = []
        self.security: Any = None  # a security.Security, which applies to everything that starts in this sandbox

    def free_address(self) -> str:
        """The socket stays bound without listening, so that no other test gets the port of a stopped node."""
        keeper = self.stack.enter_context(socket.socket())
        keeper.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        keeper.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{keeper.getsockname()[1]}"

    def spawn(self, name: str, *command: str | Path) -> Any:
        process = Process(*command)
        self.stack.callback(process.kill)
        self.processes.append((name, process))
        return process

    def start_kafka(self, name: str, version: str, properties: Path, environment: Iterable[str] = ()) -> Any:
        return self.spawn(name, "env", f"KAFKA_LOG_LEVEL={os.environ.get('KAFKA_LOG_LEVEL', 'WARN')}",
                          "KAFKA_OPTS=-Djava.rmi.server.hostname=127.0.0.1", *environment,
                          kafka_bin(version) / "kafka-server-start", properties)

    def write_properties(self, name: str, settings: dict[str, object], fragment: str = "") -> Path:
        path = self.folder / f"{name}.properties"
        path.write_text(fragment + "\n" + "".join(f"{key}={value}\n" for key, value in settings.items()))
        return path

    def save_logs(self, directory: Path) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        for name, process in self.processes:
            with open(directory / f"{name}.log", "a", encoding="utf-8") as log:
                log.writelines([f"--- process {process.popen.pid}\n", *process.lines])
        for file in self.folder.glob("*.log"):
            shutil.copy(file, directory)


@contextlib.contextmanager
def sandbox(name: str) -> Iterator[Sandbox]:
    """Saves all logs in build/kafka/logs/NAME, and prints their last lines if the test fails."""
    with contextlib.ExitStack() as stack:
        box = Sandbox(stack)
        try:
            yield box
        except Exception:
            for process_name, process in dict(box.processes).items():
                print(f"--- {process_name}\n{''.join(process.lines[-12:])}", file=sys.stderr)
            print(f"The complete logs are in {BUILD / 'logs' / name}.", file=sys.stderr)
            raise
        finally:
            box.save_logs(BUILD / "logs" / name)
