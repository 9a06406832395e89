#!/usr/bin/env python3
"""Takes client/examples/sharded_service.py through failures and changes. Usage: sharded_service_test.py BIN_DIR"""
import json
import sys
import threading
import unittest
from pathlib import Path

from example_service import KEYS, SHARDS, ExampleService, allow_service
from fleet import start_witness
from harness import Quorum, Relay, wait_for

BIN = Path(sys.argv.pop(1))


class ShardedServiceTest(unittest.TestCase):
    def test_needs_no_repair_with_one_certificate(self):
        quorum = Quorum(BIN, secure=True)
        quorum.certificate_flags = ["--users=visits"]
        service, endpoint = ExampleService(self.enterContext(quorum)), quorum.addresses[1]
        allow_service(quorum, "visits", "shards")
        service.create_topic()
        service.start(1, endpoint)
        with service.traffic():
            for node in (2, 3):
                service.start(node, endpoint)
            service.await_shares(1, 2, 3)
            for node in (1, 2, 3):
                service.stop(node)
                service.await_shares(*{1, 2, 3} - {node})
                service.start(node, endpoint)
                service.await_shares(1, 2, 3)
        for node in (1, 2, 3):
            service.nodes[node].kill()
        for node in (1, 2, 3):
            service.start(node, endpoint)
        service.await_shares(1, 2, 3)
        quorum.nodes[1].kill()  # the only controller that these nodes were given
        service.start(4, quorum.addresses[2])
        service.await_shares(1, 2, 3, 4)
        service.nodes[1].kill()
        service.await_shares(2, 3, 4)
        self.assertIn("data plane healthy", quorum.try_ctl("status").stdout)

    def test_a_cut_off_node_stops_before_its_successor_starts(self):
        quorum, link = self.enterContext(Quorum(BIN, size=1)), threading.Event()
        service = ExampleService(quorum)
        link.set()
        service.start(1, quorum.enter_context(Relay(quorum.endpoints, link)).address)
        service.start(2, quorum.endpoints)
        service.create_topic()
        service.await_shares(1, 2)
        link.clear()
        service.await_shares(2)
        self.assertEqual(service.served_by(1), set())

    def test_a_standby_continues_from_the_checkpoint_after_a_witnessed_crash(self):
        def is_protected():
            owners = [each["owner"] for each in quorum.ctl("topic", "get", "shards")["partitions"]]
            return all(each["is_standby_prepared"] for each in owners) and any(each.get("load") for each in owners)

        quorum = self.enterContext(Quorum(BIN, size=1))
        service, path = ExampleService(quorum), quorum.folder / "witness"
        start_witness(quorum, path)
        service.start(1, quorum.endpoints, "--capacity=3", f"--witness={path}")
        service.start(2, quorum.endpoints, "--capacity=1")
        service.create_topic("--config=standby=true")
        wait_for(lambda: [len(service.served_by(node)) for node in (1, 2)] == [9, 3], service.nodes[1])
        wait_for(lambda: service.served_by(1) and is_protected(), service.nodes[1])
        for key in KEYS:
            service.ask_owner("POST", key)
        wait_for(lambda: len(quorum.ctl("entry", "list", "--namespace=shards")["entries"]) == SHARDS)
        service.nodes[1].kill()
        self.assertEqual([json.loads(service.ask_owner("GET", key))["visits"] for key in KEYS], [1] * SHARDS)


if __name__ == "__main__":
    unittest.main()
