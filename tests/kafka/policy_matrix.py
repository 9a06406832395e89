"""Checks that each rule of a topic policy refuses and admits on each path, through kvorumctl and Kafka's protocol."""
from typing import Callable, NamedTuple

import messages
from clusters import Cluster
from controllers import Kvorum
from harness import wait_for
from messages import APPEND, BROKER, DELETE, SET, TOPIC, Request, error_codes

POLICY_VIOLATION = 44
# With these, a broker creates unknown topics with 2 partitions of 2 replicas.
BROKER_SETTINGS = (("auto.create.topics.enable", "true"), ("num.partitions", 2), ("default.replication.factor", 2))
OK = ""


class Change(NamedTuple):
    command: str | None  # None if kvorumctl has no equivalent
    request: Request


class Configs:
    """Builds the changes to the configs of one resource."""

    def __init__(self, flag: str, kind: int, name: str) -> None:
        self._flag, self._kind, self.name = flag, kind, name

    def _alter(self, verb: str, argument: str, operation: int, key: str, value: str | None) -> Change:
        return Change(f"config {verb} {self._flag} {argument}",
                      messages.alter_configs((self._kind, self.name, [(operation, key, value)])))

    def set(self, key: str, value: object) -> Change:
        return self._alter("set", f"{key}={value}", SET, key, str(value))

    def append(self, key: str, value: str) -> Change:
        return self._alter("set", f"--append={key}={value}", APPEND, key, value)

    def unset(self, key: str) -> Change:
        return self._alter("unset", key, DELETE, key, None)

    def replace(self, key: str, value: object) -> Change:
        return Change(None, messages.replace_configs((self._kind, self.name, [(key, str(value))])))


def assignment_flags(first: int, partitions: tuple[list[int], ...]) -> str:
    return " ".join(f"--assignment={index}:{','.join(map(str, ids))}" for index, ids in enumerate(partitions, first))


class Topic(Configs):
    """Builds the changes to one topic."""

    def __init__(self, name: str) -> None:
        super().__init__(f"--topic={name}", TOPIC, name)

    def __add__(self, suffix: str) -> "Topic":
        return Topic(self.name + suffix)

    def create(self, partitions: int = 1, replicas: int = 1, config: tuple[str, object] | None = None) -> Change:
        pairs = [(config[0], str(config[1]))] if config else []
        flags = "".join(f" --config={key}={value}" for key, value in pairs)
        return Change(f"topic create {self.name} -p {partitions} -r {replicas}{flags}",
                      messages.create_topics(messages.topic(self.name, partitions, replicas, pairs)))

    def create_on(self, *partitions: list[int]) -> Change:
        return Change(f"topic create {self.name} {assignment_flags(0, partitions)}",
                      messages.create_topics(messages.topic(self.name, on=partitions)))

    def grow(self, count: int, *added: list[int]) -> Change:
        return Change(f"topic grow {self.name} -p {count} {assignment_flags(count - len(added), added)}",
                      messages.create_partitions((self.name, count, added or None)))

    def move(self, *replicas: int) -> Change:
        return Change(f"partition reassign {self.name}:0={','.join(map(str, replicas))}",
                      messages.reassign((self.name, 0, replicas)))

    def delete(self) -> Change:
        return Change(f"topic delete {self.name}", messages.delete_topics(self.name))


DEFAULTS, BROKER_1 = Configs("--broker-default", BROKER, ""), Configs("--broker=1", BROKER, "1")
RETENTION, LOG_RETENTION, CLEANUP, MIN_ISR = "retention.ms", "log.retention.ms", "cleanup.policy", "min.insync.replicas"
WEEK = 604800000

