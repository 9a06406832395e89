#!/usr/bin/env python3
"""Moves a KRaft cluster to Kvorum and back by restarts alone, under transactional traffic.

With --lose, the controllers then restart from old copies of their directories and from newly formatted ones, and no
broker may delete a topic or exit. Then they are recovered from a broker, and hand the cluster back.
"""
import shutil
import signal
import time
from pathlib import Path

import clusters
import messages
from clusters import Broker, Cluster
from controllers import KafkaStart, quorum_of_kraft_site
from harness import say, wait_for
from installation import NEWEST, sandbox
from placeholder_broker import WIDE_PARTITIONS, wide_topics
from security import MECHANISMS, Security
from traffic import COPY, SOURCE, Traffic


def leader_epochs(cluster: Cluster) -> list[tuple[int, int]]:
    """Every broker leads one of these partitions, so equal epochs show that none was fenced."""
    return [(partition["leaderId"], partition["leaderEpoch"]) for partition in cluster.partitions(SOURCE)]


def await_control_plane(cluster: Cluster, name: str) -> None:
    """Returns once a change has gone through a broker, and all brokers have applied it."""
    cluster.sync()
    cluster.admin(messages.create_topics(messages.topic(name, 1, 1)))
    cluster.sync()


def await_voter(quorum: KafkaStart, node: int) -> None:
    """A controller that has followed Kvorum while it still ran KRaft joins as an observer, and is then promoted."""
    directory = quorum.nodes[node].expect(rf"storage node={node} directory=(\S+)")
    wait_for(lambda: any(voter["directory_id"] == directory
                         for voter in quorum.ctl("quorum", "describe")["committed_voters"]), f"voter {node}")


def move_in(quorum: KafkaStart, cluster: Cluster, leader_last: bool, name: str) -> None:
    leader = cluster.leader()
    others = [node for node in quorum.kafka_addresses if node != leader]
    first, second, third = [*others, leader] if leader_last else [leader, *others]
    assert quorum.try_kafka("check", first).returncode == 0
    quorum.stop(first)
    quorum.launch(first).expect("KRaft can still start")
    await_control_plane(cluster, f"{name}-waiting")
    if not leader_last and cluster.leader() == third:
        second, third = third, second
    quorum.stop(second)
    start = time.monotonic()
    quorum.launch(second).expect("^kvorumd ready")
    end = int(quorum.ctl("broker", "list")["header"]["applied"]["offset"])
    say(f"Kvorum was active after {time.monotonic() - start:.1f} s")
    for broker in cluster.running_brokers():
        wait_for(lambda: broker.metric("last-applied-record-offset") >= end - 1, f"broker {broker.id} to follow")
    say(f"the control plane paused for {time.monotonic() - start:.1f} s; the last KRaft controller "
        f"{'led' if leader_last else 'followed'}; the import peaked at "
        f"{max(quorum.nodes[node].memory_mib('VmHWM') for node in (first, second))} MiB")
    quorum.stop(third)
    quorum.launch(third).expect("^kvorumd ready")
    await_voter(quorum, third)
    await_control_plane(cluster, f"{name}-in")


def move_out(quorum: KafkaStart, cluster: Cluster, name: str) -> None:
    quorum.ctl_text("kafka", "hand-back", "--yes", "--stopped-brokers=11,12,13")  # those of --partitions
    start = time.monotonic()
    quorum.stop()
    quorum.start_kraft()
    await_control_plane(cluster, f"{name}-out")
    say(f"KRaft serves {time.monotonic() - start:.1f} s after the hand-back")


def check_brokers_survive(quorum: KafkaStart, cluster: Cluster, refusal: str) -> None:
    """Starts Kvorum on directories that lack the newest topic, and waits until it has refused every broker."""
    before = cluster.driver.wire(cluster.brokers[1].address, *messages.metadata("newest"))["topics"]
    assert before[0]["partitions"], before
    quorum.start_all()
    for broker in cluster.running_brokers():
        wait_for(lambda: any(process.find(f"broker {broker.id} .*{refusal}") for process in quorum.nodes.values()),
                 f"the refusal of broker {broker.id}")
    first = cluster.quorum()["highWatermark"]
    quorum.ctl_text("snapshot", "create")
    wait_for(lambda: bool(cluster.quorum()["highWatermark"] >= first + 10), "ten idle records", interval=0.5)
    for broker in cluster.running_brokers():
        broker.check_no_metadata_errors()
        assert cluster.driver.wire(broker.address, *messages.metadata("newest"))["topics"] == before


