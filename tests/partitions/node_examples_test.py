#!/usr/bin/env python3
"""Runs the node examples of C++ and Java, and the replicated service. Usage: node_examples_test.py BIN_DIR"""
import sys
import unittest
from pathlib import Path

from example_service import request
from fleet import PYTHON_ENVIRONMENT, Fleet
from harness import TOP, Quorum, wait_for

BIN, EXAMPLES = Path(sys.argv.pop(1)), TOP / "client/examples"


class NodeExamplesTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(Quorum(BIN, size=1))

    def test_cpp_hands_over_to_java(self):
        Fleet(self.quorum).create_shards(4)
        cpp = self.quorum.spawn(BIN / "shard_node", "localhost:1", self.quorum.endpoints)
        cpp.expect("^serving", 4)
        classpath = (BIN.parent / "tests/java/maven/classpath").read_text().strip()
        java = self.quorum.spawn("java", "-cp", classpath, EXAMPLES / "ShardNode.java", "localhost:2",
                                 self.quorum.endpoints)
        java.expect("^serving", 2)
        self.assertEqual(cpp.stop(), 0, cpp)
        java.expect("^serving", 4)
        java.stop()
        self.assertEqual([len(node.find("^stopped")) for node in (cpp, java)], [4, 4])
        self.assertEqual(self.quorum.ctl("broker", "list")["brokers"], [])

    def test_a_replicated_count_survives_the_restart_of_each_node(self):
        addresses, count = {node: self.quorum.free_address() for node in (1, 2)}, 0

        def start(node):
            return self.quorum.spawn(EXAMPLES / "replicated_service.py", str(node), addresses[node],
                                     f"--endpoints={self.quorum.endpoints}", env=PYTHON_ENVIRONMENT)

        def increment(node):
            nonlocal count
            before, count = count, int(wait_for(lambda: request(addresses[node], "POST", "/0"), nodes[node]))
            self.assertGreater(count, before)

        nodes = {node: start(node) for node in addresses}
        wait_for(lambda: Fleet(self.quorum).active_brokers() == {1, 2}, nodes[1])
        self.quorum.ctl("topic", "create", "counters", "--assignment=0:1,2")
        for leader, follower in ((1, 2), (2, 1)):
            wait_for(lambda: self.quorum.ctl("topic", "get", "counters")["partitions"][0]["isr"] == [1, 2])
            increment(leader)
            nodes[leader].kill()
            nodes[leader] = start(leader)
            increment(follower)


if __name__ == "__main__":
    unittest.main()
