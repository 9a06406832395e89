#!/usr/bin/env python3
"""Sends every Kafka request as every kind of principal, both directly and in an Envelope. It starts no broker.

With the target "kraft", the same expectations are checked against Kafka's StandardAuthorizer.
"""
import sys

import clusters
import messages
from controllers import CLUSTER_ID, USES_OWN_SETTINGS, kafka_uuid
from harness import say, wait_for
from messages import BROKER, CLIENT_METRICS, GROUP, SET, TOPIC, acl, acl_filter, error_codes
from placeholder_broker import PlaceholderBroker

REFUSALS = {29, 30, 31}
VOTER = {"clusterId": CLUSTER_ID, "voterId": 7, "voterDirectoryId": kafka_uuid(7)}
SENDER = {"brokerId": 7, "brokerEpoch": 1}
METADATA_TOPIC_ID = "A" * 21 + "Q"
ELSEWHERE = "192.0.2.7"


def configs(kind, name):
    return messages.alter_configs((kind, name, [(SET, "retention.ms", "5")]), validate=True)


# Each request's API key, the permission that it needs, and the request. None of them changes what others depend on.
REQUESTS = {
    "ApiVersions": (18, "nothing", messages.api_versions()),
    "Fetch": (1, "broker", ("Fetch", {
        "clusterId": CLUSTER_ID, "replicaState": {"replicaId": 7, "replicaEpoch": -1}, "maxWaitMs": 0, "minBytes": 0,
        "maxBytes": 1000, "isolationLevel": 0, "sessionId": 0, "sessionEpoch": -1, "forgottenTopicsData": [],
        "rackId": "", "topics": [{"topicId": METADATA_TOPIC_ID, "partitions": [{
            "partition": 0, "currentLeaderEpoch": 0, "fetchOffset": 0, "lastFetchedEpoch": 0, "logStartOffset": -1,
            "partitionMaxBytes": 0}]}]})),
    "FetchSnapshot": (59, "broker", ("FetchSnapshot", {
        "clusterId": CLUSTER_ID, "replicaId": 7, "maxBytes": 1000, "topics": [{
            "name": "__cluster_metadata", "partitions": [{"partition": 0, "currentLeaderEpoch": 0, "position": 0,
                                                          "snapshotId": {"endOffset": 1, "epoch": 1}}]}]})),
    "BrokerRegistration": (62, "broker", ("BrokerRegistration", {
        "brokerId": 7, "clusterId": "another", "incarnationId": kafka_uuid(7), "rack": None, "listeners": [],
        "features": [], "isMigratingZkBroker": False, "logDirs": [], "previousBrokerEpoch": -1})),
    "BrokerHeartbeat": (63, "broker", ("BrokerHeartbeat", {
        **SENDER, "wantFence": False, "wantShutDown": False, "currentMetadataOffset": 0})),
    "AlterPartition": (56, "broker", ("AlterPartition", {**SENDER, "topics": []})),
    "AssignReplicasToDirs": (73, "broker", ("AssignReplicasToDirs", {**SENDER, "directories": []})),
    "AllocateProducerIds": (67, "broker", ("AllocateProducerIds", SENDER)),
    "DescribeQuorum": (55, "describe", messages.describe_quorum()),
    "DescribeAcls": (29, "describe", ("DescribeAcls", acl_filter())),
    "ListPartitionReassignments": (46, "describe", messages.list_reassignments(None)),
    "DescribeCluster": (60, "alter", messages.describe_cluster(2)),
    "CreateAcls": (30, "alter", ("CreateAcls", {"creations": [acl("User:other", "read", "topic", "other")]})),
    "DeleteAcls": (31, "alter", ("DeleteAcls", {"filters": [acl_filter(principal="User:other")]})),
    "ElectLeaders": (43, "alter", messages.elect_leaders(messages.PREFERRED, [("app-kept", [0])])),
    "AlterPartitionReassignments": (45, "alter", messages.reassign(("app-kept", 0, None))),
    "AlterUserScramCredentials": (51, "alter", messages.alter_credentials(messages.credential("other"))),
    "UpdateFeatures": (57, "alter", messages.update_features(("group.version", 1, messages.UPGRADE), validate=True)),
    "UnregisterBroker": (64, "alter", messages.unregister_broker(7)),
    "UnregisterController": (94, "alter", ("UnregisterController", {"controllerId": 7})),
    "AddRaftVoter": (80, "alter", ("AddRaftVoter", {
        **VOTER, "timeoutMs": 100, "listeners": [], "ackWhenCommitted": True})),
    "RemoveRaftVoter": (81, "alter", ("RemoveRaftVoter", VOTER)),
    "Vote": (52, "broker", ("Vote", {"clusterId": CLUSTER_ID, "voterId": 7, "topics": []})),
    "AlterClientQuotas": (49, "alter configs", messages.alter_quotas(
        ([("user", "other")], [("producer_byte_rate", 5)]), validate=True)),
    "alter broker configs": (44, "alter configs", configs(BROKER, "")),
    "alter metrics configs": (44, "alter configs", configs(CLIENT_METRICS, "app")),
    "describe broker configs": (32, "describe configs", messages.describe_configs((BROKER, ""))),
    "CreateTopics": (19, "create topic", messages.create_topics(messages.topic("app-new", 1, 1), validate=True)),
    "delete by name": (20, "delete name", messages.delete_topics("app-doomed")),
    "delete by id": (20, "delete id", None),
    "delete missing topic": (20, "see topic", messages.delete_topics("app-missing")),
    "CreatePartitions": (37, "alter topic", messages.create_partitions(("app-kept", 2, None), validate=True)),
    "alter topic configs": (44, "alter topic configs", configs(TOPIC, "app-kept")),
    "replace topic configs": (33, "alter topic configs",
                              messages.replace_configs((TOPIC, "app-kept", []), validate=True)),
    "describe topic configs": (32, "describe topic configs", messages.describe_configs((TOPIC, "app-kept"))),
    "alter group configs": (44, "alter group configs", configs(GROUP, "app")),
    "describe group configs": (32, "describe group configs", messages.describe_configs((GROUP, "app"))),
}
ENVELOPE, SASL = 58, {17, 36}
NEVER_FORWARDED = {1, 18, 29, 32, 52, 56, 59, 60, 62, 63, 73}

