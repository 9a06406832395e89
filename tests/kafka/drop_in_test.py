#!/usr/bin/env python3
"""Starts Kvorum on KRaft's own files: a new cluster, a move and its way back, and the guards.

The brokers are only registrations. drop_in_run.py moves clusters with real brokers.
"""
import shutil
import signal
import socket
from pathlib import Path

import clusters
import messages
from clusters import Cluster
from controllers import KafkaStart, quorum_of_kraft_site
from harness import run, say, wait_for
from installation import sandbox
from placeholder_broker import PlaceholderBroker

A, B, C = 9001, 9002, 9003


def topics(quorum: KafkaStart) -> set[str]:
    return {topic["name"] for topic in quorum.ctl("topic", "list")["topics"]}


def create(cluster: Cluster, broker: PlaceholderBroker, name: str) -> None:
    with broker.unfenced():
        cluster.ask_controller(messages.create_topics(messages.topic(name, on=[[1]])))


def checksums(directory: Path) -> str:
    return run("sh", "-c", "find . -type f ! -name .lock | sort | xargs sha256sum", cwd=directory)


def refusal(quorum: KafkaStart, verb: str, node: int, *flags: str) -> str:
    """Runs a command that must fail without changing the directory."""
    before = checksums(quorum.data_dir(node))
    done = quorum.try_kafka(verb, node, *flags)
    assert done.returncode != 0 and checksums(quorum.data_dir(node)) == before, done
    return done.stdout + done.stderr


def check_answers(cluster: Cluster) -> None:
    """A new cluster answers as one that KRaft has founded."""
    assert [one["partition"]["leader_epoch"] for one in
            cluster.controllers.ctl("partition", "list", "--topic", "founded")["partitions"]] == [0]
    own, name = (messages.BROKER, str(cluster.leader())), "log.cleaner.delete.retention.ms"
    cluster.ask_controller(messages.alter_configs((*own, [(messages.SET, name, "34")])))
    described = cluster.ask_controller(messages.describe_configs(own, keys=[name]))["results"][0]["configs"]
    assert [config["value"] for config in described] == ["34"], described
    topic = messages.topic("planned", on=[[1]], configs=[("internal.segment.bytes", "1000")])
    created = cluster.ask_controller(messages.create_topics(topic, validate=True))["topics"][0]["configs"]
    assert {("delete.retention.ms", "34"), ("internal.segment.bytes", "1000"),
            ("unclean.leader.election.enable", "true")} <= {(one["name"], one["value"]) for one in created}, created
    again = cluster.driver.wire(cluster.controllers.kafka_addresses[cluster.leader()],
                                *messages.create_topics(messages.topic("founded", on=[[1]])))
    assert "Topic 'founded' already exists." in again["topics"][0]["errorMessage"], again


def check_bad_input(quorum: KafkaStart) -> None:
    assert "node.id" in refusal(quorum, "start", A, "--override", f"log.dirs={quorum.data_dir(B)}")
    text = refusal(quorum, "start", A, "--override", "process.roles=broker,controller")
    assert "process.roles" in text and str(quorum.file(A)) in text, text
    assert "kafka-storage" in refusal(quorum, "start", A, "--override", f"log.dirs={quorum.box.folder}/missing")
    # Scripts rely on these exit codes: 1 for a store that cannot be opened, and 72 for an obstacle of the preflight.
    secured = ("listener.security.protocol.map=CONTROLLER:SSL", "ssl.keystore.location=/missing",
               "ssl.keystore.password=secret")
    obstacle = ["max.connections.per.ip.overrides=x"]
    for overrides, cause, code in ((secured, "/missing", 1), (obstacle, "HOST:COUNT", 72)):
        done = quorum.try_kafka("release", A, *(f"--override={override}" for override in overrides))
        assert done.returncode == code and cause in done.stderr, done


def found_cluster(quorum: KafkaStart) -> None:
    for node in (A, B):
        quorum.launch(node).expect("all 3 voters to found")
    assert "moving" in quorum.try_ctl("status").stdout
    assert not quorum.is_kraft_disabled(A) and not quorum.is_kraft_disabled(B)
    quorum.launch(C, overrides=["ssl.keystore.filename=x", "zookeeper.connect=y"])
    quorum.nodes[C].expect(r"ssl\.keystore\.filename")
    for process in quorum.nodes.values():
        process.expect("^kvorumd ready")
    assert "is running" in quorum.try_kafka("start", A).stderr


def replace_volume(quorum: KafkaStart) -> None:
    """A directory that was formatted again has the old directory id, but has forgotten its votes."""
    quorum.stop(C, how=signal.SIGKILL)
    quorum.format(C)
    quorum.launch(C).expect("joining as an observer")
    quorum.nodes[C].expect("^kvorumd ready")
    quorum.ctl_text("quorum", "replace-disk", str(C), "--at", quorum.kafka_addresses[C], "--yes")


