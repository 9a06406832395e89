"""IncrementalAlterConfigs, the legacy AlterConfigs, and DescribeConfigs."""
from typing import Iterator

from messages import (APPEND, BROKER, BROKER_LOGGER, CLIENT_METRICS, DELETE, GROUP, SET, SUBTRACT, TOPIC, Request,
                      alter_configs, describe_configs, replace_configs)
from scenarios.steps import BROKER_ONLY, CONTROLLER_ONLY, Scenario, call, clean_up, given, given_topic, see_configs

Change = tuple[int, str, str | None]
TOPIC_VALUES = {
    "retention.ms": ["-1", "-2", "0", " 5", "+5", "5.0", "", "0x10", "9223372036854775807", "9223372036854775808"],
    "retention.bytes": ["-1", "-2"], "segment.bytes": ["1048575", "1048576", "2147483648"], "segment.ms": ["0", "1"],
    "internal.segment.bytes": ["1024"], "segment.index.bytes": ["3", "4"], "max.message.bytes": ["-1", "0"],
    "max.decompressed.message.bytes": ["1000000"], "min.insync.replicas": ["0", "5"],
    "cleanup.policy": ["compact", "compact,", " compact , delete", "delete,delete", "", "COMPACT", "none"],
    "compression.type": ["zstd", "ZSTD", "none", "producer"], "compression.gzip.level": ["-1", "0", "9", "10"],
    "compression.lz4.level": ["0", "17"], "compression.zstd.level": ["22", "23"],
    "min.cleanable.dirty.ratio": ["1", "1.01", "1e-1", ".5", "NaN"], "preallocate": ["FALSE", "no"],
    "unclean.leader.election.enable": ["true"], "message.timestamp.type": ["LogAppendTime", "logappendtime"],
    "message.format.version": ["3.0"], "remote.storage.enable": ["true", "false"], "local.retention.ms": ["-2", "-3"],
    "flush.messages": ["0"], "errors.deadletterqueue.group.enable": ["true"],
    "leader.replication.throttled.replicas": ["*", "0:1,1:2", "", "0", "0:1,", "*,0:1"], "colour": ["blue"]}
GROUP_VALUES = {
    "consumer.session.timeout.ms": ["44999", "45000", "60000", "60001", "x"],
    "consumer.heartbeat.interval.ms": ["4999", "5000", "15001"], "share.record.lock.duration.ms": ["1000", "30000"],
    "share.auto.offset.reset": ["earliest", "by_duration:PT1H", "by_duration:", "none"],
    "share.isolation.level": ["read_committed", "x"], "share.delivery.count.limit": ["5", "1"],
    "streams.num.standby.replicas": ["2", "3"], "streams.initial.rebalance.delay.ms": ["0"], "colour": ["blue"]}
CLIENT_METRICS_VALUES = {
    "interval.ms": ["99", "100", "3600000", "3600001"], "metrics": ["org.apache.kafka.", "*", "", "a,b,"],
    "match": ["client_id=a.*", "client_id=a.*,client_software_name=b", "client_id=(", "client_id", "colour=blue", ""],
    "colour": ["blue"]}
# These go through a broker only, because KRaft leaves the validation of broker configs to brokers.
BROKER_VALUES = {
    "log.retention.ms": ["86400000", "soon"], "log.cleaner.threads": ["2"], "message.max.bytes": ["2000000", "-1"],
    "log.segment.bytes": ["1000"], "leader.replication.throttled.rate": ["1000000"], "node.id": ["5"],
    "min.insync.replicas": ["0"], "unclean.leader.election.enable": ["false"], "max.connections": ["1000"],
    "cordoned.log.dirs": ["*"], "listener.name.other.ssl.key.password": ["secret"], "colour": ["blue"]}
