"""Measures the rows with hundreds of brokers, which fetch, time out and retry as Kafka's do. See fleet/main.go."""
import contextlib
import json
import os
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Iterator

from controllers import CLUSTER_ID
from harness import run
from testbed import Testbed, milliseconds_since

ROWS = ("create", "memory", "change", "trickle", "fence", "bulk", "rack", "restart", "cold")
OWN_CLUSTER_ROWS = ("behind", "switch")  # each needs a new cluster
RELEASE = "4.1"
PARTITIONS_PER_TOPIC = 50


class UnfinishedError(Exception):
    """The brokers did not reach a state within the time limit."""


class Fleet:
    def __init__(self, bed: Testbed) -> None:
        self.bed, self.everyone, box = bed, list(range(bed.options.brokers)), bed.controllers.box
        self.peak_mib, self._ended_cpu = 0.0, 0.0
        run("go", "build", "-buildvcs=false", "-o", box.folder / "fleet", cwd=Path(__file__).with_name("fleet"))
        # Each broker listens on its own address and also connects from it, so the port is reserved on all of them.
        port = box.reserve_port("")
        self._driver: Any = subprocess.Popen(
            [box.folder / "fleet", f"-controllers={','.join(bed.addresses)}", f"-cluster={CLUSTER_ID}",
             f"-port={port}", f"-brokers={bed.options.brokers}", f"-fetch={bed.options.fetch_mib << 20}",
             f"-tls={box.security.authority.issue('admin') if box.security else ''}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        box.callback(self._driver.kill)
        self.step("start", brokers=self.everyone, gapMs=10)

    def do(self, command: str, **arguments: object) -> Any:
        print(json.dumps({"do": command, **arguments}), file=self._driver.stdin, flush=True)
        answer = json.loads(self._driver.stdout.readline())
        if not answer["ok"]:
            raise UnfinishedError(answer["state"])
        return answer

    def step(self, command: str, **arguments: object) -> None:
        """Also waits until exactly the running brokers are active and in sync, and have all changes."""
        self.do(command, **arguments)
        self.do("settle")

    def fill(self) -> None:
        self.step("create", prefix="t", count=self.bed.options.partitions // PARTITIONS_PER_TOPIC, each=40,
                  partitions=PARTITIONS_PER_TOPIC, gently=True)

    def _cpu_seconds(self, node: int) -> float:
        """Also updates the peak of the memory."""
        pid = self.bed.controllers.nodes[node].popen.pid
        peak_kib = Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]
        self.peak_mib = max(self.peak_mib, int(peak_kib) / 1024)
        return time.clock_gettime(~pid << 3 | 2)  # Linux's CPU clock of that process

    def _listener_kernel_ms(self) -> Counter[Path]:
        """Returns the system time of each thread that serves Kvorum's Kafka sockets."""
        times: Counter[Path] = Counter()
        for process in self.bed.controllers.nodes.values():
            for file in Path(f"/proc/{process.popen.pid}/task").glob("*/stat"):
                with contextlib.suppress(OSError):  # the thread has ended
                    if (fields := file.read_text().split())[1] == "(kv-kafka)":
                        times[file] = int(fields[14]) * 1000 // os.sysconf("SC_CLK_TCK")
        return times

    def end_controller(self, node: int, gracefully: bool) -> None:
        self._ended_cpu += self._cpu_seconds(node)
        process = self.bed.controllers.nodes[node]
        (process.stop if gracefully else process.kill)()

    @contextlib.contextmanager
    def measured(self, row: str) -> Iterator[None]:
        def cpu() -> float:
            return self._ended_cpu + sum(map(self._cpu_seconds, self.bed.controllers.nodes))
        time.sleep(1)  # for the work that the previous row has left
        self.do("stats")
        kernel_before, start, cpu_before = self._listener_kernel_ms(), time.monotonic(), cpu()
        try:
            yield
        except UnfinishedError as error:
            raise UnfinishedError(f"row {row}: {error}") from error
        self.bed.record(row, milliseconds_since(start))
        self.bed.record(f"{row}.cpu", (cpu() - cpu_before) * 1000)
        if kernel := self._listener_kernel_ms() - kernel_before:
            self.bed.record(f"{row}.kernel", kernel.total())
        counters = self.do("stats")["stats"]
        self.bed.record(f"{row}.sent", counters["bytes"] / 1000)
        faults = ("fenced", "timeouts", *(() if row in ("restart", "switch") else ("disconnects",)))
        for name, count in counters.items():
            if name.endswith(faults):
                self.bed.note(f"row {row} had {count} {name}.")


def change(fleet: Fleet) -> None:
    for _ in range(30):
        time.sleep(0.2)
        with fleet.bed.timed("change"):
            fleet.do("config", prefix="t")


def trickle(fleet: Fleet) -> None:
    topics = min(1000, fleet.bed.options.partitions // PARTITIONS_PER_TOPIC)
    with fleet.measured("trickle"):
        fleet.do("config", prefix="t", count=topics, clients=32, gapMs=10)


def fence(fleet: Fleet) -> None:
    with fleet.measured("fence"):
        fleet.step("stop", brokers=[0])
        fleet.step("start", brokers=[0])


def bulk(fleet: Fleet) -> None:
    with fleet.measured("bulk"):
        fleet.step("create", prefix="bulk", count=9, each=9, partitions=1100)
        fleet.do("delete", prefix="bulk", count=9, each=9)


def rack(fleet: Fleet) -> None:
    fleet.step("kill", brokers=fleet.everyone[::3])
    with fleet.measured("rack"):
        fleet.step("start", brokers=fleet.everyone[::3], unclean=True)


def cold(fleet: Fleet) -> None:
    fleet.step("kill", brokers=fleet.everyone)
    with fleet.measured("cold"):
        fleet.step("start", brokers=fleet.everyone, empty=True)


def restart(fleet: Fleet) -> None:
    nodes = list(fleet.bed.controllers.nodes)
    with fleet.measured("restart"), ThreadPoolExecutor(len(nodes)) as pool:
        for node in nodes:
            fleet.end_controller(node, gracefully=False)
        list(pool.map(fleet.bed.controllers.start, nodes))
        fleet.step("config", prefix="t")


def behind(fleet: Fleet) -> None:
    away = fleet.everyone[len(fleet.everyone) // 3:]
    fleet.step("stop", brokers=away)
    fleet.fill()
    with fleet.measured("behind"):
        fleet.step("start", brokers=away)


def switch(fleet: Fleet) -> None:
    fleet.fill()
    with fleet.measured("switch"):
        for node in list(fleet.bed.controllers.nodes):
            fleet.end_controller(node, gracefully=True)
            fleet.bed.replace_kraft(node)
            fleet.step("config", prefix="t")


def share_one_cluster(fleet: Fleet) -> None:
    bed = fleet.bed
    with fleet.measured("create") if "create" in bed.options.rows else contextlib.nullcontext():
        fleet.fill()
    if "memory" in bed.options.rows:
        bed.record("memory", bed.largest_resident_mib())
    try:
        for row in (change, trickle, fence, bulk, rack, restart, cold):
            for _ in bed.rounds(1) if row.__name__ in bed.options.rows else ():
                row(fleet)
    finally:
        if fleet.peak_mib:
            bed.record("memory.peak", fleet.peak_mib)


def measure(bed: Testbed, first_row: str) -> None:
    try:
        {"behind": behind, "switch": switch}.get(first_row, share_one_cluster)(Fleet(bed))
    except UnfinishedError as error:
        bed.note(f"the brokers did not settle within 2 minutes, so this cluster's later rows are missing: {error}.")
