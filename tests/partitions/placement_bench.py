#!/usr/bin/env python3
"""Measures where the controller places the partitions of exclusive topics. Run it with client/python in PYTHONPATH.

    load    Four nodes serve five topics of 60 partitions with levelling.by.load. Each topic has 10,000 requests per
            second in a Zipf distribution of its own. The nodes only report them, so the benchmark needs little CPU.
    rack    The cache of deploy_bench.py runs in two racks, and both nodes of one rack freeze. A shard's lease counts
            as ended when the router stops returning its frozen owner.
"""
import argparse
import collections
import contextlib
import random
import statistics
import time
from pathlib import Path

import kvorum
from cache_node import SHARDS
from deploy_bench import Deployment, Features
from harness import Quorum, wait_for

NODES, TOPICS, REQUESTS_PER_S = 4, 5, 10_000


def zipf_rates(seed: int, skew: float) -> list[float]:
    weights = [rank ** -skew for rank in range(1, SHARDS + 1)]
    random.Random(seed).shuffle(weights)
    return [REQUESTS_PER_S * weight / sum(weights) for weight in weights]


def add_loads(nodes: list[kvorum.Node], topic: str, rates: list[float], seconds: float) -> float:
    """Reports the requests of this period. Returns the load of the busiest node over its share."""
    totals = collections.Counter[int]()
    for number, node in enumerate(nodes):
        for partition, rate in enumerate(rates):
            if grant := node.grant_of(topic, partition):
                node.add_load(grant, rate * seconds)
                totals[number] += round(rate)
    return max(totals.values(), default=0) * len(nodes) / REQUESTS_PER_S


def measure_load(quorum: Quorum, minutes: float, skew: float) -> None:
    rates = {f"shards-{seed}": zipf_rates(seed, skew) for seed in range(TOPICS)}
    grants: list[kvorum.Grant] = []
    nodes = [quorum.enter_context(kvorum.Node(quorum.enter_context(kvorum.Client(quorum.endpoints)), topics=rates,
                                              address=quorum.free_address(), on_gained=grants.append))
             for _ in range(NODES)]
    wait_for(lambda: all(node.is_ready for node in nodes))
    for topic in rates:
        quorum.ctl("topic", "create", topic, "--exclusive", f"-p{SHARDS}", "--config=levelling.by.load=true")
    wait_for(lambda: len(grants) >= TOPICS * SHARDS)
    print("| Minute | Busiest node over its share, median | Worst | Moves per topic |\n|---|---|---|---|")
    start = last = time.monotonic()
    next_row = 0.0
    while True:
        time.sleep(0.5)
        now = time.monotonic()
        peaks = [add_loads(nodes, topic, each, now - last) for topic, each in rates.items()]
        last = now
        if now - start >= 60 * next_row:
            print(f"| {next_row:g} | {statistics.median(peaks):.2f} | {max(peaks):.2f} "
                  f"| {len(grants) / TOPICS - SHARDS:.1f} |", flush=True)
            if next_row == minutes:
                return
            next_row = min(next_row + 1, minutes)


def lose_rack(deployment: Deployment) -> tuple[float, float]:
    """Returns the seconds until all shards are served, from the end of the last lease and from the freeze."""
    traffic, lost = deployment.traffic, deployment.pods[::2]
    addresses = {deployment.addresses[pod] for pod in lost}
    routes = {shard: address for shard in range(SHARDS) if (address := traffic.route(shard)) in addresses}
    ports = list(traffic.owners)
    start = time.monotonic()
    for pod in lost:
        pod.freeze()
    wait_for(lambda: all(traffic.route(shard) != address for shard, address in routes.items()), interval=0.005)
    ended = time.monotonic()
    wait_for(lambda: all(traffic.owners[shard] != ports[shard] for shard in routes))
    return traffic.last_move - ended, traffic.last_move - start


def measure_rack(bin_dir: Path, runs: int) -> None:
    print("| Standbys | From the end of the leases, median | Worst | From the loss, median |\n|---|---|---|---|")
    for standby in (True, False):
        results = []
        for _ in range(runs):
            with contextlib.closing(Quorum(bin_dir)) as box:
                results.append(lose_rack(Deployment(box, "prepared", Features(standby=standby, rack_count=2))))
        gaps, totals = zip(*results)
        print(f"| {'yes' if standby else 'no'} | {1000 * statistics.median(gaps):,.0f} ms | {1000 * max(gaps):,.0f} ms "
              f"| {1000 * statistics.median(totals):,.0f} ms |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("mode", choices=("load", "rack"))
    parser.add_argument("--minutes", type=float, default=10, help="set the duration of the mode load")
    parser.add_argument("--skew", type=float, default=1, help="set the exponent of the Zipf distribution")
    parser.add_argument("--runs", type=int, default=3, help="set the repetitions of the mode rack")
    args = parser.parse_args()
    if args.mode == "rack":
        return measure_rack(args.bin_dir, args.runs)
    with Quorum(args.bin_dir, size=1) as quorum:
        measure_load(quorum, args.minutes, args.skew)


if __name__ == "__main__":
    main()
