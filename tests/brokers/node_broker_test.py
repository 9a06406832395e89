#!/usr/bin/env python3
"""Runs `broker check` on the TypeScript broker, and tests what neither the check nor the fault run covers.

Usage: node_broker_test.py BIN_DIR BROKER_TS
"""
import os
import sqlite3
import sys
import unittest
from contextlib import closing
from pathlib import Path

from harness import Quorum, Sandbox, dev_cluster, run, try_run, wait_for
from message_brokers import TOPIC, MessageBroker, MessageCluster

BIN = Path(sys.argv.pop(1)).resolve()
COMMAND = ["node", sys.argv.pop(1)]


class ClusterTest(unittest.TestCase):
    def setUp(self) -> None:
        self.quorum = self.enterContext(Quorum(BIN, size=1))
        self.cluster = MessageCluster(self.quorum, COMMAND, partition_count=1)

    def test_bad_requests_are_refused_and_change_nothing(self) -> None:
        texts = ["", '\ufefftwo\n"lines" \\ \0 süd', "007", "x" * 65536]
        self.cluster.produce(*texts)
        leader = self.cluster.leader(0)
        self.assertEqual(leader.call("GET", 0, "groups/a"), {"offset": 0})
        self.assertEqual(leader.call("PUT", 0, "groups/a", '{"offset": 2}'), {"offset": 2})
        for status, method, path, body in (
                (400, "POST", "0/messages", bytes(65537)), (400, "POST", "0/messages", b"\xff"),
                (404, "POST", "1/messages", b""), (404, "POST", "x/messages", b""), (400, "DELETE", "0/messages", b""),
                (400, "GET", "0/messages?from=-1", b""), (400, "PUT", "0/groups/a", b"null"),
                (400, "PUT", "0/groups/a", b"{"), (400, "PUT", "0/groups/a", b'{"offset": 5}'),
                (400, "PUT", "0/groups/a%2Fb", b'{"offset": 0}')):
            self.assertEqual(leader.request(method, f"/topics/{TOPIC}/{path}", body)[0], status, (path, body[:20]))
        self.assertEqual(leader.request("POST", "/replicate", b"{}")[0], 400)
        self.assertEqual(leader.call("GET", 0, "groups/a"), {"offset": 2})
        follower = self.cluster.brokers[leader.id % 3 + 1]
        self.assertEqual(follower.request("POST", f"/topics/{TOPIC}/0/messages")[0], 307)
        self.assertEqual(self.cluster.read_from(follower), [texts])

    def test_a_directory_belongs_to_one_broker(self) -> None:
        owner = self.cluster.brokers[1]
        rival = [*COMMAND, "--address", self.quorum.free_address(), "--data", owner.data]
        environment = os.environ | {"KVORUM_ENDPOINTS": self.quorum.endpoints}
        self.assertIn("another process uses", try_run(*rival, "--id=1", env=environment).stderr)
        self.assertEqual(owner.process.stop(), 0, owner.process)
        self.assertIn("belongs to broker 1", try_run(*rival, "--id=4", env=environment).stderr)

    def test_the_longest_log_leads_after_a_restore(self) -> None:
        behind = self.cluster.leader(0)
        self.quorum.ctl("backup", "save", self.quorum.folder / "backup")
        for broker in self.cluster.brokers.values():  # raises the leader epoch beyond that of the backup
            self.cluster.read_from(broker)
        behind.process.stop()
        self.cluster.produce("after the backup")
        self.quorum.restore(self.quorum.folder / "backup")
        behind.start()
        self.cluster.resume()
        self.cluster.produce("after the restore")
        self.assertEqual(self.cluster.read_from(behind), [["after the backup", "after the restore"]])

    def test_a_deleted_topic_is_removed_from_the_disk(self) -> None:
        self.cluster.produce("old")
        self.quorum.ctl("topic", "delete", TOPIC, "--wait=applied")
        for broker in self.cluster.brokers.values():
            self.assertEqual(broker.process.stop(), 0, broker.process)
            with closing(sqlite3.connect(broker.data / "broker.sqlite")) as database:
                self.assertEqual(database.execute("SELECT * FROM messages").fetchall(), [])


class SingleBrokerTest(unittest.TestCase):
    def test_it_connects_with_tls(self) -> None:
        quorum = self.enterContext(Quorum(BIN, size=1, secure=True))
        broker = MessageBroker(quorum, 1, ["env", f"KVORUM_TLS_DIRECTORY={quorum.certificates}/broker-1", *COMMAND])
        wait_for(lambda: any(not each["fenced"] for each in quorum.ctl("broker", "list")["brokers"]), broker.process)
        quorum.ctl("topic", "create", TOPIC, "--wait=applied")
        self.assertEqual(broker.call("POST", 0, "messages", "hello"), {"offset": 0}, broker.process)

    def test_it_refuses_a_certificate_of_another_host(self) -> None:
        quorum = Quorum(BIN, size=1, secure=True)
        self.addCleanup(quorum.close)
        run(BIN / "kvorumctl", "tls", "dev-certificates", quorum.certificates, "--hosts=localhost")
        quorum.start(1)
        broker = MessageBroker(quorum, 1, ["env", f"KVORUM_TLS_DIRECTORY={quorum.certificates}/broker-1", *COMMAND])
        broker.process.expect("127.0.0.1 is not in the cert's list")

    def test_it_passes_the_check(self) -> None:
        os.environ["PATH"] = f"{BIN}:{os.environ['PATH']}"
        with Sandbox() as box, dev_cluster("--controllers=3", "--trouble=1", "--broker-session-timeout-ms=5000",
                                           "--stream-bookmark-interval-ms=300") as cluster:
            address = box.free_address()
            # curl exits with code 0 after a redirect, so the body decides.
            write = f'curl -s --noproxy "*" -d hello "http://{address}/topics/$KVORUM_TOPIC/0/messages" | grep offset'
            report = cluster.ctl("--timeout=1m", "broker", "check", "--id=7", "--write", write, "--", *COMMAND,
                                 "--id=7", "--address", address, "--data", str(box.folder))
        print(report.stdout)
        self.assertEqual(report.returncode, 0, report.stderr)


if __name__ == "__main__":
    unittest.main()
