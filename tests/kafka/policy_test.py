#!/usr/bin/env python3
"""Checks topic policies and the mutation quota with stock brokers. On KRaft, it checks only the quota."""
import json

import clusters
import messages
from harness import run, say, try_run
from installation import kafka_bin
from messages import BROKER, DELETE, SET, TOPIC, alter_configs, create_topics, error_codes, topic
from traffic import SOURCE, Traffic

POLICY_VIOLATION, THROTTLED = 44, 89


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


def check_refusals(cluster):
    created = ask(cluster, create_topics(topic("orders", 1, 3)))["topics"][0]
    for request in (
            create_topics(topic("small", 1, 2)), create_topics(topic("small", on=[[1]]), validate=True),
            create_topics(topic("long", 1, 3, [("retention.ms", "-1")])),
            messages.create_partitions(("orders", 201, None)), messages.reassign(("orders", 0, [1, 2])),
            alter_configs((TOPIC, "orders", [(SET, "min.insync.replicas", "1")])),
            messages.replace_configs((TOPIC, "orders", [("retention.ms", "2592000001")])),
            alter_configs((BROKER, "", [(DELETE, "log.retention.ms", None)])),
            messages.delete_topics("orders"), messages.delete_topic_ids((None, created["topicId"]))):
        answer = ask(cluster, request)
        assert error_codes(answer) == {POLICY_VIOLATION} and "policy 'production'" in str(answer), (request, answer)
    for command, text in (("topic delete orders", "protected"), ("config set --topic orders retention.ms=31d",
                                                                 "is 2678400000, and the maximum is 2592000000")):
        result = cluster.controllers.try_shell(f"kvorumctl {command}")
        assert result.returncode != 0 and text in result.stdout, result
    deletion = try_run(kafka_bin() / "kafka-topics", "--bootstrap-server", cluster.servers(), "--delete", "--topic=o.*")
    assert "protected from deletion" in deletion.stdout + deletion.stderr, deletion
    cluster.admin(messages.create_partitions(("orders", 2, None)))
    assert len(cluster.partitions("orders")) == 2


def check_ordinary_work(cluster):
    traffic = Traffic(cluster, records_per_second=20)
    plan = cluster.box.folder / "plan.json"
    move = {"topic": SOURCE, "partition": 0, "replicas": [3, 2, 1]}
    plan.write_text(json.dumps({"version": 1, "partitions": [move]}))
    run(kafka_bin() / "kafka-reassign-partitions", "--bootstrap-server", cluster.servers(), "--execute",
        "--reassignment-json-file", plan, "--throttle=1000000")
    traffic.finish()


def check_policies(cluster):
    kvorum = cluster.controllers
    kvorum.shell("set -e; kvorumctl config set --broker-default log.retention.ms=86400000\n"
                 "kvorumctl policy set production --min-replicas 3 --max-partitions 200 --protect "
                 "--config 'min.insync.replicas>=2' --config 'retention.ms<=30d'\n"
                 "kvorumctl policy set naming --allow-names 'source,copy' --except 'f*' --warn")
    check_refusals(cluster)
    check_ordinary_work(cluster)
    assert sum(kvorum.metrics(node)["kvorum_policy_warnings_total"] for node in kvorum.nodes) == 1
    assert any(node.find("topic 'orders' violates policy 'naming'") for node in kvorum.nodes.values())
    assert 'policy "production"' in kvorum.ctl_text("history", "--kind=policy")
    policies = kvorum.ctl_text("policy", "list")
    for broker in cluster.running_brokers():
        broker.check_no_metadata_errors()
        broker.process.kill()
        broker.process = None
    kvorum.nodes[kvorum.leader()].kill()
    kvorum.ctl("backup", "save", cluster.box.folder / "backup")
    kvorum.restore(cluster.box.folder / "backup")
    assert kvorum.ctl_text("policy", "list") == policies
    found = kvorum.try_ctl("policy", "check")
    assert found.returncode == 4 and [line.split()[:2] for line in found.stdout.splitlines()[1:]] == [
        ["first", "production"], ["orders", "naming"]], found
    kvorum.shell("kvorumctl policy delete production && kvorumctl topic delete orders && kvorumctl policy check")


def main():
    target = clusters.argument_parser(__doc__).parse_args().target
    is_kraft = target == "kraft"
    with clusters.cluster("quota-kraft" if is_kraft else "policy", target, controllers=1 if is_kraft else 3) as cluster:
        cluster.add_brokers(*([1] if is_kraft else [1, 2, 3]))
        check_quota(cluster)
        if not is_kraft:
            check_policies(cluster)


if __name__ == "__main__":
    main()
