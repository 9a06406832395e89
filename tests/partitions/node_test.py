#!/usr/bin/env python3
"""Scenarios that the nodes and the router of every client library must pass.

Usage: node_test.py BIN_DIR cpp|python|java|go
"""
import json
import random
import re
import signal
import sys
import unittest
import zlib
from pathlib import Path

from fleet import Fleet
from harness import Quorum, wait_for

BIN, LANGUAGE = Path(sys.argv.pop(1)), sys.argv.pop(1)
# Sessions and long leases outlast every wait, so an expiry cannot make a scenario pass.
SHORT_LEASE_S, LONG_LEASE_S = 3, 600
FLAGS = ["--broker-session-timeout-ms=600000", "--max-lease-ms=600000"]


def needs_fixed_ids(test):
    """Leaves a scenario out for Go, whose Node is always ephemeral."""
    return None if LANGUAGE == "go" else test


class Scenario(unittest.TestCase):
    def start(self, *leases, size=1, flags=FLAGS, traits=""):
        self.quorum = self.enterContext(Quorum(BIN, size=size, flags=flags))
        self.fleet = Fleet(self.quorum)
        return [self.fleet.add(LANGUAGE, lease, traits=traits) for lease in leases]

    def tearDown(self):
        self.assertEqual(self.fleet.violations(), [])

    def until(self, look):
        return wait_for(look, self.fleet)

    def owners(self, field):
        return [each["owner"][field] for each in self.quorum.ctl("topic", "get", "shards")["partitions"]]

    def status(self):
        return " ".join(self.quorum.try_ctl("status").stdout.split())

    def assert_orderly_moves(self, count):
        self.assertEqual([old.lost < new.gained for old, new in self.fleet.hand_overs()], [True] * count)


