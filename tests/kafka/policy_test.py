#!/usr/bin/env python3
"""Checks topic policies and the mutation quota with stock brokers. On KRaft, it checks only the quota."""
import base64
import json
import uuid

import clusters
import messages
from harness import run, say, try_run, wait_for
from installation import kafka_bin
from messages import create_topics, error_codes, topic
from policy_matrix import BROKER_SETTINGS, POLICY_VIOLATION, check_matrix, count_warnings
from traffic import SOURCE, Traffic

THROTTLED = 89


def ask(cluster, request, version=-1):
    return cluster.driver.wire(cluster.brokers[1].address, *request, version)


def check_quota(cluster):
    """The rate allows a burst of 0.11 partitions, and each further partition costs 100 seconds."""
    cluster.admin(messages.alter_quotas(([("client-id", "tests")], [("controller_mutation_rate", 0.01)])))
    cluster.sync()
    for request, version, errors, seconds in (
            (create_topics(topic("first", 2, 1)), -1, set(), 0),
            (create_topics(topic("first", 2, 1)), -1, {36}, 0),
            (create_topics(topic("second", 1, 1)), -1, {THROTTLED}, 189),
            (create_topics(topic("second", 1, 1), validate=True), -1, {THROTTLED}, 189),
            (messages.create_partitions(("first", 3, None)), -1, {THROTTLED}, 189),
            (messages.delete_topics("first"), -1, {THROTTLED}, 189),
            (create_topics(topic("old-client", 1, 1)), 5, set(), 289)):
        answer = ask(cluster, request, version)
        say(f"{request[0]}: errors {error_codes(answer)}, throttled for {answer['throttleTimeMs']} ms")
        assert error_codes(answer) == errors and seconds / 2 <= answer["throttleTimeMs"] / 1000 <= seconds + 1, answer
        cluster.driver.execute("disconnect", address=cluster.brokers[1].address)  # a throttled connection is muted
    cluster.admin(messages.delete_topics("old-client"))  # this client has another id
    cluster.admin(messages.alter_quotas(([("client-id", "tests")], [("controller_mutation_rate", None)])))


def check_protection(cluster):
    created = ask(cluster, create_topics(topic("orders", 1, 3)))["topics"][0]
    answer = ask(cluster, messages.delete_topic_ids((None, created["topicId"])))
    assert error_codes(answer) == {POLICY_VIOLATION} and "policy 'production'" in str(answer), answer
    topic_id = uuid.UUID(bytes=base64.urlsafe_b64decode(created["topicId"] + "=="))
    check_is_protected(cluster.controllers, f"--id={topic_id}")
    cluster.sync()
    for names in ("orders", "o.*"):
        result = try_run(kafka_bin() / "kafka-topics", "--bootstrap-server", cluster.servers(), "--delete",
                         "--topic", names)
        assert "protected from deletion" in result.stdout + result.stderr, result
    assert len(cluster.partitions("orders")) == 1


def check_is_protected(kvorum, *selection):
    result = kvorum.try_ctl("topic", "delete", *selection)
    assert result.returncode != 0 and "protected from deletion" in result.stdout + result.stderr, result


def check_ordinary_work(cluster):
    """The traffic uses a consumer group and transactions. One move reorders replicas, and the other copies data."""
    traffic = Traffic(cluster, records_per_second=20)
    plan = cluster.box.folder / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": name, "partition": 0, "replicas": [3, 2, 1]} for name in (SOURCE, "first")]}))
    reassign = [kafka_bin() / "kafka-reassign-partitions", "--bootstrap-server", cluster.servers(),
                "--reassignment-json-file", plan]
    run(*reassign, "--execute", "--throttle=1000000")
    assert "follower.replication.throttled.replicas" in cluster.controllers.ctl_text("config", "get", "--topic=first")
    wait_for(lambda: set(cluster.partitions("first")[0]["isrNodes"]) == {1, 2, 3}, "the move to finish", timeout=180)
    run(*reassign, "--verify")
    assert "throttled" not in cluster.controllers.ctl_text("config", "get", "--topic=first")
    traffic.finish()


def check_policies(cluster):
    kvorum = cluster.controllers
    say("checking each rule on each path")
    check_matrix(cluster, kvorum)
    say("checking a policy for all topics")
    earlier_warnings = count_warnings(kvorum)
    kvorum.shell("set -e; kvorumctl config set --broker-default log.retention.ms=86400000\n"
                 "kvorumctl policy set production --min-replicas 3 --max-partitions 200 --protect "
                 "--config 'min.insync.replicas>=2' --config 'retention.ms<=30d'\n"
                 "kvorumctl policy set naming --allow-names 'source,copy' --except 'f*' --warn")
    check_protection(cluster)
    check_ordinary_work(cluster)
    assert count_warnings(kvorum) == earlier_warnings + 1
    assert any(node.find("topic 'orders' violates policy 'naming'") for node in kvorum.nodes.values())
    assert 'policy "production"' in kvorum.ctl_text("history", "--kind=policy")
    policies = kvorum.ctl_text("policy", "list")
    for broker in cluster.running_brokers():
        broker.check_no_metadata_errors()
        broker.process.kill()
        broker.process = None
    kvorum.nodes[kvorum.leader()].kill()
    check_is_protected(kvorum, "orders")
    kvorum.ctl("backup", "save", cluster.box.folder / "backup")
    kvorum.restore(cluster.box.folder / "backup")
    assert kvorum.ctl_text("policy", "list") == policies
    check_is_protected(kvorum, "orders")
    found = kvorum.try_ctl("policy", "check")
    assert found.returncode == 4 and [line.split()[:2] for line in found.stdout.splitlines()[1:]] == [
        ["first", "production"], ["orders", "naming"]], found
    kvorum.shell("kvorumctl policy delete production && kvorumctl topic delete orders && kvorumctl policy check")


def main():
    target = clusters.argument_parser(__doc__).parse_args().target
    is_kraft = target == "kraft"
    with clusters.cluster("quota-kraft" if is_kraft else "policy", target, controllers=1 if is_kraft else 3) as cluster:
        cluster.add_brokers(*([1] if is_kraft else [1, 2, 3]), settings=BROKER_SETTINGS)
        check_quota(cluster)
        if not is_kraft:
            check_policies(cluster)


if __name__ == "__main__":
    main()
