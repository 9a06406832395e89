"""Features, descriptions of the cluster, and unregistering brokers.

These run first. The cluster starts with the features of Kafka 4.0 and ends with those of Kafka 4.2.
scenarios/directories.py runs last, and raises them to 4.4.
"""
from typing import Iterator

from messages import (BROKER, DELETE, SAFE_DOWNGRADE, SET, UNSAFE_DOWNGRADE, UPGRADE, Json, alter_configs, api_versions,
                      describe_cluster, describe_quorum, unregister_broker, update_features)
from placeholder_broker import PlaceholderBroker
from scenarios.steps import (BROKER_ONLY, CONTROLLER_ONLY, Scenario, Session, call, given, given_topic, see_configs,
                             see_topic)

METADATA, ELR, GROUP = "metadata.version", "eligible.leader.replicas.version", "group.version"
Update = tuple[str, int, int]
AT_LEVEL_25: dict[str, list[Update]] = {
    "same level": [(METADATA, 25, UPGRADE)], "level 27": [(METADATA, 27, UPGRADE)],
    "level 30": [(METADATA, 30, UPGRADE)],
    "level 99": [(METADATA, 99, UPGRADE)], "lower level as an upgrade": [(METADATA, 24, UPGRADE)],
    "higher level as a downgrade": [(METADATA, 26, SAFE_DOWNGRADE)], "level 24": [(METADATA, 24, SAFE_DOWNGRADE)],
    "level 7, unsafe": [(METADATA, 7, UNSAFE_DOWNGRADE)], "level 0": [(METADATA, 0, SAFE_DOWNGRADE)],
    "level 0, unsafe": [(METADATA, 0, UNSAFE_DOWNGRADE)], "ELR before its level": [(ELR, 1, UPGRADE)],
    "share before its level": [("share.version", 1, UPGRADE)], "unknown feature": [("colour", 1, UPGRADE)],
    "disable unknown feature": [("colour", 0, SAFE_DOWNGRADE)], "group.version 2": [(GROUP, 2, UPGRADE)],
    "kraft.version 1": [("kraft.version", 1, UPGRADE)], "kraft.version 0": [("kraft.version", 0, SAFE_DOWNGRADE)],
    "kraft.version 2": [("kraft.version", 2, UPGRADE)], "Kvorum's name": [("kafka.metadata.version", 26, UPGRADE)]}


def see_features(session: Session) -> None:
    features = session.ask_broker(api_versions())["finalizedFeatures"]
    session.record({feature["name"]: feature["maxVersionLevel"] for feature in features})


def features() -> Iterator[Scenario]:
    yield Scenario("features: describe", [api_versions(), see_features])
    for title, updates in AT_LEVEL_25.items():
        yield Scenario(f"features: validate {title}", [update_features(*updates, validate=True), see_features])
    raw: dict[str, list[Update]] = {
        "empty request": [], "negative level": [(GROUP, -1, SAFE_DOWNGRADE)], "empty name": [("", 1, UPGRADE)],
        "upgrade type 0": [(GROUP, 1, 0)], "level 0 as an upgrade": [(GROUP, 0, UPGRADE)],
        "repeated": [(GROUP, 1, UPGRADE)] * 2}
    for title, updates in raw.items():
        yield Scenario(f"features: {title}", [update_features(*updates), see_features], raw=True)
    for name, lower, level in ((GROUP, 0, 1), ("transaction.version", 1, 2)):
        yield Scenario(f"features: lower and raise {name}", [
            update_features((name, lower, SAFE_DOWNGRADE)), see_features, update_features((name, level, UPGRADE)),
            see_features])
    yield Scenario("features: versions", [
        update_features((GROUP, 1, UPGRADE)), update_features(("colour", 1, UPGRADE), (GROUP, 1, UPGRADE)),
        see_features], versions=range(3))
    yield Scenario("features: downgrade in version 0", [
        ("UpdateFeatures", {"timeoutMs": 30000, "featureUpdates": [
            {"feature": GROUP, "maxVersionLevel": 0, "allowDowngrade": True}]}),
        see_features, given(update_features((GROUP, 1, UPGRADE)))], versions=[0])
    yield Scenario("features: one of two fails", [
        update_features((GROUP, 0, SAFE_DOWNGRADE), (METADATA, 99, UPGRADE)), see_features,
        given(update_features((GROUP, 1, UPGRADE)))])


