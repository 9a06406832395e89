#!/usr/bin/env python3
"""Measures how much 1,000 topic policies slow down the creation of topics.

Each set of policies has its own three controllers, and the clusters take turns with every request. One policy of each
set selects the new topics. The exit code does not depend on the results.
"""
import argparse
import contextlib
import os
import random
import statistics
import sys
import time
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS.parent / "client/python")]
import kvorum  # noqa: E402
from harness import Quorum  # noqa: E402
from kvorum import v1  # noqa: E402

POLICIES = 1000
# The pattern of each policy, by the name of the set. The second empty set shows the noise.
PATTERNS = {"none": "", "none again": "", "prefix": "team{}.*", "suffix": "*.app{}", "infix": "*.unit{}.*"}
FLAGS = ("--broker-session-timeout-ms=3600000",)  # the brokers are only registrations


def add_brokers(client: kvorum.Client) -> None:
    for broker in (1, 2, 3):
        epoch = client.register_broker(v1.RegisterBrokerRequest(
            broker_id=broker, incarnation_id=os.urandom(16),
            endpoints=[v1.Endpoint(name="PLAINTEXT", host="localhost", port=9092)])).broker_epoch
        heartbeat = v1.HeartbeatRequest(broker_id=broker, broker_epoch=epoch, applied_offset=epoch + 1)
        assert not client.heartbeat(heartbeat).is_fenced


def creation(number: int, topics: int, replicas: int = 3) -> v1.CreateTopicsRequest:
    owners = ((number * topics + index) % POLICIES for index in range(topics))
    return v1.CreateTopicsRequest(topics=[
        v1.NewTopic(name=f"team{owner}.unit{owner}.orders-{topics}-{number}.app{owner}", partition_count=6,
                    replication_factor=replicas, configs=[v1.TopicConfig(name="retention.ms", value="86400000")])
        for owner in owners])


def add_policies(client: kvorum.Client, pattern: str) -> None:
    for owner in range(POLICIES):
        client.set_policy(v1.SetPolicyRequest(policy=v1.TopicPolicyRecord(
            name=f"policy{owner}", topics=[pattern.format(owner)], min_replicas=3, max_partitions=200,
            max_total_partitions=1_000_000, protect=True,
            configs=[v1.TopicPolicyRecord.ConfigRule(name="retention.ms", max=30 * 86400000)])))
    assert client.create_topics(creation(0, 1, replicas=1)).results[0].status.reason == "POLICY_VIOLATION"


def measure(clients: dict[str, kvorum.Client], requests: int, topics: int) -> dict[str, float]:
    """Returns the median time of a request in milliseconds for each cluster."""
    times: dict[str, list[float]] = {name: [] for name in clients}
    order = list(clients)
    for number in range(requests):
        request = creation(number, topics)
        random.shuffle(order)
        for name in order:
            start = time.perf_counter()
            response = clients[name].create_topics(request)
            times[name].append(1000 * (time.perf_counter() - start))
            assert not any(result.status.code for result in response.results), response
    return {name: statistics.median(samples) for name, samples in times.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin_dir", type=Path, help="the directory of kvorumd and kvorumctl")
    bin_dir = parser.parse_args().bin_dir
    with contextlib.ExitStack() as stack:
        clients = {}
        for name, pattern in PATTERNS.items():
            quorum = stack.enter_context(Quorum(bin_dir, flags=FLAGS))
            clients[name] = stack.enter_context(kvorum.Client(quorum.endpoints, timeout=60))
            add_brokers(clients[name])
            if pattern:
                add_policies(clients[name], pattern)
        print("| Topics in a request | Policies | Median | Ratio |\n|---|---|---|---|")
        for topics, requests in ((1, 1000), (100, 100)):
            medians = measure(clients, requests, topics)
            for name, median in medians.items():
                print(f"| {topics} | {name} | {median:.3f} ms | {median / medians['none']:.2f} |", flush=True)


if __name__ == "__main__":
    main()
