#!/usr/bin/env python3
"""Checks that an example broker from client/examples, in any language, behaves as their README describes.

Usage: broker_test.py BIN_DIR COMMAND...     the broker's flags are appended to COMMAND
"""
import base64
import json
import signal
import sys
import unittest
from pathlib import Path

from harness import FREE_PORTS, Quorum, Sandbox, try_run, wait_for

BIN, COMMAND = Path(sys.argv[1]), sys.argv[2:]
REGISTERED = r"^registered broker 1 with epoch (\d+)$"
APPLIED = r"^applied (\d+) epoch \d+: (\d+) entries$"
# Sessions never expire in this test, so a broker is fenced or replaced only at its own request.
FLAGS = ["--broker-session-timeout-ms", "600000"]


class BrokerTest(unittest.TestCase):
    def start_quorum(self, **options):
        self.quorum = self.enterContext(Quorum(BIN, flags=FLAGS, **options))

    def start_broker(self, *flags):
        self.broker = self.quorum.spawn(*COMMAND, "--id", "1", "--endpoints", self.quorum.endpoints,
                                        *self.quorum.tls_flags("broker-1"), *flags)
        return self.await_serving(1)

    def serving(self):
        return [each["broker_epoch"] for each in self.quorum.ctl("broker", "list")["brokers"] if not each["fenced"]]

    def await_serving(self, registration):
        epoch = self.broker.expect(REGISTERED, registration)
        wait_for(lambda: self.serving() == [epoch], self.broker)
        return epoch

    def write(self, entry_count, *words, stdin=""):
        """Runs a write that waits for the broker, and expects the broker to have `entry_count` entries."""
        answer = self.quorum.ctl(*words, "--wait", "applied", stdin=stdin)["header"]["propagation"]
        self.assertEqual([each["state"] for each in answer["brokers"]], ["STATE_APPLIED"], self.broker)
        count = self.broker.expect(rf"^applied {answer['position']['offset']} epoch \d+: (\d+) entries$")
        self.assertEqual(int(count), entry_count)

    def assert_applied_each_once(self):
        offsets = [int(offset) for offset, _ in self.broker.find(APPLIED)]
        self.assertEqual(offsets, sorted(set(offsets)))

    def test_serves_on_when_each_controller_is_killed_as_the_leader(self):
        self.start_quorum()
        self.quorum.ctl("entry", "put", "in-the-snapshot", "v")
        epoch = self.start_broker()
        for node in (1, 2, 3):  # so one of them takes the broker's stream with it
            if self.quorum.leader() != node:
                self.quorum.ctl("quorum", "transfer-leadership", "--node-id", str(node))
            self.write(2 * node, "entry", "put", f"before-{node}", "v")
            self.quorum.nodes[node].kill()
            self.write(2 * node + 1, "entry", "put", f"after-{node}", "v")
            self.quorum.start(node)
        self.write(6, "entry", "delete", "in-the-snapshot")
        self.assertEqual(self.serving(), [epoch])
        self.assert_applied_each_once()

        self.broker.popen.send_signal(signal.SIGTERM)
        self.assertIn(self.broker.wait(), (0, 128 + signal.SIGTERM), self.broker)  # the second is the JVM's
        self.assertEqual(self.serving(), [])

    def test_registers_again_when_it_is_forgotten_and_makes_way_when_it_is_killed(self):
        self.start_quorum(size=1)
        self.start_broker()
        self.quorum.ctl("backup", "save", self.quorum.folder / "backup")
        self.write(1, "entry", "put", "not-in-the-backup", "v")
        self.quorum.ctl("broker", "unregister", "1", "--yes")
        self.await_serving(2)

        self.quorum.restore(self.quorum.folder / "backup")
        self.quorum.ctl("cluster", "resume", "--trust-backup")
        self.await_serving(3)
        self.broker.expect(r"1 entries\n(?:.*\n)*.*: 0 entries$")
        self.write(1, "entry", "put", "after-the-restore", "v")

        self.broker.kill()
        self.start_broker()

    def test_applies_a_commit_in_parts_whole_over_tls(self):
        self.start_quorum(size=1, secure=True)
        self.start_broker("--until", "end")
        value = base64.b64encode(bytes(60_000)).decode()
        large = {"operations": [{"put_entry": {"key": f"large-{n}", "value": value}} for n in range(20)]}
        self.write(20, "commit", "--file", "-", stdin=json.dumps(large))
        self.assertEqual({count for _, count in self.broker.find(APPLIED)}, {"0", "20"})
        self.assert_applied_each_once()

        self.quorum.ctl("entry", "put", "end", "v")
        self.assertEqual(self.broker.wait(), 0, self.broker)
        self.assertEqual(self.serving(), [])

    def test_returns_a_restarted_follower_to_the_isr(self):
        self.start_quorum(size=1)
        self.start_broker()
        command = [BIN / "demo_broker", "--id", "2", "--endpoints", self.quorum.endpoints]
        follower = self.quorum.spawn(*command)
        wait_for(lambda: len(self.serving()) == 2, follower)
        self.quorum.ctl("topic", "create", "orders", "--assignment", "0:1,2")
        follower.stop()
        wait_for(lambda: self.quorum.ctl("topic", "get", "orders")["partitions"][0]["isr"] == [1], follower)
        self.quorum.spawn(*command)
        wait_for(lambda: self.quorum.ctl("topic", "get", "orders")["partitions"][0]["isr"] == [1, 2], self.broker)

    def test_passes_the_check_through_restarts_and_an_unknown_record(self):
        box = self.enterContext(Sandbox())
        cluster = box.spawn(BIN / "kvorumd", "dev", *FREE_PORTS, "--controllers=3", "--trouble=1",
                            "--trouble-without=leader-down,slow-node,node-behind,lost-answers,cut-commit,cut-snapshot,"
                            "reset,new-generation,go-away,silence,unregister,cut-off")
        endpoints = cluster.expect(r"^kvorumd ready.*clients=(\S+)")
        done = try_run(BIN / "kvorumctl", "--endpoints", endpoints, "broker", "check", "--id=1", "--", *COMMAND,
                       "--id", "1", "--endpoints", endpoints, "--epoch-file", box.folder / "epoch")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_ends_when_its_registration_is_refused_for_good(self):
        self.start_quorum(size=1)
        broker = self.quorum.spawn(*COMMAND, "--id", "-1", "--endpoints", self.quorum.endpoints)
        self.assertNotEqual(broker.wait(), 0)
        broker.expect("INVALID_RE(QUEST|GISTRATION)")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