EVERYTHING = {need for _, need, _ in REQUESTS.values()}
DELETE = {"delete name", "delete id", "see topic"}
TOPICS = {"create topic", "alter topic", "alter topic configs", "describe topic configs", *DELETE}
GROUPS = {"alter group configs", "describe group configs"}
APP_TOPICS = ("topic", "app-", "prefixed")

# Each principal's ACLs as arguments of messages.acl, and the permissions that they give.
PRINCIPALS = {
    "admin": ([], EVERYTHING),
    "nobody": ([], set()),
    "replica": ([("cluster_action", "cluster")], {"broker"}),
    "operator": ([("all", "cluster")], {"broker", "describe", "alter", "alter configs", "describe configs",
                                        "create topic", *DELETE}),
    "alterer": ([("alter", "cluster")], {"alter", "describe"}),
    "viewer": ([("describe", "cluster"), ("describe", "topic", "*")], {"describe", "see topic"}),
    "tuner": ([("alter_configs", "cluster"), ("alter_configs", "group", "app")],
              {"alter configs", "describe configs", *GROUPS}),
    "creator": ([("create", "cluster"), ("describe_configs", "group", "*")],
                {"create topic", "describe group configs"}),
    "owner": ([("all", *APP_TOPICS)], TOPICS),
    "neighbour": ([("all", "topic", "app-x", "prefixed"), ("all", "topic", "app-")], set()),
    "producer": ([("write", *APP_TOPICS), ("describe_configs", "topic", "app-kept")],
                 {"see topic", "describe topic configs"}),
    "limited": ([("all", "topic", "*"), ("delete", *APP_TOPICS, "deny")], TOPICS - {"delete name", "delete id"}),
    "blind": ([("delete", *APP_TOPICS), ("describe", "topic", "*", "literal", "deny")], {"delete id"}),
    "denied": ([("all", "cluster"), ("all", "cluster", "kafka-cluster", "literal", "deny")], set()),
    "remote": ([("all", *APP_TOPICS, "allow", ELSEWHERE)], set()),
}


