#!/usr/bin/env python3
"""What an operator sees of a failing service, and can do about it. Usage: service_operations_test.py BIN_DIR"""
import importlib
import json
import sys
import threading
import unittest
from pathlib import Path
from typing import Any

from harness import TOP, Quorum, wait_for

BIN = Path(sys.argv.pop(1))
sys.path.insert(0, str(TOP / "client/python"))
kvorum = importlib.import_module("kvorum")
v1 = kvorum.v1
SHARDS = 4
USAGE, CONFLICT = 2, 4


def owned(node: Any) -> list[int]:
    return [index for index in range(SHARDS) if node.owns("carts", index)]


class ServiceOperationsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.quorum = self.enterContext(Quorum(BIN, size=1))
        self.client = self.enterContext(kvorum.Client(self.quorum.endpoints))
        self.quorum.ctl("topic", "create", "carts", "--exclusive", f"-p{SHARDS}")

    def start(self, name: str, address: str = "localhost:1", **options: Any) -> Any:
        node = self.enterContext(kvorum.Node(self.client, name=name, address=address, topics=["carts"], **options))
        wait_for(lambda: node.is_proven)
        return node

    def problems(self) -> list[str]:
        report = json.loads(self.quorum.try_ctl("status", "--output=json").stdout)["health_report"]
        return [each["text"] for each in report.get("problems", [])]

    def test_a_service_without_nodes_is_one_problem(self) -> None:
        self.assertEqual(self.problems(), ["No node serves topic carts."])

    def test_a_wildcard_address_is_reported(self) -> None:
        with self.assertLogs("kvorum", "WARNING"):
            self.start("a", "[::]:80")
        self.assertIn("These nodes of topic carts give routers a wildcard address: a ([::]:80).", self.problems())

    def test_an_exit_in_a_callback_counts_as_a_crash(self) -> None:
        with self.assertRaises(SystemExit):
            kvorum.Node(self.client, address="localhost:1", topics=["carts"], on_gained=lambda _: sys.exit(3)).run()
        wait_for(lambda: 'kvorum_service_crashes_total{topic="carts"} 1' in self.quorum.metrics_page(1))

    def test_partitions_are_parked_released_and_moved(self) -> None:
        a, b = self.start("a"), self.start("b")
        self.quorum.ctl("partition", "park", "carts", "1,2")
        wait_for(lambda: sorted(owned(a) + owned(b)) == [0, 3])
        wait_for(lambda: self.problems() == ["Partitions 1, 2 of topic carts are parked by an operator."])
        self.assertIn('kvorum_service_parked_partitions{topic="carts",parked_by="operator"} 2',
                      self.quorum.metrics_page(1))
        self.quorum.ctl("partition", "release", "carts", "1,2")
        wait_for(lambda: len(owned(a)) == len(owned(b)) == SHARDS // 2)
        moved = owned(a)[0]
        self.quorum.ctl("partition", "move", "carts", str(moved), "--to=b")
        wait_for(lambda: moved in owned(b) and len(owned(a)) == SHARDS // 2)
        self.assertIn("from b to a (cause: levelling)", self.quorum.ctl_text("history", "topic", "carts"))
        self.quorum.nodes[1].expect(f"moving partition {moved} of topic carts from a to b .cause: operator")

    def test_bad_arguments_change_nothing(self) -> None:
        self.start("a")
        self.quorum.ctl("topic", "create", "other", "--exclusive")
        for address in ("localhost:2", "localhost:3"):
            self.start("twin", address)
        for words, message in ((["partition", "park", "carts", "4"], "has no partition 4"),
                               (["partition", "move", "carts", "0", "--to=c"], "no node has the name 'c'"),
                               (["broker", "drain", "a,twin"], "several nodes have the name 'twin'"),
                               (["broker", "get", "--id=-1"], "neither a broker id")):
            result = self.quorum.try_ctl(*words)
            self.assertEqual(result.returncode, USAGE, words)
            self.assertIn(message, result.stderr)
        self.assertIn("a does not serve the topic",
                      self.quorum.try_ctl("partition", "move", "other", "0", "--to=a").stderr)
        self.assertFalse(any(each["drained"] for each in self.quorum.ctl("broker", "list")["brokers"]))

    def test_a_drain_waits_for_the_claims(self) -> None:
        may_load = threading.Event()
        may_load.set()
        a, b = self.start("a"), self.start("b", on_prepare=lambda _: may_load.wait())
        self.addCleanup(may_load.set)
        wait_for(lambda: len(owned(a)) == len(owned(b)) == SHARDS // 2)
        may_load.clear()
        self.quorum.call_timeout_s = 5
        result = self.quorum.try_ctl("broker", "drain", "a", "--require-empty")
        self.assertEqual((result.returncode, len(owned(a))), (CONFLICT, SHARDS // 2), result.stderr)
        may_load.set()
        self.quorum.call_timeout_s = 60
        self.quorum.ctl("broker", "drain", "a", "--require-empty")
        self.assertEqual(owned(a), [])

    def test_a_stream_needs_a_registered_node(self) -> None:
        request = v1.SubscribeRequest(filter={"hosted_by_node": 1_500_000_000, "topic_names": ["carts"]})
        with kvorum.Subscription(self.client, request) as stream:
            wait_for(lambda: "BROKER_ID_NOT_REGISTERED" in stream.last_error)


if __name__ == "__main__":
    unittest.main()
