#!/usr/bin/env python3
"""Runs the node examples of C++ and Java. Usage: node_examples_test.py BIN_DIR"""
import sys
import unittest
from pathlib import Path

from fleet import Fleet
from harness import TOP, Quorum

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


if __name__ == "__main__":
    unittest.main()
