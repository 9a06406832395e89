#!/usr/bin/env python3
"""Checks that moves on stock brokers finish under writes and restarts, and prints how long they take."""
import json
import time

import clusters
import messages
from clusters import Cluster
from controllers import Kvorum
from harness import run, say, wait_for
from installation import kafka_bin
from messages import Json

WAIT = ("--wait", "finished", "--timeout", "600s")
RECORD_BYTES = 10_000


def ctl(cluster: Cluster, *words: str) -> str:
    kvorum = cluster.controllers
    assert isinstance(kvorum, Kvorum)
    return run(kvorum.bin_dir / "kvorumctl", "--endpoints", kvorum.endpoints, *words)


def status(cluster: Cluster) -> Json:
    return json.loads(ctl(cluster, "-o", "json", "balance", "status"))["status"]


def producer(cluster: Cluster, topic: str, megabytes: int, records_per_second: int = -1) -> list[str]:
    return [str(kafka_bin() / "kafka-producer-perf-test"), "--topic", topic, "--record-size", str(RECORD_BYTES),
            "--num-records", str(megabytes * 1_000_000 // RECORD_BYTES), "--throughput", str(records_per_second),
            "--producer-props", f"bootstrap.servers={cluster.servers()}",
            "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner"]


def create(cluster: Cluster, topic: str, on: list[list[int]], megabytes: int) -> None:
    cluster.admin(messages.create_topics(messages.topic(topic, on=on)))
    cluster.sync()
    run(*producer(cluster, topic, megabytes))
    wait_for(lambda: 1 <= int(status(cluster)["brokers"][0]["current"]["log_bytes"]) / (megabytes * 1e6) < 1.05,
             "a report from after this load, which would otherwise count as writes")


def add_replica(cluster: Cluster, topic: str, what: str) -> None:
    """Copies all partitions of the topic to broker 4."""
    begin = time.monotonic()
    ctl(cluster, "topic", "set-replicas", topic, "4", *WAIT)
    say(f"{what} took {time.monotonic() - begin:.1f} s")
    assert all(4 in partition["isrNodes"] for partition in cluster.partitions(topic))


def check_tiny_copies(cluster: Cluster) -> None:
    create(cluster, "tiny", [[1, 2, 3]] * 65, megabytes=2)
    add_replica(cluster, "tiny", "65 tiny copies")
    ctl(cluster, "partition", "reassign", "tiny:0=1,2,3", *WAIT)
    ctl(cluster, "partition", "reassign", "tiny:0=4,2,3", "--throttle", "1MB/s", *WAIT)
    assert cluster.partitions("tiny")[0]["replicaNodes"] == [4, 2, 3]
    cluster.admin(messages.delete_topics("tiny"))


def check_busy_partitions(cluster: Cluster) -> None:
    """The followers that are in sync use four fifths of the rate, and the new replicas need more than two."""
    create(cluster, "busy", [[1, 2, 3]] * 2, megabytes=60)
    ctl(cluster, "balance", "set", "--rate", "2MB/s")
    writer = cluster.box.spawn(*producer(cluster, "busy", 1000, records_per_second=800_000 // RECORD_BYTES))
    writer.expect("records sent")
    add_replica(cluster, "busy", "two partitions that are each written at a fifth of the throttle")
    assert writer.popen.poll() is None, writer
    say(f"measured writes: {[broker['current']['write_bytes_per_second'] for broker in status(cluster)['brokers']]}")
    writer.kill()
    cluster.admin(messages.delete_topics("busy"))


def check_rolling_restart(cluster: Cluster) -> None:
    create(cluster, "spread", [[1, 2, 3]] * 16, megabytes=80)
    ctl(cluster, "balance", "set", "--rate", "20kB/s")
    ctl(cluster, "balance", "run")
    wait_for(lambda: bool(status(cluster)["running"]), "the first moves")
    for node, broker in cluster.brokers.items():
        ctl(cluster, "broker", "can-stop", str(node), *WAIT)
        broker.stop()
        assert f"waits for broker {node}" in str(status(cluster)["problems"])
        broker.start()
        broker.wait_until_serving()
    assert status(cluster)["outcome"]["result"] == "RESULT_PENDING"
    ctl(cluster, "balance", "set", "--rate", "50MB/s")
    ctl(cluster, "balance", "status", *WAIT)
    say(ctl(cluster, "balance", "status"))
    assert status(cluster)["outcome"]["result"] == "RESULT_REACHED"
    partitions = cluster.partitions("spread")
    for node in cluster.brokers:
        assert sum(node in partition["isrNodes"] for partition in partitions) == 12, partitions
        assert sum(node == partition["leaderId"] for partition in partitions) == 4, partitions


def main() -> None:
    target = clusters.argument_parser(__doc__).parse_args().target
    with clusters.cluster("balance-run", target, controllers=1) as cluster:
        cluster.add_brokers(1, 2, 3, 4)
        ctl(cluster, "balance", "set", "--disk-limit", "90")
        for check in (check_tiny_copies, check_busy_partitions, check_rolling_restart):
            check(cluster)
            say(f"{check.__name__} passed")


if __name__ == "__main__":
    main()
