#!/usr/bin/env python3
"""Measures what idle ephemeral nodes cost three controllers with the default settings.

One process runs all nodes with the Go library, each with its own connections and ten partitions. After the
measurement, that process is paused until all leases have ended. Finally the nodes stop.
"""
import argparse
import contextlib
import re
import signal
import threading
import time
from pathlib import Path
from typing import Iterator

from harness import TOP, Process, Quorum, run, wait_for


def cpu_seconds_of(process: Process) -> float:
    # This is the id of a process's CPU clock, as clock_getcpuclockid returns it on Linux.
    return time.clock_gettime(~process.popen.pid << 3 | 2)


def cpu_seconds(quorum: Quorum) -> float:
    return sum(map(cpu_seconds_of, quorum.nodes.values()))


@contextlib.contextmanager
def throttled(process: Process, cores: float) -> Iterator[None]:
    """Pauses the process whenever it has used more than this part of a core, as a container's CPU limit does."""
    is_over = threading.Event()

    def throttle() -> None:
        while not is_over.is_set():
            start, used = time.monotonic(), cpu_seconds_of(process)
            time.sleep(0.02)
            if (debt := (cpu_seconds_of(process) - used) / cores - (time.monotonic() - start)) > 0:
                process.popen.send_signal(signal.SIGSTOP)
                time.sleep(debt)
                process.popen.send_signal(signal.SIGCONT)

    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def client_bytes(quorum: Quorum) -> int:
    sockets = "".join(run("ss", "-tinH", f"sport = :{address.split(':')[1]}") for address in quorum.addresses.values())
    return sum(map(int, re.findall(r"bytes_(?:sent|received):(\d+)", sockets)))


def ephemeral_nodes(quorum: Quorum) -> list[int]:
    """Returns the number of replicas on each."""
    brokers = quorum.ctl("broker", "list", "--limit=10000")["brokers"]
    return [each["replica_count"] for each in brokers if each["ephemeral"]]


def await_open(quorum: Quorum, crowd: Process, count: int) -> None:
    """Waits until every node has its ten partitions open."""
    def is_open() -> bool:
        return bool(crowd.find(r"^open (\d+)")[-1:] == [str(10 * count)]) and ephemeral_nodes(quorum) == [10] * count
    wait_for(is_open, crowd, timeout=300, interval=0.5)


def measure(quorum: Quorum, count: int, seconds: float) -> None:
    program = quorum.folder / "crowd"
    run("go", "build", "-trimpath", "-o", program, TOP / "tests/go/crowd.go", cwd=TOP / "client/go")
    quorum.ctl("topic", "create", "crowd", "--exclusive", f"-p{10 * count}")
    crowd, start = quorum.spawn(program, quorum.endpoints, str(count)), time.monotonic()
    await_open(quorum, crowd, count)
    start_s = time.monotonic() - start
    time.sleep(3)  # lets the last reports of the start end
    offset, traffic, cpu = quorum.high_watermark(), client_bytes(quorum), cpu_seconds(quorum)
    time.sleep(seconds)
    cpu, traffic, records = cpu_seconds(quorum) - cpu, client_bytes(quorum) - traffic, quorum.high_watermark() - offset
    expiries = sum(len(node.find("the lease of node .* has expired")) for node in quorum.nodes.values())
    crowd.freeze()
    wait_for(lambda: not ephemeral_nodes(quorum), interval=1)
    crowd.popen.send_signal(signal.SIGCONT)
    start = time.monotonic()
    await_open(quorum, crowd, count)
    recovery_s = time.monotonic() - start
    crowd.popen.terminate()
    assert crowd.wait() == 0, crowd
    wait_for(lambda: not ephemeral_nodes(quorum), "all registrations end", interval=1)
    print(f"| {count:,} | {100 * cpu / seconds:.1f}% | {traffic / seconds / 1000:,.0f} kB/s | {records / seconds:.1f} "
          f"| {start_s:.1f} s | {expiries} | {recovery_s:.1f} s |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--nodes", nargs="+", type=int, default=[100, 1000])
    parser.add_argument("--seconds", type=float, default=18)
    parser.add_argument("--cores", type=float, help="limit the leader to this part of a core")
    args = parser.parse_args()
    print("| Nodes | CPU | Client traffic | Records per second, 2 without nodes | Open and even after the start "
          "| Expired leases | Open and even after a pause |")
    print("|---|---|---|---|---|---|---|")
    for count in args.nodes:
        with Quorum(args.bin_dir) as quorum, contextlib.ExitStack() as limits:
            if args.cores:
                limits.enter_context(throttled(quorum.nodes[quorum.leader()], args.cores))
            measure(quorum, count, args.seconds)


if __name__ == "__main__":
    main()