class Matrix:
    def __init__(self, cluster, is_kraft):
        self.cluster, self.is_kraft, self.security = cluster, is_kraft, cluster.box.security
        self.address = cluster.controllers.kafka_addresses[cluster.leader()]
        self.failures, self.count, self.doomed_id = [], 0, None

    def send(self, request, user="admin", forwarded=None):
        return self.cluster.driver.wire(self.address, *request, client=self.security.client(user), forwarded=forwarded)

    def expect(self, title, actual, expected):
        self.count += 1
        if actual != expected:
            self.failures.append(f"{title}: expected {expected}, got {actual}")

    def create_acls(self, *acls):
        """Also waits until the authorizer has them, which KRaft does after it has answered."""
        self.cluster.ask_controller(("CreateAcls", {"creations": acls}))
        wait_for(lambda: self.describe_acls(principal=acls[-1]["principal"]), "the ACLs")

    def describe_acls(self, **fields):
        return sorted((resource["resourceName"], entry["principal"]) for resource in
                      self.cluster.ask_controller(("DescribeAcls", acl_filter(**fields)))["resources"]
                      for entry in resource["acls"])

    def create_topic(self, name):
        """Returns the topic's id, or None if it exists."""
        result = self.send(messages.create_topics(messages.topic(name, 1, 1)))["topics"][0]
        assert result["errorCode"] in (0, 36), result
        return None if result["errorCode"] else result["topicId"]

    def is_allowed(self, name, user, forwarded=None):
        request = REQUESTS[name][2] or messages.delete_topic_ids((None, self.doomed_id))
        answer = self.send(request, user, forwarded)
        assert "disconnected" not in answer and "ofEnvelope" not in answer, (name, user, forwarded, answer)
        allowed = not error_codes(answer) & REFUSALS
        if name.startswith("Fetch") and answer["errorCode"] == -1 and not self.is_kraft:
            # Kvorum closes the connection, because CLUSTER_AUTHORIZATION_FAILED would end a broker's process.
            self.cluster.driver.execute("disconnect", address=self.address, client=self.security.client(user))
            allowed = False
        if name.startswith("delete by"):
            new_id = self.create_topic("app-doomed")
            self.expect(f"{name} as {user} or {forwarded} took effect", new_id is not None, allowed)
            self.doomed_id = new_id or self.doomed_id
        return allowed

    def check(self, user, permissions, principal=None):
        principal = principal or self.security.principal(user)
        for name, (key, need, _) in REQUESTS.items():
            expected = need in permissions or need == "nothing"
            self.expect(f"{name} as {user}", self.is_allowed(name, user), expected)
            if key not in NEVER_FORWARDED:
                self.expect(f"{name} for {user}", self.is_allowed(name, "admin", (principal, "127.0.0.1")), expected)
        answer = self.send(messages.describe_quorum(), user, (self.security.principal("admin"), "127.0.0.1"))
        self.expect(f"Envelope from {user}", error_codes(answer), set() if "broker" in permissions else {31})

    def check_all_principals(self):
        self.create_acls(*(acl(self.security.principal(user), *rule)
                           for user, (rules, _) in PRINCIPALS.items() for rule in rules),
                         acl("User:app-billing", "describe", "cluster"))
        for user, (_, permissions) in PRINCIPALS.items():
            self.check(user, permissions)
        self.security.authority.issue("mapped", "/O=Acme/OU=Apps/CN=Billing")
        self.check("mapped", {"describe"}, "User:app-billing")
        self.expect("ACL for the client's address",
                    self.is_allowed("CreateTopics", "admin", (self.security.principal("remote"), ELSEWHERE)), True)

    def check_hidden_details(self):
        for user, visible in (("owner", True), ("creator", False)):
            result = self.send(REQUESTS["CreateTopics"][2], user)["topics"][0]
            self.expect(f"new topic's configs for {user}", (bool(result["configs"]), result["numPartitions"],
                        result.get("topicConfigErrorCode", 0)), (True, 1, 0) if visible else (False, -1, 29))
        for user, name in (("viewer", "app-doomed"), ("nobody", None)):
            answer = self.send(messages.delete_topic_ids((None, self.doomed_id)), user)
            self.expect(f"name of a topic id for {user}", (answer["responses"][0]["name"], "app-doomed" in str(answer)),
                        (name, name is not None))
        answer = self.send(messages.create_topics(messages.topic("app-a", 1, 1), messages.topic("b", 1, 1)), "owner")
        self.expect("one of two topics", {one["name"]: one["errorCode"] for one in answer["topics"]},
                    {"app-a": 0, "b": 29})
        self.expect("authorized operations", self.send(messages.describe_cluster(2, operations=True), "alterer")[
            "clusterAuthorizedOperations"], 1 << 7 | 1 << 8)

    def check_acl_requests(self):
        user = "User:filtered"
        if not self.is_kraft:
            self.cluster.controllers.ctl("acl", "create", "--principal", user, "--operation", "read",
                                         "--resource-type", "entry", "--name", "app/key")
        self.create_acls(acl(user, "read", "topic", "logs"), acl(user, "read", "topic", "lo", "prefixed"),
                         acl(user, "read", "group", "*"), acl(user, "write", "transactional_id", "tx"))
        for fields, names in (({}, ["*", "lo", "logs", "tx"]), ({"name": "logs"}, ["logs"]), ({"name": ""}, []),
                              ({"name": "logs", "pattern": "match"}, ["*", "lo", "logs"]),
                              ({"kind": "topic", "pattern": "prefixed"}, ["lo"]), ({"operation": "write"}, ["tx"])):
            self.expect(f"ACLs of {fields}", [name for name, _ in self.describe_acls(principal=user, **fields)], names)
        answer = self.send(("CreateAcls", {"creations": [
            acl(user, "read", "topic", "logs"), acl(user, "read", "topic", ""), acl(user, "alter", "cluster", "x")]}))
        self.expect("invalid ACLs", [result["errorCode"] for result in answer["results"]], [0, 42, 42])
        answer = self.send(("DeleteAcls", {"filters": [acl_filter(principal=user, kind="group"),
                                                       acl_filter(principal=user), acl_filter(principal="User:x")]}))
        self.expect("deleted ACLs", [sorted(match["resourceName"] for match in result["matchingAcls"])
                                     for result in answer["filterResults"]], [["*"], ["*", "lo", "logs", "tx"], []])
        wait_for(lambda: not self.describe_acls(principal=user), "the ACLs to be deleted")
        if not self.is_kraft:
            self.expect("the entry's ACL remains", "app/key" in self.cluster.controllers.ctl_text("acl", "list"), True)

    def check_allow_everyone(self):
        """An ACL of any principal on a resource ends the open access. `run` never opens the brokers' requests."""
        opened = EVERYTHING if self.is_kraft or not USES_OWN_SETTINGS else EVERYTHING - {"broker"}
        self.check("nobody", opened)
        misses = [("topic", "app-kept2"), ("topic", "app-kept2", "prefixed"), ("topic", "aa", "prefixed"),
                  ("topic", "app-"), ("transactional_id", "*")]
        steps = [([("cluster",), *misses], TOPICS | GROUPS), ([("group", "*")], TOPICS),
                 ([("topic", "app-kept")], {"create topic", *DELETE}), ([APP_TOPICS], set())]
        for number, (resources, permissions) in enumerate(steps):
            self.create_acls(*(acl(f"User:step-{number}", "describe", *resource) for resource in resources))
            if number == 0 and "broker" in opened and not self.is_kraft:
                wait_for(lambda: "disconnected" in self.send(messages.api_versions(), "nobody"),
                         "Kvorum to close the connection that acted as a broker")
            self.check("nobody", permissions)


def main():
    target = clusters.argument_parser(__doc__).parse_args().target
    failures = []
    for allows_everyone in (False, True):
        def configure(security, setting=allows_everyone):
            security.allows_everyone, security.mapping_rules = setting, "RULE:^CN=(.*),OU=Apps,.*$/app-$1/L,DEFAULT"
        with clusters.cluster("permissions", target, 1, min_insync_replicas=1, security="SSL",
                              configure=configure) as cluster, PlaceholderBroker(cluster, 3).unfenced():
            matrix = Matrix(cluster, target == "kraft")
            matrix.create_topic("app-kept")
            matrix.doomed_id = matrix.create_topic("app-doomed")
            if not matrix.is_kraft:
                served = {api["apiKey"] for api in matrix.send(messages.api_versions())["apiKeys"]}
                matrix.expect("APIs", served, {ENVELOPE, *SASL, *(key for key, *_ in REQUESTS.values())})
            if allows_everyone:
                matrix.check_allow_everyone()
            else:
                matrix.check_all_principals()
                matrix.check_hidden_details()
                matrix.check_acl_requests()
            say(f"{matrix.count} checks, {len(matrix.failures)} failed")
            failures += matrix.failures
    print(*failures[:60], sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