def hand_back_without(quorum: KafkaStart, absent: int) -> None:
    quorum.stop(absent, how=signal.SIGKILL)
    quorum.ctl_text("policy", "set", "small", "--max-partitions", "100")
    assert "--stopped-brokers 1" in quorum.try_ctl("kafka", "hand-back", "--yes").stderr
    hand_back = ("kafka", "hand-back", "--stopped-brokers", "1")
    planned = quorum.try_ctl(*hand_back, "--dry-run")
    assert planned.returncode == 0 and "policies" in planned.stdout and "accepts conn" not in planned.stderr, planned
    assert quorum.try_ctl(*hand_back).returncode != 0, "a script needs --yes"
    assert quorum.is_kraft_disabled(A)
    # A load balancer keeps the port of a stopped broker open. Without a request, that causes only a warning.
    endpoint = quorum.ctl("broker", "get", "1")["broker"]["endpoints"][0]
    with socket.create_server((endpoint["host"], endpoint["port"])):
        done = quorum.try_ctl(*hand_back, "--yes")
    assert done.returncode == 0 and f"Controller {absent} does not answer" in done.stdout, done
    assert f"warning: broker 1 should be stopped, but {endpoint['host']}:{endpoint['port']} accepts" in done.stderr
    assert [quorum.is_kraft_disabled(node) for node in (A, B, C)] == [node == absent for node in (A, B, C)]
    # A container that restarts with the same image must not take the cluster over again.
    quorum.stop()
    for node in (A, B):
        quorum.launch(node)
    for node in (A, B):
        quorum.nodes[node].expect("was handed back")
    assert "no KRaft leader" in refusal(quorum, "release", absent)
    quorum.stop()


def return_to_kraft(quorum: KafkaStart, cluster: Cluster, broker: PlaceholderBroker) -> None:
    before = checksums(quorum.data_dir(C))
    for node in (A, B, C):
        quorum.start_kraft(node)
    assert quorum.nodes.pop(C).wait() != 0, "the marker stops KRaft"
    assert set(before.splitlines()) <= set(checksums(quorum.data_dir(C)).splitlines())
    create(cluster, broker, "on-kraft")
    assert quorum.try_kafka("release", C).returncode == 0 and not quorum.is_kraft_disabled(C)
    quorum.start_kraft(C)
    cluster.wait_for_all_voters()
    checked = quorum.try_kafka("check", A)
    assert checked.returncode == 0 and "can start as Kvorum" in checked.stdout, checked


def check_empty_controller_stops_update(quorum: KafkaStart) -> None:
    quorum.stop(C)
    quorum.data_dir(C).rename(quorum.box.folder / "volume")
    quorum.format(C)
    assert "KRaft runs at" in refusal(quorum, "start", C)
    shutil.rmtree(quorum.data_dir(C))
    (quorum.box.folder / "volume").rename(quorum.data_dir(C))


def take_over_with_kills(quorum: KafkaStart, cluster: Cluster, broker: PlaceholderBroker) -> None:
    """C is stopped, and A and B run KRaft. C is killed after each of its durable writes in turn."""
    checked = quorum.try_kafka("check", A)
    assert checked.returncode == 1 and quorum.kafka_addresses[C] in checked.stdout + checked.stderr, checked
    quorum.launch(C).expect("KRaft can still start")
    create(cluster, broker, "while-waiting")
    quorum.stop(A, C, how=signal.SIGKILL)
    quorum.launch(A)
    # Each write ends with a rename. The last kills interrupt the creation of the data directory.
    quorum.launcher = "strace -f -o /dev/null -e trace=/^rename -e inject=/^rename:signal=KILL:when=2".split()
    for _ in range(9):
        assert quorum.launch(C).wait() == -signal.SIGKILL
    quorum.launcher = []
    assert quorum.is_kraft_disabled(C) and (quorum.data_dir(C) / "kvorum.old.2").exists()
    quorum.launch(C).expect("^kvorumd ready")
    quorum.stop(B)
    # If KRaft has fetched from the new leader in the meantime, B joins as an observer and is promoted.
    quorum.launch(B).expect("took over|voters_changed .* voters=9001,9002,9003")


def main() -> None:
    bin_dir = Path(clusters.argument_parser(__doc__).parse_args().target)
    with sandbox("drop-in") as box:
        quorum = quorum_of_kraft_site(box, bin_dir, {"unclean.leader.election.enable": "true"})
        cluster = Cluster(box, quorum)
        quorum.format_all()
        check_bad_input(quorum)
        found_cluster(quorum)
        broker = PlaceholderBroker(cluster, 1)
        create(cluster, broker, "founded")
        with broker.unfenced():
            check_answers(cluster)
        wait_for(lambda: broker.report(wantShutDown=True), "the broker to shut down")
        replace_volume(quorum)
        say("founded a cluster, and replaced a volume")
        hand_back_without(quorum, C)
        return_to_kraft(quorum, cluster, broker)
        say("KRaft runs")
        check_empty_controller_stops_update(quorum)
        take_over_with_kills(quorum, cluster, broker)
        assert topics(quorum) == {"founded", "on-kraft", "while-waiting"}
        create(cluster, broker, "taken-over")  # with the epoch that the broker got from the first cluster
        wait_for(lambda: "quorum healthy, fault tolerance 1" in quorum.try_ctl("status").stdout, "three healthy voters",
                 interval=0.5)


if __name__ == "__main__":
    main()