def recover(quorum: KafkaStart, cluster: Cluster) -> None:
    """The controllers have founded an empty cluster."""
    wait_for(lambda: "kafka recover" in quorum.try_ctl("status").stdout, "the advice to recover")
    copies = [cluster.copy_metadata(node, f"broker-copy-{node}") for node in cluster.brokers]
    quorum.ctl_text("kafka", "recover", "--dry-run", *copies)
    for _ in range(2):  # repeating it changes nothing
        quorum.ctl_text("kafka", "recover", "--yes", *copies)
    await_control_plane(cluster, "recovered")
    move_out(quorum, cluster, "recovered")
    assert cluster.partitions("newest") and cluster.partitions("recovered")


def lose_directories(quorum: KafkaStart, cluster: Cluster) -> None:
    """The controllers run KRaft."""
    quorum.stop()
    for node in quorum.kafka_addresses:
        shutil.copytree(quorum.data_dir(node), quorum.box.folder / f"copy-{node}")
        quorum.start_kraft(node)
    await_control_plane(cluster, "newest")
    quorum.stop(how=signal.SIGKILL)
    for node in quorum.kafka_addresses:
        shutil.rmtree(quorum.data_dir(node))
        (quorum.box.folder / f"copy-{node}").rename(quorum.data_dir(node))
    check_brokers_survive(quorum, cluster, "beyond the import")
    quorum.stop(how=signal.SIGKILL)
    quorum.format_all()
    check_brokers_survive(quorum, cluster, "kafka recover")
    recover(quorum, cluster)


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--version", default=NEWEST, help="of the brokers and of KRaft")
    parser.add_argument("--static", action="store_true", help="use controller.quorum.voters")
    parser.add_argument("--security", choices=MECHANISMS)
    parser.add_argument("--moves", type=int, default=2, help="the first leaves KRaft's leader until last")
    parser.add_argument("--lose", action="store_true")
    parser.add_argument("--partitions", type=int, default=0, help="add this many; also raise KAFKA_HEAP_OPTS")
    arguments = parser.parse_args()
    with sandbox("drop-in-run") as box:
        # On a busy machine, three KRaft controllers need longer to start than a session lasts.
        quorum = quorum_of_kraft_site(box, Path(arguments.target), {"broker.session.timeout.ms": "60000"})
        quorum.kraft_version, quorum.is_static = arguments.version, arguments.static
        if arguments.security:
            box.security = Security(box.folder, arguments.security)
        cluster = Cluster(box, quorum)
        quorum.format_all()
        quorum.start_kraft()
        cluster.wait_for_all_voters()  # a 4.0 broker that starts before KRaft has a leader can fail to reach it
        if arguments.partitions:
            with wide_topics(cluster, arguments.partitions // WIDE_PARTITIONS):
                say(f"created {arguments.partitions} partitions")
        for node in (1, 2, 3):
            broker = cluster.brokers[node] = Broker(cluster, node, static_voters=False)
            broker.version = arguments.version
            broker.start()
        for broker in cluster.running_brokers():
            broker.wait_until_serving()
        traffic = Traffic(cluster, records_per_second=50)
        cluster.wait_until_in_sync(SOURCE, COPY)
        before = leader_epochs(cluster)
        for move in range(arguments.moves):
            move_in(quorum, cluster, move % 2 == 0, f"move-{move}")
            traffic.wait_for_progress()
            move_out(quorum, cluster, f"move-{move}")
            traffic.wait_for_progress()
        assert leader_epochs(cluster) == before, "a broker was fenced"
        for move in range(arguments.moves):
            assert all(cluster.partitions(f"move-{move}-{step}") for step in ("waiting", "in", "out"))
        traffic.finish()
        if arguments.lose:
            lose_directories(quorum, cluster)
        for broker in cluster.running_brokers():
            broker.check_no_metadata_errors()


if __name__ == "__main__":
    main()
