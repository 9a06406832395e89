"""CreateTopics, DeleteTopics and CreatePartitions."""
from typing import Iterator, Sequence

from messages import (TIMEOUT, TOPIC, ZERO_UUID, Json, create_partitions, create_topics, delete_topic_ids,
                      delete_topics, topic)
from placeholder_broker import PlaceholderBroker
from scenarios.steps import (BROKER_ONLY, CONTROLLER_ONLY, Scenario, Session, Step, call, given, given_topic,
                             see_configs, see_topic)

UNKNOWN_ID = "dW5rbm93bi10b3BpYy1pZA"
SIZES = {"defaults": (-1, -1), "default partitions": (-1, 2), "default replicas": (2, -1), "three by two": (3, 2),
         "zero partitions": (0, 1), "negative partitions": (-2, 1), "zero replicas": (1, 0),
         "negative replicas": (1, -2), "replicas need the fenced broker": (1, 3), "more replicas than brokers": (1, 4),
         "both invalid": (0, 0), "32767 replicas": (1, 32767), "10001 partitions": (10001, 1),
         "2147483647 partitions": (2**31 - 1, 1)}
NAMES = {"empty": "", "dot": ".", "two dots": "..", "space": "$ x", "slash": "$/x", "not ASCII": "$é",
         "249 bytes": "$" + "x" * 240, "250 bytes": "$" + "x" * 241, "300 bytes": "$" + "x" * 291,
         "all legal characters": "$.aZ_0-9", "two underscores": "__$", "leading dash": "-$"}
ASSIGNMENTS: dict[str, list[list[int]]] = {
    "two partitions": [[1, 2], [2, 1]], "one fenced broker": [[3, 1]], "only a fenced broker": [[3]],
    "unknown broker": [[1, 7]], "negative broker": [[-1]], "a controller": [[9001]], "repeated broker": [[1, 1]],
    "no broker": [[]], "unequal lengths": [[1, 2], [1]]}


def creation() -> Iterator[Scenario]:
    for title, size in SIZES.items():
        yield Scenario(f"create topic: {title}", [create_topics(topic("$", *size)), see_topic()])
    for title, name in NAMES.items():
        yield Scenario(f"create topic: name, {title}", [create_topics(topic(name, 1, 1)), see_topic(name)])
    for title, on in ASSIGNMENTS.items():
        yield Scenario(f"create topic: assignment, {title}",
                       [create_topics(topic("$", on=on)), see_topic(placement=True)])
    for title, indexes in {"gap": [0, 2], "from 1": [1, 2], "reversed": [1, 0], "repeated": [0, 0],
                           "negative": [-1, 0]}.items():
        yield Scenario(f"create topic: partition indexes, {title}",
                       [create_topics(topic("$", on=[[1], [2]], indexes=indexes)), see_topic(placement=True)], raw=True)
    for title, size in {"partitions": (1, -1), "replicas": (-1, 1), "zeros": (0, 0)}.items():
        yield Scenario(f"create topic: assignment and {title}", [create_topics(topic("$", *size, on=[[1]]))], raw=True)
    configs: dict[str, list[tuple[str, str | None]]] = {
        "valid": [("retention.ms", "1000"), ("cleanup.policy", "compact,delete")], "unknown": [("colour", "blue")],
        "invalid": [("retention.ms", "soon")], "null": [("retention.ms", None)], "empty name": [("", "1")],
        "minimum ISR above replicas": [("min.insync.replicas", "3")], "padded": [("retention.ms", " 1000 ")],
        "inconsistent": [("min.compaction.lag.ms", "9"), ("max.compaction.lag.ms", "8")]}
    for title, pairs in configs.items():
        yield Scenario(f"create topic: config, {title}", [create_topics(topic("$", 1, 1, pairs)), see_configs(TOPIC)])
    yield Scenario("create topic: config, repeated", [
        create_topics(topic("$", 1, 1, [("retention.ms", "1"), ("retention.ms", "2")])), see_configs(TOPIC)], raw=True)
    yield Scenario("create topic: effective configs", [
        call(create_topics(topic("$", 1, 1, [("retention.ms", "1000")])), lambda answer: {
            config.pop("name"): config for config in answer["topics"][0]["configs"]})], BROKER_ONLY, raw=True)