OPERATIONS: dict[str, list[Change]] = {
    "set two": [(SET, "retention.ms", "7"), (SET, "segment.ms", "70000")], "same value": [(SET, "retention.ms", "5")],
    "delete": [(DELETE, "retention.ms", None)], "delete with a value": [(DELETE, "retention.ms", "9")],
    "delete unset key": [(DELETE, "segment.ms", None)], "delete unknown key": [(DELETE, "colour", None)],
    "set null": [(SET, "retention.ms", None)], "empty key": [(SET, "", "1")], "no change": [],
    "append to default": [(APPEND, "cleanup.policy", "compact")],
    "append present": [(APPEND, "cleanup.policy", "delete")],
    "append invalid": [(APPEND, "cleanup.policy", "x")], "append to a number": [(APPEND, "retention.ms", "1")],
    "append to unknown key": [(APPEND, "colour", "blue")],
    "append two": [(APPEND, "follower.replication.throttled.replicas", "0:2,0:3")],
    "subtract": [(SUBTRACT, "follower.replication.throttled.replicas", "0:1")],
    "subtract from default": [(SUBTRACT, "cleanup.policy", "delete")],
    "subtract absent": [(SUBTRACT, "cleanup.policy", "compact")],
    "subtract from a number": [(SUBTRACT, "retention.ms", "5")],
    "one of two invalid": [(SET, "segment.ms", "70000"), (SET, "retention.ms", "x")],
    "repeated key": [(SET, "retention.ms", "6"), (SET, "retention.ms", "7")],
    "set and delete one key": [(SET, "retention.ms", "6"), (DELETE, "retention.ms", None)],
    "inconsistent": [(SET, "min.compaction.lag.ms", "9"), (SET, "max.compaction.lag.ms", "8")],
    "value of 30000 bytes": [(SET, "leader.replication.throttled.replicas",
                              ",".join(f"{i}:1" for i in range(1000, 5285)))]}
CONFIGURED = given_topic(configs=[("retention.ms", "5"), ("follower.replication.throttled.replicas", "0:1,0:2")])
VALID = {"topic": (TOPIC, "retention.ms", "7"), "group": (GROUP, "consumer.session.timeout.ms", "50000"),
         "client metrics": (CLIENT_METRICS, "interval.ms", "1000")}


def change(kind: int, name: str, *changes: Change, validate: bool = False) -> Request:
    return alter_configs((kind, name, changes), validate=validate)


def values() -> Iterator[Scenario]:
    shared = "config-values"
    yield Scenario("topic config: prepare", [given_topic(name=shared)], BROKER_ONLY, required=True)
    for label, kind, name, table in (
            ("topic", TOPIC, shared, TOPIC_VALUES), ("group", GROUP, "$", GROUP_VALUES),
            ("client metrics", CLIENT_METRICS, "$", CLIENT_METRICS_VALUES), ("broker", BROKER, "1", BROKER_VALUES),
            ("cluster", BROKER, "", BROKER_VALUES)):
        for key, candidates in table.items():
            for value in candidates:
                yield Scenario(f"{label} config: {key}={value!r}", [
                    change(kind, name, (SET, key, value)), see_configs(kind, name),
                    clean_up(change(kind, name, (DELETE, key, None)))], BROKER_ONLY)


