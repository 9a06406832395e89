"""Log directories, and the levels of Kafka 4.3 and 4.4. These run last, because those levels cannot be undone."""
from typing import Iterator, Sequence

from controllers import kafka_uuid
from installation import NEWEST, VERSIONS
from messages import (BROKER, DELETE, SAFE_DOWNGRADE, SET, UNSAFE_DOWNGRADE, UPGRADE, Json, Request, alter_configs,
                      create_topics, metadata, reassign, topic, update_features)
from placeholder_broker import PlaceholderBroker, show_empty_log
from scenarios.cluster import METADATA, see_features
from scenarios.steps import BROKER_ONLY, CONTROLLER_ONLY, Scenario, Session, given, given_topic, see_configs

CORDONED = "cordoned.log.dirs"
FIRST, SECOND, UNKNOWN = kafka_uuid(501), kafka_uuid(502), kafka_uuid(503)
LOST = "AAAAAAAAAAAAAAAAAAAAAg"


def see_replicas(session: Session) -> None:
    session.record([{"index": one["partitionIndex"], "leader": one["leaderId"], "isr": sorted(one["isrNodes"]),
                     "offline": one["offlineReplicas"]} for one in session.cluster.partitions(session.name)])


def assign(session: Session, broker: PlaceholderBroker, directory: str, *indexes: int, epoch: int = 0) -> None:
    topic_id = session.ask_broker(metadata("$"))["topics"][0]["topicId"]
    session.record(session.ask_controller(("AssignReplicasToDirs", {
        "brokerId": broker.id, "brokerEpoch": epoch or broker.epoch, "directories": [{"id": directory, "topics": [
            {"topicId": known, "partitions": [{"partitionIndex": index} for index in indexes]}
            for known in (topic_id, UNKNOWN)]}]})))


def fail_a_directory(session: Session) -> None:
    broker = PlaceholderBroker(session.cluster, 5, log_dirs=[FIRST, SECOND])
    show_empty_log(session.cluster, broker.id)
    with broker.unfenced():
        given_topic([5, 1], [5, 1], [5, 1], [5, 1], [1, 2])(session)
        assign(session, broker, FIRST, 0, 4, 9)
        assign(session, broker, SECOND, 1)
        assign(session, broker, SECOND, 0, epoch=1)
        broker.report(offlineLogDirs=[SECOND, UNKNOWN])
        see_replicas(session)
        assign(session, broker, SECOND, 2)
        assign(session, broker, LOST, 3)
        see_replicas(session)
    session.prepare(("UnregisterBroker", {"brokerId": 5}))


def cordon(directories: Sequence[str], *requests: Request) -> Json:
    def run(session: Session) -> None:
        broker = PlaceholderBroker(session.cluster, 5, log_dirs=[FIRST, SECOND])
        given_topic([1, 2], [1, 5])(session)
        broker.report(cordonedLogDirs=directories, wantFence=True)
        for request in requests:
            session.record(session.call(request))
        session.prepare(("UnregisterBroker", {"brokerId": 5}))
    return run


def unregister_controller(title: str) -> Iterator[Scenario]:
    for node in (7, 9001):
        yield Scenario(f"unregister controller {node} {title}", [("UnregisterController", {"controllerId": node})],
                       raw=True)


def scenarios() -> Iterator[Scenario]:
    if VERSIONS != [NEWEST]:
        return
    yield Scenario("directories: assign and fail", [fail_a_directory], CONTROLLER_ONLY)
    yield from unregister_controller("at level 29")
    for level in (30, 31, 32, 33):
        yield Scenario(f"features: upgrade to {level}", [update_features((METADATA, level, UPGRADE)), see_features],
                       BROKER_ONLY, required=True)
        yield Scenario(f"features: validate downgrade from {level}", [
            update_features((METADATA, level - 1, kind), validate=True) for kind in (SAFE_DOWNGRADE, UNSAFE_DOWNGRADE)])
    yield Scenario("features: share.version 2", [update_features(("share.version", 2, UPGRADE)), see_features])
    yield from unregister_controller("at level 33")
    for title, directories in (("one", [FIRST]), ("all", [FIRST, SECOND])):
        yield Scenario(f"cordon {title}: new replicas", [cordon(
            directories, create_topics(topic("$-new", on=[[1, 5]])), reassign(("$", 0, [1, 5])))], CONTROLLER_ONLY)
    yield Scenario("cordon all: reorder replicas", [cordon([FIRST, SECOND], reassign(("$", 1, [5, 1])))],
                   CONTROLLER_ONLY)
    remove = given(alter_configs((BROKER, "2", [(DELETE, CORDONED, None)])))
    for value in ("*", "/no/such/directory", ""):
        yield Scenario(f"cordon config: {value!r}", [
            alter_configs((BROKER, "2", [(SET, CORDONED, value)])), see_configs(BROKER, "2"), remove])
    yield Scenario("cordon config: cluster-wide", [alter_configs((BROKER, "", [(SET, CORDONED, "*")]))])
