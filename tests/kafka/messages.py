"""Builds requests in the JSON form of Kafka's generated classes. Each function returns (API, body)."""
import base64
from typing import Any, Iterable, Sequence

Json = Any
Request = tuple[str, Json]
Pairs = Iterable[tuple[str, str | None]]

TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND, SUBTRACT = range(4)
PREFERRED, UNCLEAN = range(2)
UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
SHA_256, SHA_512 = 1, 2
UNKNOWN_TOPIC_OR_PARTITION, NETWORK_EXCEPTION, TOPIC_ALREADY_EXISTS, NOT_CONTROLLER = 3, 13, 36, 41
# The position of each name is its number in Kafka's protocol.
ACL_RESOURCES = ("unknown", "any", "topic", "group", "cluster", "transactional_id")
ACL_PATTERNS = ("unknown", "any", "match", "literal", "prefixed")
ACL_OPERATIONS = ("unknown", "any", "all", "read", "write", "create", "delete", "alter", "describe", "cluster_action",
                  "describe_configs", "alter_configs", "idempotent_write", "create_tokens", "describe_tokens",
                  "two_phase_commit")
ZERO_UUID = "A" * 22
TIMEOUT = {"timeoutMs": 30000}


def topic(name: str, partitions: int = -1, replicas: int = -1, configs: Pairs = (),
          on: Sequence[Sequence[int]] = (), indexes: Sequence[int] = ()) -> Json:
    """`on` assigns brokers to the partitions `indexes`, which default to 0, 1 and so on."""
    return {"name": name, "numPartitions": partitions, "replicationFactor": replicas,
            "assignments": [{"partitionIndex": i, "brokerIds": ids} for i, ids in zip(indexes or range(len(on)), on)],
            "configs": [{"name": key, "value": value} for key, value in configs]}


def create_topics(*topics: Json, validate: bool = False) -> Request:
    return "CreateTopics", {"topics": topics, "validateOnly": validate, **TIMEOUT}


def delete_topics(*names: str) -> Request:
    return delete_topic_ids(*((name, ZERO_UUID) for name in names))


def delete_topic_ids(*topics: tuple[str | None, str]) -> Request:
    return "DeleteTopics", {"topics": [{"name": name, "topicId": uuid} for name, uuid in topics], **TIMEOUT}


def create_partitions(*topics: tuple[str, int, Sequence[Sequence[int]] | None], validate: bool = False) -> Request:
    return "CreatePartitions", {"validateOnly": validate, **TIMEOUT, "topics": [
        {"name": name, "count": count, "assignments": None if on is None else [{"brokerIds": ids} for ids in on]}
        for name, count, on in topics]}


def metadata(*names: str) -> Request:
    return "Metadata", {"topics": [{"name": name, "topicId": ZERO_UUID} for name in names],
                        "allowAutoTopicCreation": False, "includeTopicAuthorizedOperations": False}


def alter_configs(*resources: tuple[int, str, Iterable[tuple[int, str, str | None]]],
                  validate: bool = False) -> Request:
    return "IncrementalAlterConfigs", {"validateOnly": validate, "resources": [
        {"resourceType": kind, "resourceName": name,
         "configs": [{"configOperation": op, "name": key, "value": value} for op, key, value in changes]}
        for kind, name, changes in resources]}


def replace_configs(*resources: tuple[int, str, Pairs], validate: bool = False) -> Request:
    return "AlterConfigs", {"validateOnly": validate, "resources": [
        {"resourceType": kind, "resourceName": name, "configs": [{"name": key, "value": value} for key, value in pairs]}
        for kind, name, pairs in resources]}


def describe_configs(*resources: tuple[int, str], keys: Sequence[str] | None = None, synonyms: bool = False) -> Request:
    return "DescribeConfigs", {"includeSynonyms": synonyms, "includeDocumentation": False, "resources": [
        {"resourceType": kind, "resourceName": name, "configurationKeys": keys} for kind, name in resources]}


def elect_leaders(kind: int, topics: Iterable[tuple[str, Sequence[int]]] | None) -> Request:
    return "ElectLeaders", {"electionType": kind, **TIMEOUT, "topicPartitions": None if topics is None else [
        {"topic": name, "partitions": indexes} for name, indexes in topics]}