# Maps the flags of a policy to a sequence of changes. Each has OK, or the text that its refusal must contain.
MATRIX: dict[str, Callable[[Topic], list[tuple[Change, str]]]] = {
    "--min-replicas=2": lambda t: [
        (t.create(1, 1), "replication factor is 1, and the minimum is 2"), (t.create(1, 2), OK),
        ((t + "2").create_on([1]), "is 1, and the minimum is 2"), ((t + "2").create_on([1, 2]), OK),
        (t.move(1), "is 1, and the minimum is 2"), (t.move(1, 2, 3), OK), (t.move(2, 3), OK)],
    "--max-replicas=2": lambda t: [
        ((t + "2").create(1, 3), "replication factor is 3, and the maximum is 2"), ((t + "2").create(1, 2), OK),
        (t.create_on([1, 2, 3]), "is 3, and the maximum is 2"), (t.create_on([1, 2]), OK),
        (t.move(1, 2, 3), "is 3, and the maximum is 2"), (t.move(2, 3), OK), (t.grow(2), OK)],
    "--min-partitions=2": lambda t: [
        (t.create(1), "partition count is 1, and the minimum is 2"), (t.create(2), OK),
        ((t + "2").create_on([1]), "is 1, and the minimum is 2"), ((t + "2").create_on([1], [2]), OK)],
    "--max-partitions=2": lambda t: [
        ((t + "2").create(3), "partition count is 3, and the maximum is 2"), ((t + "2").create(1), OK),
        (t.create_on([1], [2], [3]), "is 3, and the maximum is 2"), (t.create_on([1]), OK),
        ((t + "2").grow(3), "is 3, and the maximum is 2"), ((t + "2").grow(2), OK),
        (t.grow(3, [2], [3]), "is 3, and the maximum is 2"), (t.grow(2, [2]), OK)],
    "--max-total-partitions=4": lambda t: [
        (t.create(5), "all selected topics is 5, and the maximum is 4"), (t.create(1), OK),
        ((t + "2").create_on([1], [2], [3], [1]), "is 5, and the maximum is 4"), ((t + "2").create_on([1]), OK),
        (t.grow(4), "is 5, and the maximum is 4"), (t.grow(3), OK),
        (t.grow(4, [1]), "is 5, and the maximum is 4"), ((t + "2").delete(), OK), (t.grow(4, [1]), OK)],
    "--allow-names=*-v? --except=*-old": lambda t: [
        (t.create(), "the name must match *-v?"), ((t + "-v1").create(), OK), ((t + "-old").create(), OK),
        ((t + "-v10").create_on([1]), "the name must match *-v?"), ((t + "-v2").create_on([1]), OK)],
    "--config=min.insync.replicas>=2": lambda t: [
        (t.create(1, 3, (MIN_ISR, 1)), "min.insync.replicas is 1, and the minimum is 2"),
        (t.create(1, 3, (MIN_ISR, 2)), OK), (t.set(MIN_ISR, 1), "is 1, and the minimum is 2"), (t.set(MIN_ISR, 3), OK),
        (t.unset(MIN_ISR), OK), (DEFAULTS.set(MIN_ISR, 1), "is 1, and the minimum is 2")],
    "--config=retention.ms<=7d": lambda t: [
        (t.create(), "retention.ms must be set on the topic, or cluster-wide as log.retention.ms"),
        (t.create_on([1]), "must be set"),
        (t.create(config=(RETENTION, -1)), f"retention.ms is unlimited, and the maximum is {WEEK}"),
        (t.create(config=(RETENTION, WEEK)), OK),
        (t.set(RETENTION, WEEK + 1), f"is {WEEK + 1}, and the maximum is {WEEK}"), (t.set(RETENTION, WEEK - 1), OK),
        (t.replace("segment.ms", WEEK), "must be set"), (t.replace(RETENTION, WEEK), OK),
        (t.unset(RETENTION), "must be set"), (DEFAULTS.set(LOG_RETENTION, WEEK), OK), (t.unset(RETENTION), OK),
        (DEFAULTS.set(LOG_RETENTION, -1), "is unlimited"), (DEFAULTS.unset(LOG_RETENTION), "must be set"),
        (BROKER_1.set(LOG_RETENTION, -1), "is unlimited"), (BROKER_1.set(LOG_RETENTION, WEEK), OK),
        (BROKER_1.unset(LOG_RETENTION), OK), (t.delete(), OK), (DEFAULTS.unset(LOG_RETENTION), OK)],
    "--config=cleanup.policy=compact": lambda t: [
        (t.create(config=(CLEANUP, "delete")), "cleanup.policy is 'delete', and the allowed values are compact"),
        (t.create(config=(CLEANUP, "compact")), OK), (t.set(CLEANUP, "delete"), "is 'delete'"),
        (t.append(CLEANUP, "delete"), "is 'delete'"), (t.append(CLEANUP, "compact"), OK),
        (t.replace(CLEANUP, "compact,delete"), "is 'delete'"), (t.unset(CLEANUP), "must be set"),
        (DEFAULTS.set("log.cleanup.policy", "compact"), OK), (t.unset(CLEANUP), OK),
        (DEFAULTS.set("log.cleanup.policy", "delete"), "is 'delete'"), (t.set(CLEANUP, "compact"), OK),
        (DEFAULTS.unset("log.cleanup.policy"), OK)],
    "--protect --except=*-old": lambda t: [
        (t.create(), OK), (t.delete(), "protected from deletion"), (t.grow(2), OK),
        ((t + "-old").create(), OK), ((t + "-old").delete(), OK)],
    "--warn --protect --max-partitions=1 --max-replicas=1 --config=min.insync.replicas<=1": lambda t: [
        (t.create(2, 2), OK), (t.grow(3), OK), (t.move(1, 2, 3), OK), (t.set(MIN_ISR, 3), OK), (t.delete(), OK)],
}
WARNINGS_PER_CLIENT = 5  # one for each change of the last row