class NodeTest(Scenario):
    def test_planned_changes_wait_for_on_lost(self):
        [a] = self.start(LONG_LEASE_S)
        self.fleet.create_shards()
        self.fleet.await_shares(a)
        self.assertEqual(a.ask("route", "123456789"), [str(0xCBF43926 % 6), a.address])  # CRC-32's check value
        a.ask("block")
        b = self.fleet.add(LANGUAGE, LONG_LEASE_S)
        # It serves the other two until their on_lost is next. Go closes all shards at once.
        self.until(lambda: len(a.owned()) == (3 if LANGUAGE == "go" else 5))
        self.assertEqual(b.owned(), {})
        a.ask("unblock")
        self.fleet.await_shares(a, b)
        self.quorum.ctl("broker", "drain", b.broker_id())
        self.fleet.await_shares(a)
        self.quorum.ctl("broker", "undrain", b.broker_id())
        self.fleet.await_shares(a, b)
        a.stop()
        self.fleet.await_shares(b)
        self.assert_orderly_moves(12)

    def test_only_claims_keep_a_cut_off_node_from_overlapping_with_its_successor(self):
        a, b = self.start(SHORT_LEASE_S, LONG_LEASE_S)
        self.fleet.create_shards()
        self.fleet.create_counters(1)
        self.fleet.await_shares(a, b)
        self.until(lambda: a.owned("counters"))
        a.link.clear()
        fixed_ids = [] if LANGUAGE == "go" else [a.id]  # an ephemeral node's registration ends with its lease
        for broker in (*fixed_ids, a.replica_id):
            self.quorum.ctl("broker", "drain", str(broker))
        self.until(lambda: (a.owned(), len(b.owned())) == ({}, 6))
        self.until(lambda: all(tenure.lost for tenure in a.tenures("shards")))
        self.until(lambda: b.owned("counters") and a.owned("counters"))
        self.assertTrue(self.fleet.violations("counters"))
        a.link.set()
        for broker in fixed_ids:
            self.quorum.ctl("broker", "undrain", str(broker))
        self.fleet.await_shares(a, b)

    def test_a_paused_or_stuck_node_loses_its_partitions_and_returns(self):
        a, b = self.start(SHORT_LEASE_S, LONG_LEASE_S)
        self.fleet.create_shards()
        self.fleet.await_shares(a, b)
        a.process.freeze()
        self.fleet.await_shares(b)
        a.link.clear()
        a.process.popen.send_signal(signal.SIGCONT)
        self.assertEqual(a.owned(), {})
        a.link.set()
        self.fleet.await_shares(a, b)
        a.ask("block")
        self.quorum.ctl("broker", "drain", a.broker_id())
        self.fleet.await_shares(b)
        a.ask("unblock")
        if LANGUAGE != "go":  # the drain of an ephemeral node ends with its lease
            self.quorum.ctl("broker", "undrain", a.broker_id())
        self.fleet.await_shares(a, b)

    def test_a_failed_on_gained_declines_only_that_partition(self):
        [a] = self.start(LONG_LEASE_S)
        a.ask("refuse", 4)
        self.fleet.create_shards()
        self.until(lambda: list(a.owned()) == [0, 1, 2, 3, 5])
        self.until(lambda: "topic shards: 4." in self.status())
        a.ask("refuse", -1)
        self.fleet.await_shares(a)

    def test_a_node_is_proven_only_by_an_open_partition(self):
        a, b = self.start(LONG_LEASE_S, LONG_LEASE_S, traits="ephemeral")
        self.assertEqual(b.ask("proven"), ["proven"], "there is no topic")
        self.quorum.ctl("broker", "drain", b.broker_id())
        self.fleet.create_shards(2, "--config=levelling.delay.ms=600000")
        self.fleet.await_shares(a, count=2)
        b.ask("refuse", 1)
        self.quorum.ctl("broker", "undrain", b.broker_id())
        self.until(lambda: not b.ask("proven") and not b.ask("ready"))
        b.ask("refuse", -1)
        self.until(lambda: b.ask("proven") and b.ask("ready") and b.owned(count=2))

    def test_tokens_rise_across_a_restore(self):
        [a] = self.start(SHORT_LEASE_S, flags=[f"--max-lease-ms={SHORT_LEASE_S * 1000}"])
        self.fleet.create_shards()
        self.quorum.ctl("backup", "save", self.quorum.folder / "backup")
        before = self.until(a.owned)
        self.quorum.restore(self.quorum.folder / "backup")
        self.quorum.ctl("cluster", "resume", "--trust-backup")
        self.until(lambda: sum(token > max(before.values()) for token in a.owned().values()) == 6)

    @needs_fixed_ids
    def test_a_node_stops_at_a_replicated_topic(self):
        [a] = self.start(LONG_LEASE_S)
        self.quorum.ctl("topic", "create", "shards")
        self.until(lambda: "'shards' is replicated" in " ".join(a.ask("errors")))
        self.until(lambda: a.id not in self.fleet.active_brokers())

    def test_a_replicated_node_stops_at_an_exclusive_topic(self):
        [a] = self.start(LONG_LEASE_S)
        self.quorum.ctl("topic", "create", "counters", "--exclusive")
        self.until(lambda: "'counters' is exclusive" in " ".join(a.ask("errors")))
        self.until(lambda: a.replica_id not in self.fleet.active_brokers())

    def test_a_write_needs_the_committed_and_the_proposed_isr(self):
        a, _, c = self.start(*[LONG_LEASE_S] * 3)
        self.fleet.create_counters(1, "--config=min.insync.replicas=2")
        token, epoch = self.until(lambda: a.owned("counters"))[0], int(c.ask("epoch")[0])
        a.link.clear()
        self.assertEqual(a.report("lagging", 0, token, 103), {101, 102, 103})
        a.link.set()
        self.until(lambda: a.report("required", 0, token) == {101, 102})
        a.link.clear()
        self.assertEqual(a.report("caught-up", 0, token + 1, 103, epoch), set())
        self.assertEqual(a.report("caught-up", 0, token, 103, epoch - 1), {101, 102})
        self.assertEqual(a.report("caught-up", 0, token, 103, epoch), {101, 102, 103})
        a.link.set()
        self.until(lambda: a.report("lagging", 0, token, 102) == {101, 103})
        self.until(lambda: a.report("lagging", 0, token, 103) == set())

    def test_a_crashed_leader_is_fenced_early_and_a_last_replica_must_recover(self):
        a, b = self.start(LONG_LEASE_S, LONG_LEASE_S)
        self.fleet.create_counters(1, "--wait=applied")
        a.kill()
        self.until(lambda: b.owned("counters"))
        b.kill()
        b.start()
        token = self.until(lambda: b.owned("counters"))[0]
        self.assertEqual(b.report("required", 0, token), set())
        self.until(lambda: b.report("recovered", 0, token) == {102})

    def test_the_guard_of_a_deposed_leader_fails(self):
        def write(guard):
            condition = dict(zip(("topic_id", "partition_index", "leader_epoch"), guard))
            file = self.quorum.folder / "commit.json"
            file.write_text(json.dumps({"operations": [{"put_entry": {"key": "offset"}}],
                                        "preconditions": [{"partition_leader": condition}]}))
            return self.quorum.try_ctl("commit", "--file", file)

        a, b = self.start(LONG_LEASE_S, LONG_LEASE_S)
        self.fleet.create_counters(1, "--wait=applied")
        self.until(lambda: a.owned("counters"))
        old = a.ask("guard")
        self.assertEqual(write(old).returncode, 0)
        self.quorum.ctl("broker", "drain", str(a.replica_id))
        self.until(lambda: b.owned("counters"))
        self.assertIn("is no longer led in epoch", write(old).stderr)
        self.assertEqual(write(b.ask("guard")).returncode, 0)

    def test_one_address_is_enough(self):
        self.start(size=3)
        leader = self.quorum.leader()
        a = self.fleet.add(LANGUAGE, LONG_LEASE_S, self.quorum.addresses[leader], relayed=False)
        self.until(lambda: all("DescribeCluster" in self.quorum.metrics_page(node) for node in self.quorum.nodes))
        self.quorum.nodes[leader].kill()
        self.fleet.create_shards()
        self.fleet.await_shares(a)


