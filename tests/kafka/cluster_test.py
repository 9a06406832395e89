#!/usr/bin/env python3
"""Takes three controllers and three stock brokers through their operations while clients produce and copy records.

Broker 3 has static voters, and the others have bootstrap servers. With the target "kraft", the steps that need
kvorumctl are left out.
"""
import itertools
import re
import shutil
import sys

import clusters
import messages
from harness import run, say, wait_for
from installation import HERE, built_once, confluent_kafka, digest, kafka_bin
from traffic import COPY, SOURCE, Traffic

OLD_CLIENT = "3.9.1"
probe_numbers = itertools.count()


def check_forwarding(cluster):
    """Every broker must reach the active controller, and every broker must receive the result."""
    for broker in cluster.running_brokers():
        name = f"probe-{next(probe_numbers)}"
        answer = cluster.driver.wire(broker.address, *messages.create_topics(messages.topic(name, 1, 1)))
        # A broker repeats a request whose answer it lost, so the topic may exist already.
        assert messages.error_codes(answer) <= {messages.TOPIC_ALREADY_EXISTS}, f"broker {broker.id}: {answer}"
        assert cluster.partitions(name)


def topic_configs(cluster, name):
    cluster.sync()
    answer = cluster.driver.wire(cluster.brokers[1].address, *messages.describe_configs((messages.TOPIC, name)))
    return {one["name"]: one["value"] for one in answer["results"][0]["configs"] if one["configSource"] == 1}


def check_client(cluster, name, *command):
    client = cluster.box.spawn(*command, cluster.servers(), name=name)
    version = client.expect(r"^altered with (\S+)")
    assert len(cluster.partitions(name)) == 2
    assert topic_configs(cluster, name) == {"retention.ms": "1000000", "segment.ms": "2000000"}
    print(file=client.popen.stdin, flush=True)
    assert client.wait() == 0, client
    assert not cluster.partitions(name)
    return version


def librdkafka(cluster):
    check_client(cluster, "librdkafka", "env", f"PYTHONPATH={confluent_kafka()}", sys.executable,
                 HERE / "clients/librdkafka_client.py")


def old_java_client(cluster):
    source = HERE / "clients/OldClient.java"

    def build(directory):
        run("mvn", "--batch-mode", "--quiet", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy",
            f"-Dartifact=org.apache.kafka:kafka-clients:{OLD_CLIENT}", f"-DoutputDirectory={directory}", cwd=directory)
        shutil.copy(next(kafka_bin().parent.glob("libs/slf4j-api-*.jar")), directory)
        run("javac", "-cp", f"{directory}/*", "-d", directory, source)
    home = built_once(f"old-client/{OLD_CLIENT}-{digest([source])}", build)
    assert OLD_CLIENT == check_client(cluster, "old-java-client", "java", "-Xmx400m", "-XX:TieredStopAtLevel=1",
                                      "-XX:+UseSerialGC", "-cp", f"{home}:{home}/*", "OldClient")


def controller_failover(cluster):
    killed = cluster.leader()
    cluster.controllers.nodes[killed].kill()
    check_forwarding(cluster)
    assert cluster.leader() != killed
    cluster.controllers.start(killed)


def broker_restart(cluster):
    broker, process = cluster.brokers[1], cluster.brokers[1].process
    cluster.wait_until_in_sync(SOURCE)
    broker.stop()
    assert not process.find("Timed out waiting for the controller to approve controlled shutdown"), process
    # A broker that was merely fenced would keep its partitions until its session expired.
    for partition in cluster.partitions(SOURCE):
        assert partition["leaderId"] in (2, 3) and 1 not in partition["isrNodes"], partition
    broker.start()
    broker.wait_until_serving()
    cluster.wait_until_in_sync(SOURCE, COPY)


def dump_log(cluster):
    directory = cluster.brokers[2].log_dir / "__cluster_metadata-0"
    files = ",".join(map(str, sorted([*directory.glob("*.log"), *directory.glob("*.checkpoint")])))
    dump = run(kafka_bin() / "kafka-dump-log", "--cluster-metadata-decoder", "--files", files)
    assert not re.search("isvalid: false|Error at|Non-consecutive", dump), dump[-3000:]
    for expected in ("REGISTER_BROKER_RECORD", "PARTITION_RECORD", f'"name":"{SOURCE}"', "KRaftVoters"):
        assert expected in dump, f"{expected} is missing from the dump:\n{dump[:3000]}"


def broker_visibility(cluster):
    kvorum = cluster.controllers
    committed = int(kvorum.ctl("broker", "list")["header"]["committed"]["offset"])

    def caught_up():
        brokers = kvorum.ctl("broker", "list")["brokers"]
        return [one["broker_id"] for one in brokers if not one["fenced"] and int(one["applied_offset"]) >= committed]
    wait_for(lambda: caught_up() == [1, 2, 3], "three brokers with an applied offset")
    listing = kvorum.ctl_text("broker", "list")
    assert all(broker.address in listing for broker in cluster.brokers.values()), listing
    wanted = {f'kvorum_broker_lag_records{{broker="{broker}"}}' for broker in cluster.brokers}
    wait_for(lambda: wanted <= kvorum.metrics(cluster.leader()).keys(), "the brokers' lag in the metrics")