def creation_requests() -> Iterator[Scenario]:
    one, bad = topic("$", 1, 1), topic("$-bad", 0, 1)
    yield Scenario("create topic: exists", [given_topic(), create_topics(one), create_topics(topic("$", 0, 0))])
    yield Scenario("create topic: collides", [given_topic(name="$.a"), create_topics(topic("$_a", 1, 1))])
    yield Scenario("create topic: collides in one request",
                   [create_topics(topic("$.a", 1, 1), topic("$_a", 1, 1), validate=True)], raw=True)
    yield Scenario("create topic: differs in case", [given_topic(name="$a"), create_topics(topic("$A", 1, 1))])
    yield Scenario("create topic: metadata topic", [create_topics(topic("__cluster_metadata", 1, 1), validate=True)])
    yield Scenario("create topic: offsets topic", [create_topics(topic("__consumer_offsets", 1, 1), validate=True)])
    yield Scenario("create topic: validate only", [create_topics(one, bad, validate=True), see_topic()])
    yield Scenario("create topic: validate only, exists", [given_topic(), create_topics(one, validate=True)])
    yield Scenario("create topic: 10000 partitions", [create_topics(topic("$", 10000, 1), validate=True)])
    yield Scenario("create topic: 12000 partitions in two topics",
                   [create_topics(topic("$a", 6000, 1), topic("$b", 6000, 1), validate=True)])
    yield Scenario("create topic: some fail", [create_topics(one, bad), see_topic(), see_topic("$-bad")])
    yield Scenario("create topic: repeated in one request",
                   [create_topics(one, one, topic("$-other", 1, 1)), see_topic(), see_topic("$-other")], raw=True)
    yield Scenario("create topic: empty request", [create_topics()], raw=True)
    for timeout in (0, -1):
        yield Scenario(f"create topic: timeout {timeout}",
                       [("CreateTopics", {**create_topics(one)[1], "timeoutMs": timeout}), see_topic()], raw=True)
    yield Scenario("create topic: versions", [
        create_topics(topic("$", 1, 2, [("retention.ms", "5")]), topic("$-default"), bad), see_topic(),
        see_configs(TOPIC)], versions=range(2, 8))


def delete_by_id(*entries: tuple[str | None, bool]) -> Step:
    """Creates the topic "$", and deletes it. Each entry has a name and says whether to send the topic's id."""
    def step(session: Session) -> None:
        uuid = session.prepare(create_topics(topic("$", 1, 1)))["topics"][0]["topicId"]
        session.record(session.call(delete_topic_ids(*((name, uuid if by_id else ZERO_UUID)
                                                       for name, by_id in entries))))
    return step


def deletion() -> Iterator[Scenario]:
    for title, names in {"existing": ["$"], "unknown": ["$-no"], "some fail": ["$", "$-no"], "illegal name": ["$ !"],
                         "300 bytes": ["x" * 300], "metadata topic": ["__cluster_metadata"]}.items():
        yield Scenario(f"delete topic: {title}", [given_topic(), delete_topics(*names), see_topic()])
    raw: dict[str, list[str]] = {"repeated": ["$", "$"], "empty name": [""], "empty request": []}
    for title, names in raw.items():
        yield Scenario(f"delete topic: {title}", [given_topic(), delete_topics(*names), see_topic()], raw=True)
    by_id: dict[str, list[tuple[str | None, bool]]] = {
        "by id": [(None, True)], "id repeated": [(None, True)] * 2, "name and id": [("$", True)],
        "neither name nor id": [(None, False)], "once by name and once by id": [("$", False), (None, True)]}
    for title, entries in by_id.items():
        yield Scenario(f"delete topic: {title}", [delete_by_id(*entries), see_topic()], raw=True)
    yield Scenario("delete topic: unknown id", [delete_topic_ids((None, UNKNOWN_ID))], raw=True)
    yield Scenario("delete topic: configs go with it", [
        given_topic(configs=[("retention.ms", "5")]), see_configs(TOPIC), delete_topics("$"), see_topic(),
        create_topics(topic("$", 2, 1)), see_topic(), see_configs(TOPIC)])
    yield Scenario("delete topic: versions", [
        given_topic(), ("DeleteTopics", {"topicNames": ["$", "$-no"], **TIMEOUT}), see_topic()], versions=range(1, 6))


