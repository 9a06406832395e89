#!/usr/bin/env python3
"""Measures how long partitions have no owner, with three nodes, three controllers and the default timeouts.

A lost machine is a frozen node behind a cut relay, which hides it from early fencing. etcd takes part if installed.
"""
import argparse
import contextlib
import random
import shutil
import signal
import statistics
import time
from pathlib import Path

from etcd_node import start_etcd
from fleet import HERE, Fleet, Member
from harness import Quorum, wait_for

LEASE_S = SESSION_S = 9
SHARDS = 12


def print_row(name: str, samples_ns: list[int]) -> None:
    print(f"| {name} | {statistics.median(samples_ns) / 1e6:,.0f} ms | {max(samples_ns) / 1e6:,.0f} ms |", flush=True)


def open_count(member: Member, topic: str) -> int:
    output = "".join(member.process.lines)
    return output.count(f"gained {topic}") - output.count(f"lost {topic}")


def await_even(members: list[Member], topics: list[str], count: int) -> None:
    def is_even(topic: str) -> bool:
        shares = [open_count(member, topic) for member in members]
        return sum(shares) == count and min(shares) >= count // 3
    wait_for(lambda: all(map(is_even, topics)), members[0].process, interval=0.5)


def readmit(fleet: Fleet, follower: Member) -> bool:
    """Reports `follower` as caught up. Returns True once it is in every ISR."""
    epoch = int(follower.ask("epoch")[0])
    for leader in fleet.members:
        for partition, token in leader.owned("counters", SHARDS).items():
            leader.report("caught-up", partition, token, follower.replica_id, epoch)
    return not fleet.quorum.ctl("topic", "get", "counters")["topic"]["under_replicated_partition_count"]


def take_down(fleet: Fleet, victim: Member, event: str, topics: list[str], count: int) -> dict[str, int]:
    """Returns each topic's longest gap. In a rolling restart it starts at on_lost, and otherwise at the event."""
    await_even(fleet.members, topics, count)
    if event in ("killed node", "lost machine"):
        # Early fencing acts once per session timeout. The random part varies the time since the last renewal.
        time.sleep(SESSION_S + random.uniform(0, LEASE_S / 3))
    start = time.monotonic_ns()
    if event == "lost machine":
        victim.link.clear()
        victim.process.popen.send_signal(signal.SIGSTOP)
    elif event == "killed node":
        victim.kill()
    else:
        victim.stop()
    await_even([member for member in fleet.members if member is not victim], topics, count)
    end = time.monotonic_ns()
    victim.kill()
    victim.link.set()
    victim.start()
    if "counters" in topics:
        wait_for(lambda: readmit(fleet, victim), fleet, interval=0.5)
    await_even(fleet.members, topics, count)
    if event == "rolling restart":
        return {topic: max(new.gained - (old.lost or start) for old, new in fleet.hand_overs(topic)
                           if new.gained > start) for topic in topics}
    return {topic: max(new.gained - start for _, new in fleet.hand_overs(topic) if start < new.gained < end)
            for topic in topics}


def measure_events(fleet: Fleet, names: dict[str, str], runs: int) -> None:
    for event in ("rolling restart", "killed node", "lost machine"):
        gaps = [take_down(fleet, fleet.members[run % 3], event, list(names), SHARDS) for run in range(runs)]
        for topic, name in names.items():
            print_row(f"{name}, {event}", [gap[topic] for gap in gaps])


def start_nodes(quorum: Quorum, language: str, shards: int) -> Fleet:
    fleet = Fleet(quorum)
    for _ in range(3):
        fleet.add(language, LEASE_S)
    fleet.create_shards(shards)
    return fleet


def start_etcd_nodes(box: Quorum) -> Fleet:
    start_etcd(box)
    fleet = Fleet(box)
    fleet.members = [Member(box, node, [HERE / "etcd_node.py"], LEASE_S, address, relayed=True)
                     for node, address in box.addresses.items()]
    return fleet


def hand_over_all(quorum: Quorum, language: str, count: int, runs: int) -> list[int]:
    """Returns the times in which one node hands a whole topic to another."""
    fleet, times = Fleet(quorum), []
    old = fleet.add(language, LEASE_S, relayed=False, traits="ephemeral")
    fleet.create_shards(count, "--config=levelling.delay.ms=3600000")
    await_even([old], ["shards"], count)
    for _ in range(runs):
        new = fleet.add(language, LEASE_S, relayed=False, traits="ephemeral")
        start = time.monotonic_ns()
        old.stop()
        await_even([new], ["shards"], count)
        times.append(max(tenure.gained for tenure in new.tenures("shards")) - start)
        old = new
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--language", choices=("cpp", "python", "java"), default="python")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only-large", action="store_true", help="measure only the hand-over of large topics")
    args = parser.parse_args()
    print("| Case | Median | Worst |\n|---|---|---|")
    for count in (1_000, 10_000):
        with Quorum(args.bin_dir) as quorum:
            print_row(f"Exclusive, hand-over of {count:,} partitions",
                      hand_over_all(quorum, args.language, count, args.runs))
    if args.only_large:
        return
    with Quorum(args.bin_dir, flags=["--leader-balance-interval-ms=1000"]) as quorum:
        fleet = start_nodes(quorum, args.language, SHARDS)
        fleet.create_counters(SHARDS)
        measure_events(fleet, {"shards": "Exclusive", "counters": "Replicated"}, args.runs)
    if shutil.which("etcd"):
        with contextlib.closing(Quorum(args.bin_dir)) as box:  # only its ports and folders are used
            measure_events(start_etcd_nodes(box), {"shards": "etcd"}, args.runs)


if __name__ == "__main__":
    main()