class SlowCallbackTest(Scenario):
    @needs_fixed_ids
    def test_a_queue_of_slow_callbacks_does_not_end_the_lease(self):
        [a] = self.start(SHORT_LEASE_S)
        self.fleet.create_shards(40)
        self.fleet.await_shares(a, count=40)
        a.ask("delay", "lost", 400)  # for 20 moves, that is more than two leases
        b = self.fleet.add(LANGUAGE, LONG_LEASE_S)
        self.fleet.await_shares(a, b, count=40)
        a.ask("delay", "lost", 250)
        a.stop()
        self.fleet.await_shares(b, count=40)
        self.assert_orderly_moves(40)
        self.assertEqual([each["topics"] for each in self.quorum.ctl("broker", "list")["brokers"]],
                         [["shards"], ["shards"], ["counters"], ["counters"]])

    def test_a_rolling_deploy_with_random_durations_loads_each_shard_once(self):
        draws, traits = random.Random(LANGUAGE), "ephemeral concurrent prepares"
        pods = self.start(LONG_LEASE_S, LONG_LEASE_S, traits=traits)
        self.fleet.create_shards(8, "--config=levelling.delay.ms=600000")
        self.fleet.await_shares(*pods, count=8)
        for _ in range(2):
            pods.append(self.fleet.add(LANGUAGE, LONG_LEASE_S, traits=traits))
            for pod, callback in ((pods[-1], "prepare"), (pods[0], "lost"), (pods[-1], "gained")):
                pod.ask("delay", callback, draws.randrange(3000))
            pods.pop(0).stop()
        self.fleet.await_shares(*pods, count=8)
        self.assert_orderly_moves(8)
        self.assertEqual([len(pod.process.find("^prepared")) for pod in self.fleet.members], [4] * 4)
        self.assertEqual(sum(each["ephemeral"] for each in self.quorum.ctl("broker", "list")["brokers"]), 2)
        self.until(lambda: "node-4 open" in " ".join(self.quorum.ctl_text("topic", "get", "shards").split()))

    def test_the_owner_serves_while_its_successor_prepares_or_declines(self):
        a, b = self.start(LONG_LEASE_S, SHORT_LEASE_S, traits="prepares")
        self.quorum.ctl("broker", "drain", b.broker_id())
        self.fleet.create_shards(2)
        self.fleet.await_shares(a, count=2)
        tokens = a.owned()
        b.ask("hang", 1)
        self.quorum.ctl("broker", "undrain", b.broker_id())
        self.until(lambda: "Node node-2 failed to open" in self.status())
        self.quorum.ctl("broker", "drain", b.broker_id())
        self.assertEqual(a.owned(), tokens)
        b.ask("hang", -1)
        b.process.expect("^cancelled 1")

    def test_a_stopping_node_waits_only_so_long_for_its_successor(self):
        a, b = self.start(SHORT_LEASE_S, LONG_LEASE_S, traits="prepares")
        self.fleet.create_shards(2)
        self.fleet.await_shares(a, b, count=2)
        b.ask("hang", *a.owned())
        a.stop()
        b.ask("hang", -1)
        self.fleet.await_shares(b, count=2)
        self.assertIn("data plane healthy", self.status())

    def test_a_hung_on_gained_is_reported_and_delays_no_other_shard(self):
        [a] = self.start(SHORT_LEASE_S)
        a.ask("hang", 1)
        self.fleet.create_shards()
        self.until(lambda: 'Partition 1 of topic shards is in the state "opening" on node-1' in self.status())
        b = self.fleet.add(LANGUAGE, LONG_LEASE_S)
        if LANGUAGE == "go":  # a hung handler blocks no other, so the shares are equal
            self.until(lambda: (len(a.owned()), len(b.owned())) == (2, 3))
        else:
            self.until(lambda: (list(a.owned()), list(b.owned())) == ([0], [2, 3, 4, 5]))
        self.until(lambda: self.quorum.metrics(1)["kvorum_unserved_partitions"] == 1)
        self.quorum.ctl("broker", "drain", a.broker_id())
        self.fleet.await_shares(b)

    def test_losses_are_signalled_while_on_lost_blocks_and_an_ephemeral_node_returns(self):
        a, b = self.start(SHORT_LEASE_S, LONG_LEASE_S, traits="ephemeral watches")
        self.fleet.create_shards()
        self.fleet.await_shares(a, b)
        ids = set(self.owners("broker_id"))
        a.ask("block")
        a.link.clear()
        a.process.expect("^ended", 3)
        self.fleet.await_shares(b)
        self.assertEqual((a.process.find("^lost"), a.ask("ready")), ([], []))
        a.ask("unblock")
        a.link.set()
        self.fleet.await_shares(a, b)
        self.assertEqual(len(ids | set(self.owners("broker_id"))), 3)

    def test_a_load_for_an_ended_claim_does_not_cost_the_next_lease(self):
        [a] = self.start(SHORT_LEASE_S, traits="ephemeral concurrent prepares")
        a.ask("hang", 1)
        self.fleet.create_shards(2)
        self.until(lambda: a.owned(count=2))
        a.link.clear()
        self.until(lambda: self.owners("token") == ["0", "0"])
        a.link.set()
        tokens = self.until(lambda: a.owned(count=2))
        # Until now, the controller has called the first load's token revoked for more than a lease.
        self.until(lambda: re.search(r"not been open for \d\d s", self.status()))
        self.assertEqual(a.owned(count=2), tokens)
        a.ask("hang", -1)
        self.fleet.await_shares(a, count=2)

    def test_late_answers_count(self):
        [a] = self.start(9, traits="ephemeral")
        a.relays[0].response_delay_s = 1.7  # at first, the node starts another call after 1.5 s
        self.fleet.create_shards()
        self.fleet.await_shares(a)

    def test_a_key_follows_the_size_of_the_granted_topic(self):
        [a] = self.start(LONG_LEASE_S, traits="ephemeral")
        for count in (4, 7):
            self.fleet.create_shards(count)
            self.fleet.await_shares(a, count=count)
            self.assertEqual(a.ask("key", "123456789"), [str(zlib.crc32(b"123456789") % count)])
            self.quorum.ctl("topic", "delete", "shards")
            self.until(lambda: not a.owned(count=count))
            self.assertEqual(a.ask("key", "123456789"), ["-1"])


if __name__ == "__main__":
    unittest.main()
