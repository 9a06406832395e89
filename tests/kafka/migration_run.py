#!/usr/bin/env python3
"""Moves running clusters between KRaft and Kvorum with the commands of docs/kafka/other-machines.md.

dynamic  Kafka 4.4 with a dynamic quorum moves in and out under transactional load.
static   The same with Kafka 4.0 and a static quorum.
stale    A take-over from an outdated file deletes no topic.
"""
import contextlib
import time
from pathlib import Path
from typing import Iterator

import clusters
import messages
from clusters import Broker, Cluster
from controllers import CLUSTER_ID, kafka_uuid
from harness import say, wait_for
from installation import NEWEST, sandbox
from messages import BROKER, DELETE, SET, TOPIC, Json
from runbook import KraftOnMachines, Runbook
from security import Security
from traffic import COPY, SOURCE, Traffic

JBOD_BROKER = 3
THROTTLE = "follower.replication.throttled.replicas"
# The first ends on Kvorum, and the second after the move back.
MOVING = ("moving-in", "moving-out")
RECORDS = 5000


@contextlib.contextmanager
def kraft_cluster(name: str, bin_dir: Path, size: int, version: str) -> Iterator[tuple[Cluster, Runbook]]:
    """Starts `size` controllers and as many brokers, with mutual TLS and an authorizer."""
    with sandbox(f"migration-{name}") as box:
        box.security = Security(box.folder, "SSL")
        kraft = KraftOnMachines(box, size, version, is_static=name == "static")
        cluster = Cluster(box, kraft)
        kraft.bootstrap(version[:3], 2)
        for node in range(1, size + 1):
            broker = cluster.brokers[node] = Broker(cluster, node, static_voters=False)
            broker.version = version
            if node == JBOD_BROKER:
                second = box.folder / "second-disk"
                second.mkdir()
                (second / "meta.properties").write_text(
                    f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={node}\ndirectory.id={kafka_uuid(100)}\n")
                broker.log_dir = Path(f"{broker.log_dir},{second}")
            broker.start()
        for broker in cluster.brokers.values():
            broker.wait_until_serving()
        yield cluster, Runbook(kraft, bin_dir)
        for broker in cluster.brokers.values():
            broker.check_no_metadata_errors()


def inventory(cluster: Cluster, op: str, **arguments: Json) -> Json:
    return cluster.driver.execute(op, address=cluster.servers(), **arguments)


def populate(cluster: Cluster) -> None:
    """Adds one of everything, and starts two reassignments onto the JBOD broker that a throttle holds."""
    cluster.admin(messages.create_topics(*(
        messages.topic(name, on=[[1, 2]], configs=[(THROTTLE, f"0:{JBOD_BROKER}")]) for name in MOVING)))
    cluster.admin(messages.alter_configs((BROKER, "", [(SET, "min.insync.replicas", "2")])))
    cluster.admin(messages.alter_configs(
        (BROKER, str(JBOD_BROKER), [(SET, "follower.replication.throttled.rate", "1")])))
    cluster.admin(messages.alter_credentials(messages.credential("alice"),
                                             messages.credential("bob", messages.SHA_512)))
    cluster.admin(messages.alter_quotas(([("user", "alice"), ("client-id", None)], [("producer_byte_rate", 1e6)]),
                                        ([("ip", "192.0.2.1")], [("connection_creation_rate", 10)])))
    cluster.admin(("CreateAcls", {"creations": [
        {"resourceType": 2, "resourceName": name, "resourcePatternType": pattern, "principal": "User:alice",
         "host": "*", "operation": 3, "permissionType": permission}
        for name, pattern, permission in ((SOURCE, 3, 3), ("moving", 4, 2))]}))
    cluster.sync()
    for name in MOVING:
        inventory(cluster, "fill", topic=name, count=RECORDS)
    cluster.admin(messages.reassign(*((name, 0, [1, JBOD_BROKER]) for name in MOVING)))


def describe(cluster: Cluster) -> set[str]:
    """Every broker leads a partition of SOURCE, so equal leader epochs show that none was fenced."""
    cluster.sync()
    # A broker reports the version of its Raft client here, which is 0 only in a static KRaft quorum.
    facts = {line for line in inventory(cluster, "describe") if not line.startswith("feature kraft.version")}
    partitions = cluster.partitions(SOURCE)
    assert {partition["leaderId"] for partition in partitions} == set(cluster.brokers)
    return facts | {f"leader epoch {one['partitionIndex']}: {one['leaderEpoch']}" for one in partitions}


def move(cluster: Cluster, runbook: Runbook, traffic: Traffic, *steps: str) -> float:
    """Returns the seconds from the first step until all brokers follow the new quorum and can forward to it."""
    before = describe(cluster)
    for kind in ("acl", "user", "quota", "config", "reassignment"):
        assert any(fact.startswith(kind) for fact in before), f"the cluster has no {kind}"
    assert any("second-disk" in fact for fact in before)
    start = time.monotonic()
    runbook.run(*steps)
    cluster.sync()
    cluster.admin(messages.create_topics(messages.topic("probe", 1, 1), validate=True))
    pause = time.monotonic() - start
    say(f"the pause has ended after {pause:.1f} s")
    traffic.wait_for_progress()
    # A fencing would come only when the first session of 9 s has expired.
    first = cluster.quorum()["highWatermark"]
    wait_for(lambda: bool(cluster.quorum()["highWatermark"] >= first + 24), "24 idle records", interval=0.5)
    after = describe(cluster)
    assert after == before, f"only before: {sorted(before - after)}\nonly after: {sorted(after - before)}"
    return pause


def finish_reassignment(cluster: Cluster, topic: str) -> None:
    cluster.admin(messages.alter_configs((TOPIC, topic, [(DELETE, THROTTLE, None)])))
    wait_for(lambda: bool(cluster.partitions(topic)[0]["replicaNodes"] == [1, JBOD_BROKER]),
             f"the reassignment of {topic}", interval=0.3)
    assert inventory(cluster, "count", topic=topic) == RECORDS


def move_in_and_out(name: str, bin_dir: Path, version: str) -> None:
    with kraft_cluster(name, bin_dir, 3, version) as (cluster, runbook):
        populate(cluster)
        traffic = Traffic(cluster, records_per_second=100)
        cluster.wait_until_in_sync(SOURCE, COPY)
        print(runbook.run("1. Check"))
        pause_in = move(cluster, runbook, traffic, "2. Stop KRaft", "3. Import", "4. Take over")
        finish_reassignment(cluster, MOVING[0])
        runbook.run("1. Format KRaft")
        pause_out = move(cluster, runbook, traffic, "2. Stop Kvorum", "3. Export", "4. Start KRaft")
        finish_reassignment(cluster, MOVING[1])
        traffic.finish()
        say(f"Kafka {version}, {name} quorum: the control plane paused for {pause_in:.1f} s to move in, "
            f"and for {pause_out:.1f} s to move out")


def take_over_from_stale_file(bin_dir: Path) -> None:
    with kraft_cluster("stale", bin_dir, 1, NEWEST) as (cluster, runbook):
        runbook.run("1. Check", "2. Stop KRaft", "3. Import", "Return to KRaft before step 4")
        cluster.leader()
        cluster.admin(messages.create_topics(messages.topic("later", 1, 1)))
        cluster.sync()
        inventory(cluster, "fill", topic="later", count=100)
        runbook.run("2. Stop KRaft", "4. Take over")
        wait_for(lambda: "beyond the import" in runbook.shell("kvorumctl broker lag"), "the refusal", interval=0.3)
        status = runbook.shell("kvorumctl status || true")
        assert "Broker 1 is unable" in status, status
        assert inventory(cluster, "count", topic="later") == 100
        runbook.run("If the file was out of date", "3. Import", "4. Take over")
        cluster.sync()
        assert "later" in runbook.shell("kvorumctl topic list")
        assert inventory(cluster, "count", topic="later") == 100


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("scenario", choices=("dynamic", "static", "stale"))
    arguments = parser.parse_args()
    if arguments.scenario == "stale":
        take_over_from_stale_file(Path(arguments.target))
    else:
        version = "4.0.2" if arguments.scenario == "static" else NEWEST
        move_in_and_out(arguments.scenario, Path(arguments.target), version)


if __name__ == "__main__":
    main()