def upgrade() -> Iterator[Scenario]:
    minimum = "min.insync.replicas"
    yield Scenario("minimum ISR without ELR: set on a broker", [
        alter_configs((BROKER, "1", [(SET, minimum, "2")])), see_configs(BROKER, "1"),
        alter_configs((BROKER, "1", [(DELETE, minimum, None)]))])
    yield Scenario("features: upgrade to 4.2", [
        given(alter_configs((BROKER, "", [(DELETE, minimum, None)]), (BROKER, "1", [(SET, minimum, "2")]))),
        update_features((METADATA, 27, UPGRADE), (ELR, 1, UPGRADE)), see_features,
        update_features((METADATA, 29, UPGRADE), ("share.version", 1, UPGRADE), ("streams.version", 1, UPGRADE)),
        see_features, see_configs(BROKER, ""), see_configs(BROKER, "1")], BROKER_ONLY, required=True)
    for level in (28, 27, 25):
        for label, kind in (("safe", SAFE_DOWNGRADE), ("unsafe", UNSAFE_DOWNGRADE)):
            yield Scenario(f"features: validate {label} downgrade from 29 to {level}",
                           [update_features((METADATA, level, kind), validate=True)])
    yield Scenario("features: turn ELR off and on", [
        update_features((ELR, 0, SAFE_DOWNGRADE)), see_features, update_features((ELR, 1, UPGRADE)), see_features])


def supported_features(answer: Json) -> Json:
    return {feature["name"]: [feature["minVersion"], feature["maxVersion"]] for feature in answer["supportedFeatures"]}


def api_ranges(answer: Json) -> Json:
    return {api["apiKey"]: [api["minVersion"], api["maxVersion"]] for api in answer["apiKeys"]}


def descriptions() -> Iterator[Scenario]:
    yield Scenario("describe quorum", [describe_quorum()])
    yield Scenario("describe quorum: versions", [describe_quorum()], versions=range(3))
    for title, request in {"other topic": describe_quorum("$"), "other partition": describe_quorum(index=1),
                           "empty request": ("DescribeQuorum", {"topics": []})}.items():
        yield Scenario(f"describe quorum: {title}", [request], raw=True)
    yield Scenario("describe cluster", [describe_cluster()])
    yield Scenario("describe cluster: controllers", [describe_cluster(2)], CONTROLLER_ONLY, versions=(1, 2))
    yield Scenario("describe cluster: brokers", [describe_cluster(1)], CONTROLLER_ONLY, versions=range(3))
    for title, request in {"unknown endpoint type": describe_cluster(9), "fenced": describe_cluster(2, fenced=True),
                           "operations": describe_cluster(2, operations=True)}.items():
        yield Scenario(f"describe cluster: {title}", [request], CONTROLLER_ONLY, raw=True)
    yield Scenario("API versions: features", [call(api_versions(), supported_features)], CONTROLLER_ONLY, raw=True)
    yield Scenario("API versions: ranges", [call(api_versions(), api_ranges)], raw=True)
    yield Scenario("API versions: versions", [call(api_versions(), lambda answer: {
        "errorCode": answer["errorCode"], "features": answer.get("finalizedFeatures")})],
        CONTROLLER_ONLY, versions=range(6))


def see_brokers(session: Session) -> None:
    session.record(session.ask_broker(describe_cluster(fenced=True))["brokers"])


def unregistration() -> Iterator[Scenario]:
    for broker in (7, -1, 9001):
        yield Scenario(f"unregister broker: {broker}", [unregister_broker(broker)])
    yield Scenario("unregister broker: with a replica", [
        lambda session: PlaceholderBroker(session.cluster, 4), given_topic([1, 4]), see_brokers, unregister_broker(4),
        see_brokers, see_topic(placement=True), unregister_broker(4)])


def scenarios() -> Iterator[Scenario]:
    for group in (features, upgrade, descriptions, unregistration):
        yield from group()
