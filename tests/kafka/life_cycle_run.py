#!/usr/bin/env python3
"""Takes one cluster with stock brokers through its life, under transactional traffic with acks=all.

It switches from KRaft, replaces a disk, upgrades the features, grows and shrinks the quorum, removes a broker, loses
and recovers all controllers, and hands back. Kafka's own tools are used wherever they apply.

With --old, it switches to that release instead, upgrades one controller at a time, and rolls back.
"""
import re
import shutil
from pathlib import Path

import clusters
import messages
from clusters import Cluster
from controllers import KafkaStart
from harness import run, say, wait_for
from installation import kafka_bin, sandbox
from traffic import Traffic

A, B, C, D, E = range(9001, 9006)


def tool(quorum: KafkaStart, name: str, *words: str | Path) -> str:
    return str(run(kafka_bin() / name, "--bootstrap-controller", quorum.addresses[A], *words))


def directory_id(quorum: KafkaStart, node: int) -> str:
    return str(re.findall(r"directory\.id=(.*)", (quorum.data_dir(node) / "meta.properties").read_text())[0])


def add_controller(quorum: KafkaStart, node: int) -> None:
    quorum.start(node)
    quorum.wait_until_ready()
    tool(quorum, "kafka-metadata-quorum", "--command-config", quorum.file(node), "add-controller")
    wait_for(lambda: quorum.get(node, "/voterz"), f"controller {node} to vote")


def remove_controller(quorum: KafkaStart, node: int) -> None:
    assert directory_id(quorum, node) in tool(quorum, "kafka-metadata-quorum", "describe", "--replication")
    tool(quorum, "kafka-metadata-quorum", "remove-controller", f"--controller-id={node}",
         f"--controller-directory-id={directory_id(quorum, node)}")
    quorum.discard(node)


def roll(quorum: KafkaStart, bin_dir: Path) -> None:
    quorum.bin_dir = bin_dir.resolve()
    for node in quorum.addresses:
        quorum.nodes[node].stop()
        quorum.start(node)
        wait_for(lambda: quorum.is_ready(node), f"controller {node}")
    quorum.ctl_text("status", "--until-tolerates", "1")


def switch(quorum: KafkaStart, _: Cluster) -> None:
    for node in quorum.addresses:
        quorum.kvorumd("kafka", "check", str(quorum.file(node)))
        quorum.nodes[node].stop()
        quorum.start(node)
    quorum.wait_until_ready()


def replace_disk(quorum: KafkaStart, _: Cluster) -> None:
    quorum.nodes[B].kill()
    shutil.rmtree(quorum.data_dir(B))
    quorum.start(B)
    wait_for(lambda: quorum.get(B, "/voterz"), "the new disk to vote")


def upgrade_features(quorum: KafkaStart, _: Cluster) -> None:
    for level, words in enumerate((["--feature", "metadata.version=27"], ["--release-version", clusters.RELEASE])):
        tool(quorum, "kafka-features", "upgrade", *words)
        assert re.search(rf"kraft.version.*FinalizedVersionLevel: {level}", tool(quorum, "kafka-features", "describe"))
    assert "min.insync.replicas=2" in tool(quorum, "kafka-configs", "--describe", "--broker-defaults")
    quorum.is_static = False
    roll(quorum, quorum.bin_dir)


def grow_and_shrink(quorum: KafkaStart, _: Cluster) -> None:
    for node in (D, E):
        add_controller(quorum, node)
    quorum.ctl_text("status", "--until-tolerates", "2")
    for node in (C, E):
        remove_controller(quorum, node)


def remove_broker(quorum: KafkaStart, cluster: Cluster) -> None:
    quorum.ctl("balance", "set", "--disk-limit", "90")  # the brokers report the host's disk
    run(quorum.bin_dir / "kvorumctl", "--endpoints", quorum.endpoints, "--timeout", "240s",
        "broker", "remove", "4", "--wait", "finished")
    cluster.brokers.pop(4).stop()


def lose_and_recover(quorum: KafkaStart, cluster: Cluster) -> None:
    quorum.wipe()
    quorum.format_and_start()
    quorum.ctl_text("kafka", "recover", "--yes",
                    *(cluster.copy_metadata(node, f"copy-{node}") for node in cluster.brokers))


def hand_back(quorum: KafkaStart, cluster: Cluster) -> None:
    quorum.ctl_text("kafka", "hand-back", "--yes")
    quorum.kill_all()
    for node in quorum.addresses:
        quorum.start_kraft(node)
    cluster.wait_for_all_voters()


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--old", type=Path, help="the programs of an earlier release")
    arguments = parser.parse_args()

    def upgrade(quorum: KafkaStart, _: Cluster) -> None:
        roll(quorum, Path(arguments.target))

    def roll_back(quorum: KafkaStart, _: Cluster) -> None:
        roll(quorum, arguments.old)

    def raise_level(quorum: KafkaStart, _: Cluster) -> None:
        quorum.ctl("feature", "upgrade", "metadata.version=12")
    steps = ((switch, upgrade, replace_disk, roll_back, upgrade, raise_level, hand_back) if arguments.old else
             (switch, replace_disk, upgrade_features, grow_and_shrink, hand_back, switch, remove_broker,
              lose_and_recover, hand_back))
    with sandbox("life-cycle-upgrade" if arguments.old else "life-cycle") as box:
        # On a busy machine, three KRaft controllers need longer to start than a session lasts.
        quorum = KafkaStart(box, 3, arguments.old or Path(arguments.target),
                            settings={"min.insync.replicas": 2, "broker.session.timeout.ms": 60_000})
        quorum.is_static = True
        cluster = Cluster(box, quorum)
        for node in quorum.addresses:
            quorum.format(node)
            quorum.start_kraft(node)
        cluster.wait_for_all_voters()
        cluster.add_brokers(*range(1, 4 if arguments.old else 5), settings=[("min.insync.replicas", 2)])
        traffic = Traffic(cluster, records_per_second=20)
        for number, step in enumerate(steps):
            say(step.__name__)
            step(quorum, cluster)
            cluster.sync()
            cluster.admin(messages.create_topics(messages.topic(f"step-{number}", 1, 3)))
            traffic.wait_for_progress()
            assert all(cluster.partitions(f"step-{earlier}") for earlier in range(number + 1))
        traffic.finish()
        for broker in cluster.running_brokers():
            broker.check_no_metadata_errors()


if __name__ == "__main__":
    main()
