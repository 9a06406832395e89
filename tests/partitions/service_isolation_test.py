#!/usr/bin/env python3
"""Two services of ephemeral nodes share a secured cluster. Usage: service_isolation_test.py BIN_DIR"""
import importlib
import os
import sys
import unittest
from pathlib import Path

from harness import TOP, Quorum, wait_for

BIN = Path(sys.argv.pop(1))
sys.path.insert(0, str(TOP / "client/python"))
kvorum = importlib.import_module("kvorum")
v1 = kvorum.v1
LEASE_S = 9


class ServiceIsolationTest(unittest.TestCase):
    """The user of each service may serve the topic of its own name."""

    def setUp(self):
        self.quorum = Quorum(BIN, size=1, secure=True, flags=["--stream-max-filters=1"])
        self.quorum.certificate_flags = ["--users=carts,jobs"]
        self.enterContext(self.quorum)
        self.clients, self.nodes = {}, {}
        for name in ("carts", "jobs"):
            self.quorum.ctl("topic", "create", name, "--exclusive", "-p3")
            self.quorum.ctl("acl", "create", *self.rule(name, name))
            tls = kvorum.Tls(str(self.quorum.certificates / name))
            self.clients[name] = self.enterContext(kvorum.Client(self.quorum.endpoints, tls=tls))
            self.nodes[name] = [kvorum.Node(self.clients[name], address="localhost:1", topics=[name]) for _ in range(3)]
            for node in self.nodes[name]:
                self.addCleanup(node.__enter__().__exit__, "its error is not raised")
            wait_for(lambda: all(map(any, self.grants(name))) and all(node.is_connected for node in self.nodes[name]))

    @staticmethod
    def rule(user, topic):
        return f"--principal=User:{user}", "--operation=cluster-action", "--resource-type=topic", f"--name={topic}"

    def grants(self, name):
        return [[node.grant_of(name, partition) for partition in range(3)] for node in self.nodes[name]]

    def identity(self, name):
        broker = next(each for each in self.quorum.ctl("broker", "list")["brokers"] if each["topics"] == [name])
        return {"broker_id": broker["broker_id"], "broker_epoch": int(broker["broker_epoch"])}

    def subscribe(self, request):
        with kvorum.Cache(self.clients["jobs"], request) as cache:
            return cache.snapshot()

    def assert_refused(self, call, request, code="PERMISSION_DENIED"):
        with self.assertRaises(kvorum.CallError, msg=request) as refusal:
            call(request)
        self.assertEqual(refusal.exception.code, code, request)

    def test_a_service_cannot_claim_read_or_disturb_the_other(self):
        before, jobs = self.grants("carts"), self.clients["jobs"]
        own, other, lease = self.identity("jobs"), self.identity("carts"), {"seconds": LEASE_S}
        process = {"incarnation_id": os.urandom(16), "endpoints": [{"name": "A", "host": "localhost", "port": 1}]}
        self.assert_refused(jobs.register_broker, v1.RegisterBrokerRequest(
            **process, broker_id=-1, ephemeral_lease=lease, topics=["jobs", "carts"]))
        self.assert_refused(jobs.claim_partitions, v1.ClaimPartitionsRequest(**own, lease=lease, topics=["carts"]),
                            "INVALID_ARGUMENT")
        self.assert_refused(jobs.get_topic, v1.GetTopicRequest(topic={"name": "carts"}))
        for identity in (own, other):
            node = identity["broker_id"]
            self.assert_refused(jobs.register_broker, v1.RegisterBrokerRequest(**process, broker_id=node))
            self.assert_refused(jobs.heartbeat, v1.HeartbeatRequest(**identity, want_fence=True))
            self.assert_refused(jobs.drain_broker, v1.DrainBrokerRequest(broker_id=node))
            self.assert_refused(self.subscribe, v1.SubscribeRequest(**identity))
            self.assert_refused(self.subscribe,
                                v1.SubscribeRequest(filter={"hosted_by_node": node, "topic_names": ["carts"]}))
        self.quorum.ctl("acl", "create", *self.rule("jobs", "carts"))
        self.assert_refused(jobs.claim_partitions, v1.ClaimPartitionsRequest(**other, lease=lease))
        self.assertEqual(self.grants("carts"), before)

    def test_a_service_cannot_end_the_lease_of_an_unregistered_node(self) -> None:
        other = self.identity("carts")
        self.quorum.ctl("broker", "unregister", str(other["broker_id"]), "--yes")
        self.assert_refused(self.clients["jobs"].claim_partitions, v1.ClaimPartitionsRequest(
            **other, lease={"seconds": LEASE_S}, has_exited=True, highest_token=2**63 - 1))

    def test_a_node_reads_only_its_partitions_and_delays_no_write(self):
        selection = {"hosted_by_node": self.identity("jobs")["broker_id"], "topic_names": ["jobs"]}
        self.quorum.ctl("credential", "set", "someone", "--password-file=-", "--wait=applied", stdin="a long password")
        seen = self.subscribe(v1.SubscribeRequest(filter=selection))
        self.assertEqual({name: len(topic.partitions) for name, topic in seen.topics.items()}, {"jobs": 1})
        self.assertFalse(seen.credentials or seen.acls or seen.brokers)
        secrets = {"kinds": ["user_scram_credential"]}
        self.assert_refused(self.subscribe, v1.SubscribeRequest(filter=secrets))
        for wider in ({**selection, **secrets}, {**selection, "topic_names": []},
                      {**selection, "topic_prefixes": ["c"]}):
            self.assert_refused(self.subscribe, v1.SubscribeRequest(filter=wider), "INVALID_ARGUMENT")

    def test_a_revoked_permission_ends_the_renewals(self):
        before, own = self.grants("carts"), self.identity("jobs")
        self.quorum.ctl("acl", "delete", *self.rule("jobs", "jobs"), "--yes")
        self.assert_refused(self.clients["jobs"].claim_partitions,
                            v1.ClaimPartitionsRequest(**own, lease={"seconds": LEASE_S}))
        wait_for(lambda: all(node.error for node in self.nodes["jobs"]) and not any(map(any, self.grants("jobs"))))
        self.assertEqual(self.grants("carts"), before)


if __name__ == "__main__":
    unittest.main()
