#!/usr/bin/env python3
"""Reassignments, elections and drains, with real brokers."""
import json
import sys
import unittest
from pathlib import Path

from harness import TOP, wait_for
from shell_case import ShellCase

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402


def moves(*partitions, **fields):
    return json.dumps({"version": 1, "partitions": list(partitions), **fields})


class BrokersCase(ShellCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.brokers = {broker: cls.quorum.spawn("demo_broker", "--id", str(broker), "--print-updates", "0",
                                                "--maintain-isr", "0")
                       for broker in (1, 2, 3)}
        wait_for(lambda: sum(not b["fenced"] for b in cls.quorum.ctl("broker", "list")["brokers"]) == 3)

    def partitions(self, topic, field):
        return [partition[field] for partition in self.ask(f"topic describe {topic}")["partitions"]]

    def report_in_sync(self, topic):
        """Reports all replicas of partition 0 as in sync, in place of its leader."""
        epochs = {broker["broker_id"]: int(broker["broker_epoch"]) for broker in self.ask("broker list")["brokers"]}
        described = self.ask(f"topic describe {topic}")
        now = described["partitions"][0]
        item = {"topic_id": described["topic"]["topic_id"], "leader_epoch": now["leader_epoch"],
                "partition_epoch": now["partition_epoch"], "leader_recovery_state": now["leader_recovery_state"],
                "new_isr": [{"broker_id": broker, "broker_epoch": epochs[broker]} for broker in now["replicas"]]}
        with kvorum.Client(self.quorum.endpoints, timeout=40) as client:
            client.alter_partition(kvorum.v1.AlterPartitionRequest(
                broker_id=now["leader"], broker_epoch=epochs[now["leader"]], partitions=[item]))

    def move_and_wait(self, topic, command):
        waiter = self.quorum.spawn("kvorumctl", *command.split())
        waiter.expect("0 of 1 moves finished")
        self.report_in_sync(topic)
        self.assertEqual(waiter.wait(), 0, waiter)
        waiter.expect("1 of 1 moves finished")


class PartitionsTest(BrokersCase):
    def test_a_file_with_any_error_starts_nothing(self):
        self.ctl("topic create whole --assignment 0:1 --assignment 1:1")
        good = {"topic": "whole", "partition": 0, "replicas": [2]}
        other = good | {"partition": 1}
        for wrong, code, place in ((other | {"topic": "typo"}, 3, "partitions[1]: "),
                                   (other | {"replicas": [99]}, 1, "partitions[1]: "),
                                   (other | {"partition": "one"}, 2, "partitions[1].partition: "),
                                   (other | {"replicas": [1, 2.5]}, 2, "partitions[1].replicas[1]: "),
                                   (other | {"log_dirs": ["/disk2"]}, 2, "partitions[1].log_dirs[0]: "),
                                   (other | {"log_dirs": []}, 2, "partitions[1].log_dirs: "),
                                   (good, 2, "same partition as partitions[0]"), (7, 2, "partitions[1]: ")):
            self.assertIn(place, self.ctl("partition reassign --file -", code, moves(good, wrong)))
        twice = moves(good, other).replace('"partition": 1', '"partition": 5, "partition": 1')
        self.assertIn("partition: appears twice in list item 1", self.ctl("partition reassign --file -", 2, twice))
        self.assertIn("version", self.ctl("partition reassign --file -", 2, moves(good, version=2)))
        self.assertEqual(self.partitions("whole", "replicas"), [[1], [1]])
        said = self.ctl("partition reassign --file - 2>&1", stdin=moves(good | {"log_dirs": ["any"], "throttle": 1}))
        self.assertIn("partitions[0].throttle: ignoring", said)
        self.assertIn(2, self.partitions("whole", "replicas")[0])

    def test_a_move_is_awaited_and_rolled_back(self):
        self.ctl("topic create back --assignment 0:1,2")
        self.ctl("partition reassign back:0=3,2 --rollback-file undo.json --dry-run")
        self.assertFalse(Path("undo.json").exists())
        self.move_and_wait("back", "partition reassign back:0=3,2 --rollback-file undo.json --wait finished")
        self.assertEqual(self.partitions("back", "replicas"), [[3, 2]])
        self.assertIn("exists", self.ctl("partition reassign back:0=1 --rollback-file undo.json", 2))
        self.move_and_wait("back", "--wait finished partition reassign --file undo.json")
        self.assertEqual(self.partitions("back", "replicas"), [[1, 2]])
        self.ctl("broker drain 1 --wait finished", 2)

    def test_familiar_verbs_and_flags(self):
        self.ctl("topic create known -p 2 -r 3")
        self.ctl("topic add-partitions known --num 3")
        self.ctl("topic add-partitions known -p 6")
        self.assertEqual([len(replicas) for replicas in self.partitions("known", "replicas")], [3] * 6)
        self.assertIn("broker 2", self.ctl("broker describe 2"))

    def test_a_dry_run_deletes_nothing(self):
        holder = self.quorum.spawn("kvorumctl", "session", "keep", "--ttl", "1h")
        session = holder.expect(r"^\S+$")
        self.sh("""kvorumctl topic create kept; kvorumctl entry put kept 1; kvorumctl context set kept --endpoints a:1
                   kvorumctl quota set --user u producer_byte_rate=1; echo secret | kvorumctl credential set u \\
                   --password-file -""")
        for deletion, listing, name in (("topic delete kept", "topic", "kept"), ("entry delete kept", "entry", "kept"),
                                        ("entry delete --prefix ke --yes", "entry", "kept"),
                                        ("quota unset --user u producer_byte_rate", "quota", "producer_byte_rate"),
                                        ("credential delete u", "credential", "256"),
                                        ("context delete kept", "context", "kept"),
                                        (f"session close {session}", "session", session),
                                        ("broker unregister 3", "broker", " 3  active")):
            self.assertIn("would", self.ctl(f"{deletion} --dry-run"))
            self.assertIn(name, self.ctl(f"{listing} list"))

    def test_waiting_ends_with_a_timeout_or_a_cancellation(self):
        self.ctl("topic create stuck --assignment 0:3")
        waiter = self.quorum.spawn("kvorumctl", "partition", "reassign", "stuck:0=2", "--wait", "finished")
        waiter.expect("0 of 1 moves finished")
        self.assertIn("moves continue", self.ctl("partition reassignments --wait finished --timeout 2s", 6))
        self.ctl("partition reassign stuck:0 --cancel")
        self.assertEqual(waiter.wait(), 4)


class PreferredElectionTest(BrokersCase):
    def test_drain_warns_and_elect_covers_all_topics(self):
        self.ctl("topic create single --assignment 0:1")
        for topic in ("first", "second"):
            self.ctl(f"topic create {topic} --assignment 0:1,2")
        self.assertIn("warning: broker 1 still leads", self.ctl("broker drain 1 -o json 2>&1"))
        self.ctl("broker drain 1 --require-empty", 4)
        self.ctl("broker undrain 1")
        self.ctl("partition elect", 2)
        self.assertIn("topic first partition 0: broker 1 would lead", self.ctl("partition elect --all --dry-run"))
        self.assertEqual(self.partitions("first", "leader"), [2])
        self.ctl("partition elect --all")
        self.assertEqual(self.partitions("first", "leader") + self.partitions("second", "leader"), [1, 1])


class UncleanElectionTest(BrokersCase):
    def test_all_topics_are_listed_and_need_a_confirmation(self):
        self.ctl("topic create lost --assignment 0:1")
        self.ctl("partition reassign lost:0=1,2")
        self.brokers[1].kill()
        self.ctl("broker unregister 1 --yes")
        self.assertIn("topic lost partition 0: broker 2 would lead", self.ctl("partition elect --all --unclean", 2))
        self.assertEqual(self.partitions("lost", "leader"), [-1])
        self.ctl("partition elect --all --unclean --yes")
        self.assertEqual(self.partitions("lost", "leader"), [2])


if __name__ == "__main__":
    unittest.main()