def incremental() -> Iterator[Scenario]:
    for title, changes in OPERATIONS.items():
        yield Scenario(f"alter configs: {title}", [CONFIGURED, change(TOPIC, "$", *changes), see_configs(TOPIC)])
    good: list[Change] = [(SET, "retention.ms", "7")]
    for title, request in {
            "empty request": alter_configs(),
            "repeated resource": alter_configs((TOPIC, "$", good), (TOPIC, "$", good)),
            "resource type 0": change(0, "$", *good), "resource type 64": change(64, "$", *good)}.items():
        yield Scenario(f"alter configs: {title}", [CONFIGURED, request, see_configs(TOPIC)], raw=True)
    # Only validated, because KRaft accepts this value and brokers then fail to apply it.
    yield Scenario("alter configs: throttled partition beyond 32 bits", [
        CONFIGURED, change(TOPIC, "$", (SET, "leader.replication.throttled.replicas", "99999999999:1"), validate=True)])
    # KRaft resigns on each of these, which takes more than a second, so they run on one route only.
    for title, bad in {"unknown operation": (9, "retention.ms", "7"),
                       "append null": (APPEND, "cleanup.policy", None)}.items():
        yield Scenario(f"alter configs: {title}", [CONFIGURED, change(TOPIC, "$", bad), see_configs(TOPIC)],
                       CONTROLLER_ONLY, raw=True)
    for label, (kind, key, value) in VALID.items():
        for title, name in {"empty": "", "with a space": "$ x", "of 300 bytes": "$" + "x" * 291}.items():
            yield Scenario(f"alter configs: {label} name {title}", [change(kind, name, (SET, key, value))])
        yield Scenario(f"alter configs: {label}, validate only", [
            CONFIGURED, change(kind, "$", (SET, key, value), validate=True),
            change(kind, "$", (SET, key, "x"), validate=True), see_configs(kind)])
        yield Scenario(f"alter configs: {label}, set and delete", [
            CONFIGURED, change(kind, "$", (SET, key, value)), see_configs(kind), change(kind, "$", (DELETE, key, None)),
            see_configs(kind)])
    yield Scenario("alter configs: unknown topic", [change(TOPIC, "$", *good),
                                                    change(TOPIC, "$", (SET, "colour", "x"))])
    yield Scenario("alter configs: versions", [
        CONFIGURED,
        alter_configs((TOPIC, "$", good), (TOPIC, "$-no", good), (GROUP, "$", [(SET, *VALID["group"][1:])])),
        see_configs(TOPIC), see_configs(GROUP)], versions=range(2))


def brokers() -> Iterator[Scenario]:
    setting: Change = (SET, "log.retention.ms", "86400000")
    for name in ("3", "7", "9001", "-1", "01", "x"):
        yield Scenario(f"alter configs: broker {name}", [change(BROKER, name, setting, validate=True)], raw=True)
    for label, name in (("broker", "1"), ("cluster", "")):
        yield Scenario(f"alter configs: {label}, set and delete", [
            change(BROKER, name, setting), see_configs(BROKER, name),
            change(BROKER, name, (DELETE, setting[1], None)), see_configs(BROKER, name)])
        yield Scenario(f"alter configs: {label}, append to metric.reporters", [
            change(BROKER, name, (APPEND, "metric.reporters", "org.apache.kafka.common.metrics.JmxReporter")),
            see_configs(BROKER, name), change(BROKER, name, (DELETE, "metric.reporters", None))], BROKER_ONLY)
        for key, value in (("log.retention.ms", "soon"), ("log.segment.bytes", "1000"), ("colour", "blue")):
            yield Scenario(f"alter configs: {label}, unchecked by a broker, {key}",
                           [change(BROKER, name, (SET, key, value), validate=True)], CONTROLLER_ONLY)
    minimum = "min.insync.replicas"
    yield Scenario("minimum ISR with ELR: set on a broker", [change(BROKER, "1", (SET, minimum, "2"), validate=True)])
    yield Scenario("minimum ISR with ELR: delete from cluster", [
        change(BROKER, "", (DELETE, minimum, None)), see_configs(BROKER, ""),
        given(change(BROKER, "", (SET, minimum, "1")))])
    yield Scenario("minimum ISR with ELR: change for cluster", [
        change(BROKER, "", (SET, minimum, "2")), see_configs(BROKER, ""), change(BROKER, "", (SET, minimum, "1"))])
    yield Scenario("minimum ISR with ELR: omit from legacy request", [
        replace_configs((BROKER, "", [])), see_configs(BROKER, ""), given(change(BROKER, "", (SET, minimum, "1")))],
        raw=True)
    yield Scenario("alter configs: controller's logger",
                   [change(BROKER_LOGGER, "9001", (SET, "root", "WARN"), validate=True)], CONTROLLER_ONLY)


