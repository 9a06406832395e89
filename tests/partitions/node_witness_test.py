#!/usr/bin/env python3
"""Scenarios with witnesses, standbys, loads and capacities, which the node of every client library must pass.

Usage: node_witness_test.py BIN_DIR cpp|python|java|go
"""
import contextlib
import os
import signal
import socket
import time
import unittest
from pathlib import Path

from fleet import Member, start_witness
from harness import Quorum
from node_test import LANGUAGE, LONG_LEASE_S, SHORT_LEASE_S, Scenario

# Standbys and loads travel only with renewals, which a node sends three times in each lease.
RENEWING_LEASE_S = 6
# No event shows that a witness has sent nothing. It needs a few milliseconds to end a lease.
QUIET_S = 0.5


def kill_child(pid: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


class WitnessTest(Scenario):
    def setUp(self) -> None:
        self.start()
        self.path = self.quorum.folder / "witness"

    def start_pair(self, traits: str, *topic_flags: str, second_lease_s: int = LONG_LEASE_S) -> tuple[Member, Member]:
        """Each node gets one shard. The first has a witness, and a lease that outlasts the test."""
        self.witness = start_witness(self.quorum, self.path)
        a = self.fleet.add(LANGUAGE, LONG_LEASE_S, traits=traits, witness=self.path)
        b = self.fleet.add(LANGUAGE, second_lease_s, traits=traits)
        self.fleet.create_shards(2, *topic_flags)
        self.fleet.await_shares(a, b, count=2)
        self.tokens = self.owners("token")
        return a, b

    def assert_lease_lasts(self, event: str) -> None:
        time.sleep(QUIET_S)
        self.assertEqual(self.owners("token"), self.tokens, f"the lease has ended after {event}")

    def await_connection(self) -> None:
        """The kernel lists the path for the listener, and for each of its connections."""
        self.until(lambda: Path("/proc/net/unix").read_text(errors="replace").count(f"{self.path}\n") == 2)

    def test_only_the_death_of_the_process_ends_its_lease_early(self) -> None:
        a, b = self.start_pair("")
        for end in (signal.SIGKILL, signal.SIGTERM):
            self.witness.popen.send_signal(end)
            self.witness.wait()
            self.witness = start_witness(self.quorum, self.path)
            self.await_connection()
            self.assert_lease_lasts(f"the witness got {end.name}")
        child = int(a.ask("spawn")[0])
        self.addCleanup(kill_child, child)
        self.assertEqual(len(a.owned(count=2)), 1)
        a.process.freeze()
        self.assert_lease_lasts("a freeze")
        a.kill()
        self.fleet.await_shares(b, count=2)
        self.assertIn("sleep", Path(f"/proc/{child}/cmdline").read_text(), "the report has waited for the child")

    def test_the_exit_of_a_forked_child_ends_no_lease(self) -> None:
        a, b = self.start_pair("")
        self.await_connection()
        a.ask("fork")
        self.assert_lease_lasts("a fork")
        a.kill()
        self.fleet.await_shares(b, count=2)

    def test_an_exit_is_reported_after_an_outage_of_the_controllers(self) -> None:
        a, b = self.start_pair("ephemeral")
        self.quorum.kill_all()
        a.kill()
        self.witness.expect("cannot reach a controller")
        self.quorum.start(1)
        self.witness.expect("reported the exit")
        self.fleet.await_shares(b, count=2)

    def test_each_leader_shows_the_nodes_that_have_a_witness(self) -> None:
        def flags() -> list[bool]:
            nodes = self.quorum.ctl("topic", "get", "shards")["placement"]["nodes"]
            return [bool(node.get("has_witness")) for node in sorted(nodes, key=lambda node: node["name"])]

        self.start_pair("ephemeral")
        self.until(lambda: flags() == [True, False])
        self.quorum.kill_all()
        self.quorum.start(1)
        self.until(lambda: flags() == [True, False])
        self.assert_lease_lasts("a check")

    def test_a_witness_of_another_cluster_reports_nothing(self) -> None:
        """Equal ids and epochs are likely in two new clusters, so such a report could end a running node's lease."""
        other = Quorum(self.quorum.bin_dir, size=1)
        self.addCleanup(other.close)
        other.init("--cluster-id", "other")
        witness = start_witness(other, self.path)
        a = self.fleet.add(LANGUAGE, SHORT_LEASE_S, traits="ephemeral", witness=self.path)
        self.fleet.create_shards(1)
        self.fleet.await_shares(a, count=1)
        witness.expect("cannot end the lease.*the node is not in cluster")
        a.kill()
        witness.expect("cannot report the exit.*the node is not in cluster")

    def test_only_a_flag_opens_the_socket_to_its_group(self) -> None:
        for flags, mode in (([], 0o600), (["--allow-group"], 0o660)):
            path = self.path.with_name(f"witness-{mode}")
            start_witness(self.quorum, path, *flags)
            self.assertEqual(path.stat().st_mode & 0o777, mode)

    def test_the_lease_outlasts_a_running_callback(self) -> None:
        a, b = self.start_pair("ephemeral")
        a.ask("block")
        a.begin_stop()
        self.until(lambda: "closing" in self.quorum.ctl_text("topic", "get", "shards")
                   or self.owners("token") != self.tokens)
        self.assert_lease_lasts("the start of a stop")
        a.kill()
        self.fleet.await_shares(b, count=2)

    def test_the_lease_outlasts_interrupts(self) -> None:
        a, b = self.start_pair("ephemeral")
        a.ask("block")  # an interrupt stops a Java node, which must not get past on_lost
        a.ask("interrupt")
        self.assert_lease_lasts("an interrupt")
        a.kill()
        self.fleet.await_shares(b, count=2)

    def test_a_standby_takes_over_without_a_second_preparation(self) -> None:
        a, b = self.start_pair("ephemeral prepares", "--config=standby=true", second_lease_s=RENEWING_LEASE_S)
        [partition] = a.owned(count=2)
        self.until(lambda: self.owners("is_standby_prepared")[partition])
        self.assertEqual((self.owners("standby_name")[partition], self.owners("token")), ("node-2", self.tokens))
        a.kill()
        self.fleet.await_shares(b, count=2)
        self.assertEqual(sorted(b.process.find(r"^(?:prepared|cancelled) \d+")), ["prepared 0", "prepared 1"])

    def test_a_late_witness_learns_each_registration(self) -> None:
        def registration() -> str:
            [node] = [each for each in self.quorum.ctl("broker", "list")["brokers"] if each["ephemeral"]] or [None]
            return f"{node['broker_id']} {node['broker_epoch']} {SHORT_LEASE_S * 1000}\n" if node else ""

        a = self.fleet.add(LANGUAGE, SHORT_LEASE_S, traits="ephemeral", witness=self.path)
        a.process.expect(str(self.path))  # the warning
        listener = self.enterContext(socket.create_server(str(self.path), family=socket.AF_UNIX))
        listener.settimeout(120)
        connection = self.enterContext(listener.accept()[0])
        connection.settimeout(120)
        lines = self.enterContext(connection.makefile())
        self.until(lambda: lines.readline() == registration())
        a.link.clear()
        self.until(lambda: not registration())
        a.link.set()
        self.until(lambda: (line := lines.readline()) and line == registration())
        self.assertEqual(len(a.process.find(f"^.*{self.path}")), 1, a.process)


class PlacementTest(Scenario):
    def test_shares_follow_the_capacities_and_loads_are_shown(self) -> None:
        def has_load_only(partition: int) -> bool:
            a.ask("load", partition, 1000)
            partitions = self.quorum.ctl("topic", "get", "shards")["partitions"]
            return [index for index, each in enumerate(partitions) if each["owner"].get("load")] == [partition]

        self.start()
        a = self.fleet.add(LANGUAGE, RENEWING_LEASE_S, traits="ephemeral", capacity=0.5)
        b = self.fleet.add(LANGUAGE, LONG_LEASE_S, capacity=1.5)
        self.fleet.create_shards(8)
        self.until(lambda: (len(a.owned(count=8)), len(b.owned(count=8))) == (2, 6))
        hot = max(self.until(lambda: a.owned(count=8)))
        self.until(lambda: has_load_only(hot))


if __name__ == "__main__":
    unittest.main()
