#!/usr/bin/env python3
"""Tests the example broker's manual page, refusals and files, and runs `broker check` on it.

Usage: example_broker_test.py BIN_DIR
"""
import os
import re
import sys
import unittest
from pathlib import Path

from harness import TOP, Quorum, Sandbox, dev_cluster, try_run, wait_for
from message_brokers import TOPIC, MessageCluster

BIN = Path(sys.argv.pop(1)).resolve()
PROGRAM = BIN / "go_example_broker"


class ExampleBrokerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.quorum = self.enterContext(Quorum(BIN, size=1))
        self.cluster = MessageCluster(self.quorum, [PROGRAM, "serve"], partition_count=1)

    def test_the_manual_prints_what_it_shows(self) -> None:
        page = (TOP / "docs/development/example-broker.md").read_text(encoding="utf-8")
        addresses = ",".join(broker.address for broker in self.cluster.brokers.values())
        steps = re.findall(r"```sh\n(.*?)```\s+```text\n(.*?)```", page, re.DOTALL)
        self.assertEqual(len(steps), 2)
        for commands, output in steps:
            commands = re.sub(r"broker (produce|consume)", rf"{PROGRAM} \1 --brokers {addresses}", commands)
            self.assertEqual(self.quorum.shell(commands), output)

    def test_bad_requests_are_refused_and_change_nothing(self) -> None:
        texts = ["", 'two\n"lines" \\ \0 süd', "x" * 65536]
        self.cluster.produce(*texts)
        leader = self.cluster.leader(0)
        stored = leader.read_all(0)
        self.assertEqual(list(dict.fromkeys(stored)), texts)  # a retry can store a message twice
        for status, method, path, body in (
                (400, "POST", "0/messages", bytes(65537)), (400, "POST", "0/messages", b"\xff"),
                (404, "POST", "1/messages", b""), (404, "POST", "x/messages", b""), (400, "POST", "0/replica", b"{}"),
                (400, "GET", "0/messages?from=-1", b""), (400, "PUT", "0/groups/a", b"{}"),
                (400, "PUT", "0/groups/a", b'{"offset": %d}' % (len(stored) + 1)),
                (400, "PUT", "0/groups/a%2Fb", b'{"offset": 0}')):
            self.assertEqual(leader.request(method, f"/topics/{TOPIC}/{path}", body)[0], status, (path, body[:20]))
        self.assertEqual(leader.call("GET", 0, "groups/a"), {"offset": 0})
        follower = self.cluster.brokers[leader.id % 3 + 1]
        self.assertEqual(follower.request("POST", f"/topics/{TOPIC}/0/messages")[0], 307)
        self.assertEqual(self.cluster.read_from(follower), [stored])
        rival = try_run(PROGRAM, "serve", "--id=4", "--address", self.quorum.free_address(), "--data", leader.data)
        self.assertIn("give each broker its own directory", rival.stderr)

    def test_a_damaged_replica_is_not_elected_and_is_repaired(self) -> None:
        self.cluster.produce("first", "second")
        for broker in self.cluster.brokers.values():
            self.assertEqual(broker.process.stop(), 0, broker.process)
        damaged = self.cluster.brokers[3]  # the last leader
        [file] = damaged.data.glob("*.log")
        file.write_text(file.read_text().replace("first", "frist"))
        damaged.start().expect("damaged at offset 0")
        wait_for(lambda: not self.quorum.ctl("broker", "get", "3")["broker"]["fenced"], damaged.process)
        for broker_id in (1, 2):
            self.cluster.brokers[broker_id].start()
        self.assertEqual(self.cluster.read_from(damaged), [["first", "second"]])

    def test_the_longest_log_leads_after_a_restore(self) -> None:
        behind = self.cluster.leader(0)
        self.quorum.ctl("backup", "save", self.quorum.folder / "backup")
        behind.process.stop()
        self.cluster.produce("after the backup")
        self.quorum.restore(self.quorum.folder / "backup")
        behind.start()
        self.cluster.resume()
        self.cluster.produce("after the restore")
        self.assertEqual(self.cluster.read_from(behind), [["after the backup", "after the restore"]])


class BrokerCheckTest(unittest.TestCase):
    def test_it_passes(self) -> None:
        os.environ["PATH"] = f"{BIN}:{os.environ['PATH']}"
        with Sandbox() as box, dev_cluster("--controllers=3", "--trouble=1", "--broker-session-timeout-ms=5000",
                                           "--stream-bookmark-interval-ms=300") as cluster:
            address = box.free_address()
            report = cluster.ctl("--timeout=1m", "broker", "check", "--id=7", "--", str(PROGRAM), "serve", "--id=7",
                                 "--address", address, "--data", str(box.folder))
        print(report.stdout)
        self.assertEqual(report.returncode, 0, report.stderr)


if __name__ == "__main__":
    unittest.main()
