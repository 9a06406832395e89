"""Starts three controllers of either system with their default settings, and collects the samples."""
import argparse
import contextlib
import functools
import time
from pathlib import Path
from typing import Any, Iterator

from clusters import RELEASE, Cluster
from controllers import Kraft, kvorum_quorum
from driver import Driver
from harness import say, wait_for
from installation import KafkaSandbox
from report import SYSTEMS, Results

CONTROLLERS = 3
MIN_INSYNC_REPLICAS = 2
# An idle time before each sample, so that work left over from the setup is not measured.
SETTLE_S = 1
# The defaults of kafka-server-start.sh and kafka-run-class.sh.
KRAFT_JVM = ("KAFKA_HEAP_OPTS=-Xmx1G -Xms1G",
             "KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 "
             "-XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 "
             "-Djava.awt.headless=true")


class Testbed:
    """One running quorum, the JVM that generates its load, and the place for its samples."""

    def __init__(self, box: KafkaSandbox, system: str, options: argparse.Namespace, results: Results,
                 release: str = RELEASE, starts_on_kraft: bool = False) -> None:
        self.options, self._system, self._results = options, system, results
        self.controllers = (Kraft(box, CONTROLLERS, dict(options.kraft_property), KRAFT_JVM)
                            if system == "kraft" or starts_on_kraft
                            else kvorum_quorum(box, CONTROLLERS, options.bin_dir, options.kvorumd_flag))
        self.addresses = list(self.controllers.kafka_addresses.values())
        self.controllers.bootstrap(release, MIN_INSYNC_REPLICAS)

    @functools.cached_property
    def cluster(self) -> Cluster:
        return Cluster(self.controllers.box, self.controllers)

    @functools.cached_property
    def java(self) -> Driver:
        return Driver(self.controllers.box, "BenchDriver", Path(__file__).parent.glob("java/*.java"))

    def replace_kraft(self, node: int) -> None:
        """Starts the measured system on the files of a stopped KRaft controller."""
        box = self.controllers.box
        if self._system == "kraft":
            self.controllers.start(node)
        else:
            self.controllers.nodes[node] = box.spawn(self.options.bin_dir / "kvorumd", "kafka", "start",
                                                     box.folder / f"controller-{node}.properties")

    def with_clients(self) -> "Testbed":
        """Starts the JVMs of the clients, so that no sample includes their start."""
        assert self.java
        self.settle()
        return self

    def rounds(self, default: int) -> range:
        return range(self.options.rounds or default)

    def record(self, row: str, *samples: float) -> None:
        self._results["samples"].setdefault(self._system, {}).setdefault(row, []).extend(samples)
        say(f"{SYSTEMS[self._system]}: {row} " + (f"{samples[0]:,.1f}" if len(samples) == 1 else "measured"))

    @contextlib.contextmanager
    def timed(self, row: str) -> Iterator[None]:
        start = time.monotonic()
        yield
        self.record(row, milliseconds_since(start))

    def note(self, text: str) -> None:
        self._results["notes"].append(f"{SYSTEMS[self._system]}: {text}")

    @contextlib.contextmanager
    def noting_elections(self, work: str) -> Iterator[None]:
        """Adds a note if the active controller changes, because that distorts a row without a failover."""
        epoch = self.cluster.quorum()["leaderEpoch"]
        yield
        if self.cluster.quorum()["leaderEpoch"] != epoch:
            self.note(f"the controllers held an election during {work}.")

    def call_each_controller(self, addresses: list[str], request: tuple[str, Any]) -> Any:
        """Returns the answer of the first controller that is active."""
        return self.java.execute("call_each_controller", addresses=addresses, api=request[0], body=request[1])

    def settle(self) -> None:
        """Waits until all controllers and stock brokers have the whole log, and then for SETTLE_S."""
        end = self.cluster.quorum()["highWatermark"]
        wait_for(lambda: all(voter["logEndOffset"] >= end for voter in self.cluster.quorum()["currentVoters"]),
                 "all controllers to catch up", timeout=300)
        self.cluster.sync()
        time.sleep(SETTLE_S)

    def largest_resident_mib(self) -> float:
        return float(max(node.memory_mib() for node in self.controllers.nodes.values()))


def milliseconds_since(start: float) -> float:
    return (time.monotonic() - start) * 1000
