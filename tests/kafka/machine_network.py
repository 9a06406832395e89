"""Runs each broker and controller in a network namespace, so that a test can cut it off. It needs root."""
import contextlib
from pathlib import Path
from typing import Any, Iterable, Iterator, Mapping

from harness import Process
from harness.machines import Machine, enter_bridged_network
from installation import KafkaSandbox, kafka_bin, sandbox


class Network(KafkaSandbox):
    """Gives a machine to each process that has an address. `guests` maps a process to the one that hosts it."""

    def __init__(self) -> None:
        super().__init__()
        self.guests: Mapping[str, str] = {}
        self._machines: dict[str, Machine] = {}

    def machine(self, name: str) -> Machine:
        name = self.guests.get(name, name)
        if name not in self._machines:
            self._machines[name] = Machine(self, len(self._machines) + 1)
        return self._machines[name]

    def free_address(self, owner: str = "") -> str:
        return f"{self.machine(owner).host}:{next(self.machine(owner).ports)}" if owner else super().free_address()

    def spawn(self, *command: str | Path, name: str = "", **options: Any) -> Process:
        if self.guests.get(name, name) not in self._machines:
            return super().spawn(*command, name=name, **options)
        process = super().spawn(*self.machine(name).enter, *command, name=name, **options)
        self.machine(name).processes.append(process)
        return process

    def start_kafka(self, name: str, version: str, properties: Path, environment: Iterable[str] = ()) -> Process:
        """The driver reads the brokers' metrics across the bridge."""
        options = f"-Djava.rmi.server.hostname={self.machine(name).host}"
        options += " -Dcom.sun.management.jmxremote -Dcom.sun.management.jmxremote.local.only=false"
        return super().start_kafka(name, version, properties, [f"KAFKA_OPTS={options}", *environment])


@contextlib.contextmanager
def network(name: str) -> Iterator[Network]:
    """Moves the calling thread into a new network namespace permanently. Skips the test without root."""
    kafka_bin()  # downloads need the real network
    enter_bridged_network()
    box = Network()
    with sandbox(name, box):
        yield box