# Each pair has a rule that refuses an automatically created topic, and a rule that admits it.
AUTOMATIC_CREATION = (
    ("--min-replicas=3", "--min-replicas=2"), ("--max-replicas=1", "--max-replicas=2"),
    ("--min-partitions=3", "--min-partitions=2"), ("--max-partitions=1", "--max-partitions=2"),
    ("--max-total-partitions=1", "--max-total-partitions=2"), ("--allow-names=other", "--allow-names=auto-*"),
    ("--config=min.insync.replicas>=3", "--config=min.insync.replicas>=2"),
    ("--config=min.insync.replicas=1,3", "--config=min.insync.replicas=1,2"))


def refusals_of_kvorumctl(kvorum: Kvorum, change: Change) -> list[str]:
    """Sends a change as a dry run and then for real. Returns the error or OK for each attempt."""
    if change.command is None:
        return []
    results = [kvorum.try_ctl(*f"{change.command} {flag}".split()) for flag in ("--dry-run", "")]
    return [OK if result.returncode == 0 else f"failed: {result.stdout}{result.stderr}" for result in results]


def refusals_of_kafka(cluster: Cluster, change: Change) -> list[str]:
    """Does the same through the Admin client, with a dry run if the request has one."""
    api, body = change.request
    bodies = [{**body, "validateOnly": True}, body] if "validateOnly" in body else [body]
    # The Admin client no longer has a call for AlterConfigs.
    answers = [cluster.driver.wire(cluster.brokers[1].address, api, one) if api == "AlterConfigs"
               else cluster.driver.admin(cluster.servers(), api, one) for one in bodies]
    assert error_codes(answers) <= {POLICY_VIOLATION} and "rejectedByClient" not in str(answers), (change, answers)
    return [str(answer).replace("\\'", "'") if error_codes(answer) else OK for answer in answers]


def topic_names(kvorum: Kvorum, prefix: str) -> set[str]:
    return {topic["name"] for topic in kvorum.ctl("topic", "list", "--prefix", prefix)["topics"]}


def check_automatic_creation(cluster: Cluster, kvorum: Kvorum) -> None:
    """A broker forwards all topics in one request, so the refusals are decided once the admitted topics exist."""
    rules = {f"auto-{outcome}-{row}": rule for row, pair in enumerate(AUTOMATIC_CREATION)
             for outcome, rule in zip(("refused", "admitted"), pair)}
    for name, rule in rules.items():
        kvorum.ctl("policy", "set", name, "--topics", name, rule)
    api, body = messages.metadata(*rules)
    cluster.driver.wire(cluster.brokers[1].address, api, {**body, "allowAutoTopicCreation": True})
    created = wait_for(lambda: topic_names(kvorum, "auto-"), "the automatic creation")
    assert created == {name for name in rules if "admitted" in name}, created


def count_warnings(kvorum: Kvorum) -> float:
    return sum(kvorum.metrics(node)["kvorum_policy_warnings_total"] for node in kvorum.nodes)


def check_and_clear(kvorum: Kvorum, prefix: str) -> None:
    """Fails if a refused change was stored. Then deletes all policies, and the topics with `prefix`."""
    kvorum.ctl("policy", "check")
    for policy in kvorum.ctl("policy", "list")["policies"]:
        kvorum.ctl("policy", "delete", policy["name"])
    kvorum.ctl("topic", "delete", *topic_names(kvorum, prefix))


def check_matrix(cluster: Cluster, kvorum: Kvorum) -> None:
    """Needs three brokers with BROKER_SETTINGS, and no policy. Removes its policies and topics at the end."""
    clients: dict[str, Callable[[Change], list[str]]] = {
        "ctl": lambda change: refusals_of_kvorumctl(kvorum, change),
        "kafka": lambda change: refusals_of_kafka(cluster, change)}
    for client, send in clients.items():
        for row, (flags, changes) in enumerate(MATRIX.items()):
            policy = f"matrix-{client}-{row}"
            kvorum.ctl("policy", "set", policy, f"--topics={policy}-*", *flags.split())
            for change, expected in changes(Topic(f"{policy}-topic")):
                for refusal in send(change):
                    assert (expected in refusal and f"policy '{policy}'" in refusal) if expected else refusal == OK, (
                        f"{client} with {flags}: {change} gave {refusal or 'OK'}, expected {expected or 'OK'}")
        check_and_clear(kvorum, "matrix-")
    wait_for(lambda: count_warnings(kvorum) == WARNINGS_PER_CLIENT * len(clients), "one warning for each change")
    check_automatic_creation(cluster, kvorum)
    check_and_clear(kvorum, "auto-")