def growth() -> Iterator[Scenario]:
    base = given_topic([1, 2], [2, 1])
    for count in (4, 2, 1, 0, -1, 20000):
        yield Scenario(f"create partitions: from 2 to {count}",
                       [base, create_partitions(("$", count, None)), see_topic()])
    assignments: dict[str, Sequence[Sequence[int]]] = {
        "valid": [[2, 1]], "too many": [[1, 2], [2, 1]], "too few": [], "too short": [[1]], "too long": [[1, 2, 3]],
        "no broker": [[]], "unknown broker": [[1, 7]], "repeated broker": [[1, 1]], "one fenced broker": [[3, 1]]}
    for title, on in assignments.items():
        yield Scenario(f"create partitions: assignment, {title}",
                       [base, create_partitions(("$", 3, on)), see_topic(placement=True)])
    yield Scenario("create partitions: only a fenced broker", [given_topic(), create_partitions(("$", 2, [[3]]))])
    yield Scenario("create partitions: replicas need the fenced broker",
                   [given_topic([1, 2, 3]), create_partitions(("$", 2, None)), see_topic()])
    yield Scenario("create partitions: some fail",
                   [base, create_partitions(("$", 3, None), ("$-no", 3, None), ("", 3, None)), see_topic()])
    yield Scenario("create partitions: validate only",
                   [base, create_partitions(("$", 3, None), ("$-no", 3, None), validate=True), see_topic()])
    yield Scenario("create partitions: repeated",
                   [base, create_partitions(("$", 3, None), ("$", 4, None)), see_topic()], raw=True)
    yield Scenario("create partitions: empty request", [create_partitions()], raw=True)
    yield Scenario("create partitions: versions", [
        base, create_partitions(("$", 3, [[2, 1]]), ("$-no", 3, None)), see_topic(placement=True)], versions=range(4))


def count_errors(answer: Json) -> Json:
    """Summarizes the answer to a large request."""
    counts: dict[int, int] = {}
    for result in answer.get("topics") or answer.get("responses") or answer.get("results") or [answer]:
        counts[result.get("errorCode", 13)] = counts.get(result.get("errorCode", 13), 0) + 1
    return [{"errorCode": code, "count": count} for code, count in counts.items()]


def large_requests(session: Session) -> None:
    """The topics live on a placeholder, because real brokers would spend seconds on their directories."""
    names = [f"$-{i}" for i in range(1001)]
    with PlaceholderBroker(session.cluster, 4).unfenced():
        for request in (create_topics(*(topic(name, on=[[4]]) for name in names)),
                        create_partitions(*((name, 2, [[4]]) for name in names)), delete_topics(*names)):
            call(request, count_errors)(session)
            see_topic(names[-1])(session)
    given(("UnregisterBroker", {"brokerId": 4}))(session)


def scenarios() -> Iterator[Scenario]:
    for group in (creation, creation_requests, deletion, growth):
        yield from group()
    yield Scenario("large request: 1001 topics", [large_requests], raw=True)
    yield Scenario("large request: 10001 topics", [
        call(create_topics(*(topic(f"$-{i}", 1, 1) for i in range(10001)), validate=True), count_errors),
        call(delete_topics(*(f"$-{i}" for i in range(10001))), count_errors)], CONTROLLER_ONLY, raw=True)