def legacy() -> Iterator[Scenario]:
    good = [("segment.ms", "70000")]
    for title, request in {
            "replace": replace_configs((TOPIC, "$", good)), "clear": replace_configs((TOPIC, "$", [])),
            "keep one": replace_configs((TOPIC, "$", [("retention.ms", "5"), *good])),
            "invalid value": replace_configs((TOPIC, "$", [("segment.ms", "x")])),
            "unknown key": replace_configs((TOPIC, "$", [("colour", "blue")])),
            "null value": replace_configs((TOPIC, "$", [("retention.ms", None)])),
            "repeated key": replace_configs((TOPIC, "$", [*good, ("segment.ms", "80000")])),
            "unknown topic": replace_configs((TOPIC, "$-no", good)), "empty request": replace_configs(),
            "validate only": replace_configs((TOPIC, "$", good), validate=True),
            "logger": replace_configs((BROKER_LOGGER, "1", good)), "type 0": replace_configs((0, "$", good))}.items():
        yield Scenario(f"legacy configs: {title}", [CONFIGURED, request, see_configs(TOPIC)], raw=True)
    # A 4.4 broker never answers this request.
    yield Scenario("legacy configs: repeated resource", [
        CONFIGURED, replace_configs((TOPIC, "$", good), (TOPIC, "$", good)), see_configs(TOPIC)],
        CONTROLLER_ONLY, raw=True)
    for label, kind, name, pair in (("broker", BROKER, "1", ("log.retention.ms", "86400000")),
                                    ("group", GROUP, "$", VALID["group"][1:]),
                                    ("client metrics", CLIENT_METRICS, "$", VALID["client metrics"][1:])):
        yield Scenario(f"legacy configs: {label}", [
            replace_configs((kind, name, [pair])), see_configs(kind, name), replace_configs((kind, name, [])),
            see_configs(kind, name)], raw=True)
    yield Scenario("legacy configs: versions", [
        CONFIGURED, replace_configs((TOPIC, "$", good), (TOPIC, "$-no", good)), see_configs(TOPIC)], versions=range(3))


def description() -> Iterator[Scenario]:
    """Brokers answer DescribeConfigs themselves, so these go to the controller only."""
    for label, (kind, key, value) in VALID.items():
        yield Scenario(f"describe configs: {label}", [
            given_topic(), given(change(kind, "$", (SET, key, value))), describe_configs((kind, "$"))], CONTROLLER_ONLY)
    for title, resource in {"unknown topic": (TOPIC, "$"), "illegal topic": (TOPIC, "$ !"), "cluster": (BROKER, ""),
                            "a broker": (BROKER, "1"), "broker x": (BROKER, "x"), "the controller": (BROKER, "9001"),
                            "unknown group": (GROUP, "$"), "empty group": (GROUP, ""), "type 0": (0, "$"),
                            "unknown client metrics": (CLIENT_METRICS, "$")}.items():
        yield Scenario(f"describe configs: {title}", [describe_configs(resource)], CONTROLLER_ONLY, raw=True)
    yield Scenario("describe configs: empty request", [describe_configs()], CONTROLLER_ONLY, raw=True)
    yield Scenario("describe configs: defaults of a topic", [given_topic(), call(
        describe_configs((TOPIC, "$")),
        lambda answer: {config["name"]: config["value"] for config in answer["results"][0]["configs"]})],
        CONTROLLER_ONLY, raw=True)
    yield Scenario("describe configs: synonyms", [
        CONFIGURED, describe_configs((TOPIC, "$"), keys=["retention.ms"], synonyms=True)], CONTROLLER_ONLY, raw=True)
    yield Scenario("describe configs: versions", [
        CONFIGURED, describe_configs((TOPIC, "$"), (TOPIC, "$-no"), keys=["retention.ms", "colour"])],
        CONTROLLER_ONLY, versions=range(1, 5))


def scenarios() -> Iterator[Scenario]:
    for group in (values, incremental, brokers, legacy, description):
        yield from group()
