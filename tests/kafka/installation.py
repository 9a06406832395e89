"""Provides Kafka's jars and clients, and a sandbox that can start Kafka's servers."""
import contextlib
import fcntl
import functools
import hashlib
import os
import shutil
import sys
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator

from harness import TOP, Process, Sandbox, run

HERE = Path(__file__).resolve().parent
BUILD = TOP / "build/kafka"
NEWEST = (TOP / "deploy/kafka/newest-version").read_text().strip()
CONFLUENT_KAFKA = "2.17.0"
# Brokers take these releases in turn. KRaft controllers and clients always use the newest one.
VERSIONS = os.environ.get("KAFKA_VERSIONS", NEWEST).split(",")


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


class KafkaSandbox(Sandbox):
    security: Any = None  # a security.Security, which applies to everything that starts in this sandbox

    def start_kafka(self, name: str, version: str, properties: Path, environment: Iterable[str] = ()) -> Process:
        return self.spawn("env", f"KAFKA_LOG_LEVEL={os.environ.get('KAFKA_LOG_LEVEL', 'WARN')}",
                          "KAFKA_OPTS=-Djava.rmi.server.hostname=127.0.0.1", *environment,
                          kafka_bin(version) / "kafka-server-start", properties, name=name)

    def write_properties(self, name: str, settings: dict[str, object], fragment: str = "") -> Path:
        path = self.folder / f"{name}.properties"
        path.write_text(fragment + "\n" + "".join(f"{key}={value}\n" for key, value in settings.items()))
        return path


@contextlib.contextmanager
def sandbox(name: str, given: KafkaSandbox | None = None) -> Iterator[KafkaSandbox]:
    """Saves all logs in build/kafka/logs/NAME, and prints their last lines if the test fails."""
    with given or KafkaSandbox() as box:
        try:
            yield box
        except Exception:
            for process_name, process in dict(box.processes).items():
                print(f"--- {process_name}\n{''.join(process.lines[-12:])}", file=sys.stderr)
            print(f"The complete logs are in {BUILD / 'logs' / name}.", file=sys.stderr)
            raise
        finally:
            box.save_logs(BUILD / "logs" / name)
