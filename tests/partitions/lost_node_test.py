#!/usr/bin/env python3
"""Runs ReplicatedNodes on separate machines, and checks which failures cause an early fencing. It needs root."""
import argparse
import itertools
import os
import random
import statistics
import time
from pathlib import Path

from harness import TOP, Controllers, Sandbox, say, wait_for
from harness.machines import Machine, enter_bridged_network

NODES = (1, 2, 3)
LONGER_THAN_SILENCE_S = 3


class Service(Sandbox):
    """One controller and three nodes. No session expires, so every fence is an early one."""

    def __init__(self, bin_dir: Path) -> None:
        super().__init__()
        self.controller_machine = Machine(self, 10)
        self.machines = {node: Machine(self, node) for node in NODES}
        self.quorum = Controllers(self, bin_dir, [1], ["--broker-session-timeout-ms=600000"])
        self.quorum.launcher = self.controller_machine.enter
        self._topics = (f"topic-{number}" for number in itertools.count())

    def __str__(self) -> str:
        return "".join(f"\n{name}:\n{process}" for name, process in self.processes)

    def free_address(self, owner: str = "") -> str:
        return f"{self.controller_machine.host}:{next(self.controller_machine.ports)}"

    def start(self) -> None:
        self.quorum.init()
        for node, machine in self.machines.items():
            machine.processes.append(self.spawn(
                *machine.enter, TOP / "tests/partitions/idle_replica.py", str(node), machine.host,
                self.quorum.endpoints, name=f"node-{node}", env={**os.environ, "PYTHONPATH": TOP / "client/python"}))

    def active_nodes(self) -> set[int]:
        return {each["broker_id"] for each in self.quorum.ctl("broker", "list")["brokers"] if not each["fenced"]}

    def create_topic(self) -> str:
        """Waits until all nodes are in contact, and returns a new topic that node 1 leads."""
        wait_for(lambda: self.active_nodes() == set(NODES), self)
        topic = next(self._topics)
        self.quorum.ctl("topic", "create", topic, "--assignment=0:1,2,3", "--wait=applied")
        return topic

    def await_successor(self, topic: str) -> None:
        wait_for(lambda: self.machines[2].processes[0].find(f"gained {topic}$"), self, timeout=60, interval=0.01)


def replace_lost_machine(service: Service) -> float:
    """Returns the seconds from the loss of the leader's machine until its successor's on_gained."""
    topic = service.create_topic()
    time.sleep(random.uniform(0, 2))  # varies the time since the last heartbeat
    start = time.monotonic()
    service.machines[1].connect(False)
    service.await_successor(topic)
    elapsed = time.monotonic() - start
    assert service.active_nodes() == {2, 3}, service
    service.machines[1].connect(True)
    return elapsed


def isolate(machine: Machine, seconds: float) -> None:
    machine.connect(False)
    time.sleep(seconds)
    machine.connect(True)


def check_no_mistaken_fence(service: Service) -> None:
    controller = service.quorum.nodes[1]
    service.create_topic()
    fences = controller.find("fencing broker")
    for name, fault in (("a paused node", service.machines[1].processes[0].pause),
                        ("a paused controller", controller.pause),
                        ("an isolated controller", lambda seconds: isolate(service.controller_machine, seconds))):
        fault(LONGER_THAN_SILENCE_S)
        service.create_topic()
        assert controller.find("fencing broker") == fences, f"{name} caused a fence: {service}"
        say(f"{name} caused no fence")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--measure", type=int, metavar="ROUNDS", help="only time the replacement of a lost machine")
    arguments = parser.parse_args()
    enter_bridged_network()
    with Service(arguments.bin_dir) as service:
        service.start()
        if arguments.measure:
            times = [replace_lost_machine(service) for _ in range(arguments.measure)]
            say(f"replaced after {min(times):.2f} to {max(times):.2f} s, median {statistics.median(times):.2f} s")
        else:
            say(f"a lost machine was replaced after {replace_lost_machine(service):.2f} s")
            check_no_mistaken_fence(service)


if __name__ == "__main__":
    main()
