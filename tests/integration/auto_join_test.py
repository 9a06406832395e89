#!/usr/bin/env python3
"""Tests the setting auto-join with plain processes. Usage: auto_join_test.py BIN_DIR [unittest arguments]"""
import shutil
import sys
import unittest
from pathlib import Path

from harness import Controllers, Sandbox, try_run, wait_for


class JoiningControllers(Controllers):
    """Controllers that all know the first three, as the pods of the chart do."""

    auto_join = True

    def node_flags(self, node):
        addresses = self.listeners["controller"]
        return [f"--auto-join={str(self.auto_join).lower()}", f"--controller-advertised={addresses[node]}",
                "--quorum-bootstrap-servers=" + ",".join(addresses[first] for first in (1, 2, 3))]

    def replace_disks(self, *nodes):
        for node in nodes:
            self.nodes[node].kill()
        for node in nodes:
            shutil.rmtree(self.data_dir(node))
            self.start(node)

    def voters(self):
        return {int(voter["node_id"]): voter["directory_id"] for voter in self.ctl("quorum", "describe")["voters"]}

    def await_voter(self, node):
        wait_for(lambda: self.get(node, "/voterz"), self.nodes[node])

    def is_formatted(self, node):
        return (self.data_dir(node) / "meta.properties").exists()


class AutoJoinTest(unittest.TestCase):
    def setUp(self):
        self.quorum = JoiningControllers(self.enterContext(Sandbox()), BIN_DIR)

    def test_every_lost_disk_is_replaced_and_the_quorum_grows(self):
        self.quorum.init()
        before = self.quorum.voters()
        for node in before:
            self.quorum.ctl("entry", "put", f"before-{node}", "x")
            self.quorum.wait_until_ready()
            self.quorum.replace_disks(node)
            self.quorum.await_voter(node)
        self.quorum.start(6, "--observer")
        wait_for(lambda: self.quorum.is_ready(6), self.quorum.nodes[6])
        for node in 4, 5:
            self.quorum.start(node)
        for node in 4, 5:
            self.quorum.await_voter(node)
        after = self.quorum.voters()
        self.assertEqual(sorted(after), [1, 2, 3, 4, 5])
        self.assertFalse(set(after.values()) & set(before.values()))
        self.assertEqual(self.quorum.ctl_text("entry", "list", "--keys-only").count("before-"), 3)

    def test_empty_directories_found_nothing_and_accept_a_restore(self):
        self.quorum.init()
        self.quorum.ctl("entry", "put", "kept", "value")
        backup = self.quorum.box.folder / "backup"
        self.quorum.ctl("backup", "save", backup)
        for node in 2, 3:
            self.quorum.nodes[node].kill()
        wait_for(lambda: not self.quorum.is_ready(1), "the survivor loses its leader")
        for wiped, reason in ((2, 3), "has no leader"), ((1, 2, 3), "belongs to no cluster yet"):
            self.quorum.replace_disks(*wiped)
            for node in wiped:
                self.quorum.nodes[node].expect(reason)
                self.assertFalse(self.quorum.is_formatted(node))
        self.quorum.ctl("cluster", "init", "--from-backup", backup)
        self.assertIn("value", self.quorum.ctl_text("entry", "get", "kept"))

    def test_an_initial_voter_waits_for_its_initialization(self):
        self.quorum.start(3)
        waiting = shutil.copytree(self.quorum.data_dir(3), self.quorum.box.folder / "waiting")
        self.quorum.nodes[3].kill()
        self.quorum.init()
        self.quorum.nodes[3].kill()
        shutil.rmtree(self.quorum.data_dir(3))
        waiting.rename(self.quorum.data_dir(3))
        self.quorum.launch(3).expect("one of the cluster's initial voters")
        self.assertFalse(self.quorum.is_formatted(3))

    def test_the_leader_needs_the_setting_too(self):
        self.quorum.auto_join = False
        self.quorum.init()
        self.quorum.auto_join = True
        self.quorum.start(4)
        wait_for(lambda: self.quorum.is_ready(4), self.quorum.nodes[4])
        for _ in range(10):  # each write makes the newcomer ask again
            self.quorum.ctl("entry", "put", "key", "x")
        self.assertNotIn(4, self.quorum.voters())
        for node in 1, 2, 3:
            self.quorum.nodes[node].stop()
            self.quorum.start(node)
        self.quorum.await_voter(4)

    def test_incomplete_settings_are_refused(self):
        done = try_run(BIN_DIR / "kvorumd", "run", "--auto-join", "--node-id=1", "--data-dir", self.quorum.data_dir(1))
        self.assertEqual(done.returncode, 1)
        self.assertIn("auto-join needs quorum-bootstrap-servers", done.stderr)
        self.assertFalse(self.quorum.data_dir(1).exists())


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    unittest.main()