def reassign(*moves: tuple[str, int, Sequence[int] | None], resize: bool = True) -> Request:
    topics: dict[str, list[Json]] = {}
    for name, index, replicas in moves:
        topics.setdefault(name, []).append({"partitionIndex": index, "replicas": replicas})
    return "AlterPartitionReassignments", {"allowReplicationFactorChange": resize, **TIMEOUT, "topics": [
        {"name": name, "partitions": partitions} for name, partitions in topics.items()]}


def list_reassignments(topics: Iterable[tuple[str, Sequence[int]]] | None) -> Request:
    return "ListPartitionReassignments", {**TIMEOUT, "topics": None if topics is None else [
        {"name": name, "partitionIndexes": indexes} for name, indexes in topics]}


def alter_quotas(*entries: tuple[Pairs, Iterable[tuple[str, float | None]]], validate: bool = False) -> Request:
    """A value of None removes the quota."""
    return "AlterClientQuotas", {"validateOnly": validate, "entries": [
        {"entity": [{"entityType": kind, "entityName": name} for kind, name in entity],
         "ops": [{"key": key, "value": float(value or 0), "remove": value is None} for key, value in values]}
        for entity, values in entries]}


def credential(name: str, mechanism: int = SHA_256, iterations: int = 4096, salt: int = 16, key: int = -1) -> Json:
    """`salt` and `key` are lengths in bytes."""
    key = key if key >= 0 else 64 if mechanism == SHA_512 else 32
    return {"name": name, "mechanism": mechanism, "iterations": iterations,
            "salt": base64.b64encode(b"s" * salt).decode(), "saltedPassword": base64.b64encode(b"k" * key).decode()}


def alter_credentials(*upsertions: Json, delete: Iterable[tuple[str, int]] = ()) -> Request:
    return "AlterUserScramCredentials", {
        "upsertions": upsertions, "deletions": [{"name": name, "mechanism": mechanism} for name, mechanism in delete]}


def acl(principal: str, operation: str, kind: str, name: str = "kafka-cluster", pattern: str = "literal",
        permission: str = "allow", host: str = "*") -> Json:
    return {"resourceType": ACL_RESOURCES.index(kind), "resourceName": name, "principal": principal, "host": host,
            "resourcePatternType": ACL_PATTERNS.index(pattern), "operation": ACL_OPERATIONS.index(operation),
            "permissionType": 3 if permission == "allow" else 2}


def acl_filter(principal: str | None = None, operation: str = "any", kind: str = "any", name: str | None = None,
               pattern: str = "any") -> Json:
    return {"resourceTypeFilter": ACL_RESOURCES.index(kind), "resourceNameFilter": name, "principalFilter": principal,
            "patternTypeFilter": ACL_PATTERNS.index(pattern), "operation": ACL_OPERATIONS.index(operation),
            "hostFilter": None, "permissionType": 1}


def update_features(*updates: tuple[str, int, int], validate: bool = False) -> Request:
    return "UpdateFeatures", {"validateOnly": validate, **TIMEOUT, "featureUpdates": [
        {"feature": name, "maxVersionLevel": level, "upgradeType": kind, "allowDowngrade": False}
        for name, level, kind in updates]}


def api_versions() -> Request:
    return "ApiVersions", {"clientSoftwareName": "tests", "clientSoftwareVersion": "1", "clusterId": None, "nodeId": -1}


def describe_quorum(name: str = "__cluster_metadata", index: int = 0) -> Request:
    return "DescribeQuorum", {"topics": [{"topicName": name, "partitions": [{"partitionIndex": index}]}]}


def describe_cluster(endpoint_type: int = 1, fenced: bool = False, operations: bool = False) -> Request:
    return "DescribeCluster", {"includeClusterAuthorizedOperations": operations, "endpointType": endpoint_type,
                               "includeFencedBrokers": fenced}


def unregister_broker(broker: int) -> Request:
    return "UnregisterBroker", {"brokerId": broker}


def error_codes(answer: Json) -> set[int]:
    """Returns the error codes other than 0 anywhere in an answer. A lost connection counts as NETWORK_EXCEPTION."""
    if isinstance(answer, list):
        return {code for item in answer for code in error_codes(item)}
    if not isinstance(answer, dict):
        return set()
    own = NETWORK_EXCEPTION if "disconnected" in answer else answer.get("errorCode", 0)
    return ({own} | error_codes(list(answer.values()))) - {0}