def status(cluster):
    text = cluster.controllers.ctl_text("status")
    assert re.search(r"(?i)\b3\b.*brokers|brokers.*\b3\b", text), text


def history(cluster):
    run(kafka_bin() / "kafka-topics", "--bootstrap-server", cluster.servers(), "--create", "--topic", "by-tool",
        "--config", "retention.ms=1000000")
    commits = cluster.controllers.ctl("history", "topic", "by-tool")["commits"]
    changes = [change for commit in commits for change in commit["changes"]]
    assert any(change["kind"] == "THING_KIND_TOPIC" for change in changes), commits
    assert any(change["setting"] == "retention.ms" for change in changes), commits


def grpc_topic(cluster):
    cluster.controllers.ctl("topic", "create", "by-grpc", "--partitions", "2", "--replication-factor", "3",
                            "--config", "retention.ms=1000000")
    assert [sorted(one["replicaNodes"]) for one in cluster.partitions("by-grpc")] == [[1, 2, 3]] * 2
    assert topic_configs(cluster, "by-grpc") == {"retention.ms": "1000000"}
    cluster.controllers.ctl("topic", "delete", "by-grpc")
    assert not cluster.partitions("by-grpc")


def operator_view(cluster):
    kvorum = cluster.controllers
    topic_id = cluster.driver.wire(cluster.brokers[1].address, *messages.metadata(SOURCE))["topics"][0]["topicId"]
    assert topic_id in kvorum.ctl_text("topic", "list")
    assert f"{SOURCE} id={topic_id}" in kvorum.ctl_text("topic", "get", "--id", topic_id)
    assert "already exists" in kvorum.try_ctl("topic", "create", SOURCE).stderr
    refused = kvorum.try_ctl("broker", "unregister", "1")
    assert refused.returncode == 1 and "--yes" in refused.stderr, refused
    assert "only a broker can check" in kvorum.try_ctl("config", "set", "--broker", "1", "plugin.key=s3cret").stderr
    assert re.search(r"plugin.key +\(hidden\)", kvorum.ctl_text("config", "get", "--broker", "1"))
    kvorum.ctl("config", "unset", "--broker", "1", "plugin.key")

    def has_no_lag():
        quorum = cluster.quorum()
        return [one["logEndOffset"] for one in quorum["observers"]] == [quorum["highWatermark"]] * 3
    wait_for(lambda: all(has_no_lag() for _ in range(20)), "idle brokers to have no lag")


def drain(cluster):
    cluster.wait_until_in_sync(SOURCE)
    drained = cluster.partitions(SOURCE)[0]["leaderId"]
    cluster.controllers.ctl("broker", "drain", str(drained))
    assert drained not in [one["leaderId"] for one in cluster.partitions(SOURCE)]
    cluster.admin(messages.create_topics(messages.topic("while-drained", 3, 2)))
    assert not any(drained in one["replicaNodes"] for one in cluster.partitions("while-drained"))
    cluster.controllers.ctl("broker", "undrain", str(drained))


def lead_with(cluster, node):
    kvorum = cluster.controllers
    kvorum.ctl("status", "--wait", "healthy")
    if cluster.leader() != node:
        kvorum.ctl("quorum", "transfer-leadership", "--node-id", str(node))
    wait_for(lambda: cluster.leader() == node, f"controller {node} to lead")
    check_forwarding(cluster)
    assert {voter["replicaId"] for voter in cluster.quorum()["currentVoters"]} == kvorum.nodes.keys()


def voter_changes(cluster):
    """The brokers' files name only 9001 to 9003, so they can learn of 9004 only from the log."""
    kvorum = cluster.controllers
    kvorum.start(9004)
    kvorum.ctl("quorum", "add-voter", "--node-id", "9004", "--at", kvorum.addresses[9004])
    lead_with(cluster, 9004)
    lead_with(cluster, 9001)
    say("removing the active controller")
    kvorum.ctl("quorum", "remove-voter", "9001", "--yes")
    kvorum.discard(9001)
    check_forwarding(cluster)
    say("replacing a data directory")
    lead_with(cluster, 9003)
    kvorum.nodes[9002].kill()
    shutil.rmtree(kvorum.data_dir(9002))
    kvorum.start(9002)
    kvorum.ctl("quorum", "replace-disk", "--node-id", "9002", "--yes")
    lead_with(cluster, 9002)


COMMON_STEPS = [check_forwarding, librdkafka, old_java_client, controller_failover, broker_restart, dump_log]
KVORUM_STEPS = [broker_visibility, history, grpc_topic, operator_view, drain, voter_changes, status]


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--only", nargs="+", choices=[step.__name__ for step in COMMON_STEPS + KVORUM_STEPS])
    arguments = parser.parse_args()
    with clusters.cluster("cluster", arguments.target) as cluster:
        cluster.add_brokers(1, 2, 3, static_voters=[3])
        traffic = Traffic(cluster, records_per_second=20)
        for step in COMMON_STEPS + (KVORUM_STEPS if arguments.target != "kraft" else []):
            if not arguments.only or step.__name__ in arguments.only:
                say(step.__name__)
                step(cluster)
                traffic.wait_for_progress()
        traffic.finish()


if __name__ == "__main__":
    main()
