#!/usr/bin/env python3
"""Gives three combined nodes dedicated controllers without an outage, by the runbook, and then switches and returns."""
from pathlib import Path

import clusters
import messages
from clusters import Broker, Cluster
from controllers import CLUSTER_ID, KafkaStart, kafka_uuid
from harness import run, say, try_run, wait_for
from installation import kafka_bin, sandbox
from life_cycle_run import hand_back, switch
from traffic import COPY, SOURCE, Traffic

NODES = (1, 2, 3)


def start_combined_nodes(quorum: KafkaStart, cluster: Cluster) -> None:
    """The quorum is static, so that the runbook's first step is needed."""
    voters = ",".join(f"{node}@{quorum.addresses[9000 + node]}" for node in NODES)
    for node in NODES:
        broker = cluster.brokers[node] = Broker(cluster, node, static_voters=False)
        listeners = f"PLAINTEXT://{broker.address},CONTROLLER://{quorum.addresses[9000 + node]}"
        broker.settings = {"process.roles": "broker,controller", "listeners": listeners, **quorum.settings,
                           "advertised.listeners": listeners, "controller.quorum.voters": voters}
        file = quorum.box.write_properties("format", {
            **broker.settings, "node.id": node, "controller.listener.names": "CONTROLLER", "log.dirs": broker.log_dir})
        identity = (broker.log_dir / "meta.properties").rename(quorum.box.folder / "identity")
        run(kafka_bin() / "kafka-storage", "format", "--config", file, "--cluster-id", CLUSTER_ID)
        identity.rename(broker.log_dir / "meta.properties")
        broker.start()
    for broker in cluster.running_brokers():
        broker.wait_until_serving()


def has_caught_up_as_observer(cluster: Cluster, node: int, end: int) -> bool:
    return any(one["replicaId"] == node and one["logEndOffset"] >= end for one in cluster.quorum()["observers"])


def separate(quorum: KafkaStart, cluster: Cluster, node: int) -> None:
    broker, controller = cluster.brokers[node], 9000 + node
    tool = (kafka_bin() / "kafka-metadata-quorum", "--bootstrap-server", cluster.servers())
    run(*tool, "remove-controller", f"--controller-id={node}", f"--controller-directory-id={kafka_uuid(node)}")
    end = cluster.quorum()["highWatermark"]
    wait_for(lambda: has_caught_up_as_observer(cluster, node, end), f"node {node} to fetch its removal")
    broker.stop()
    broker.settings = {"min.insync.replicas": 2}
    run(kafka_bin() / "kafka-storage", "format", "--config", quorum.file(controller), "--cluster-id", CLUSTER_ID,
        "--no-initial-controllers")
    quorum.start_kraft(controller)
    broker.start()
    wait_for(lambda: has_caught_up_as_observer(cluster, controller, end), f"controller {controller} to catch up")
    broker.wait_until_serving()

    def add() -> bool:
        """A broker can forward the request to a former leader."""
        try_run(*tool, "--command-config", quorum.file(controller), "add-controller")
        return any(voter["replicaId"] == controller for voter in cluster.quorum()["currentVoters"])
    wait_for(add, f"controller {controller} to become a voter")
    cluster.wait_until_in_sync(SOURCE, COPY)


def main() -> None:
    with sandbox("separation") as box:
        quorum = KafkaStart(box, len(NODES), Path(clusters.argument_parser(__doc__).parse_args().target),
                            settings={"min.insync.replicas": 2, "broker.session.timeout.ms": 60_000})
        cluster = Cluster(box, quorum)
        start_combined_nodes(quorum, cluster)
        traffic = Traffic(cluster, records_per_second=20)
        # KRaft refuses this until every voter has reported its directory id.
        wait_for(lambda: try_run(kafka_bin() / "kafka-features", "--bootstrap-server", cluster.servers(), "upgrade",
                                 "--feature", "kraft.version=1").returncode == 0, "a dynamic quorum")
        leader = cluster.quorum()["leaderId"]
        for node in sorted(NODES, key=lambda node: bool(node == leader)):
            say(f"separating node {node}")
            separate(quorum, cluster, node)
            traffic.wait_for_progress()
        for step in (switch, hand_back):
            say(step.__name__)
            step(quorum, cluster)
            cluster.sync()
            cluster.admin(messages.create_topics(messages.topic(step.__name__, 1, 3)))
            traffic.wait_for_progress()
        traffic.finish(allows_failures=False)
        for broker in cluster.running_brokers():
            broker.check_no_metadata_errors()


if __name__ == "__main__":
    main()
