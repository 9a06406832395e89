#!/usr/bin/env python3
"""Membership follows Kafka's files. The brokers are models, and only the tests of a switch start KRaft.

Usage: membership_test.py BIN_DIR [TEST ...]
"""
import json
import shutil
import signal
import socket
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

from harness import try_run, wait_for
from installation import sandbox
from life import disasters
from life.brokers import LOG
from life.world import Origin, World

BIN_DIR = Path(sys.argv.pop(1))
A, B, C = 9001, 9002, 9003


class MembershipTest(unittest.TestCase):
    def new_world(self, origin):
        self.world = World(self.enterContext(sandbox(self.id().rpartition(".")[2])), BIN_DIR, Origin.parse(origin))
        self.quorum = self.world.quorum

    def found(self, origin):
        self.new_world(origin)
        self.world.found()
        self.world.check()

    def test_a_script_that_waits_for_the_port_replaces_all_machines(self):
        self.found("static,3")
        for name in ("wide-1", "wide-2", "wide-3", "wide-4"):
            self.quorum.ctl("topic", "create", name, "--partitions", "5000", "--replication-factor", "2")
            self.world.topics.add(name)
        done = threading.Event()

        def keep_writing():
            while not done.wait(0.1):
                self.world.write()
        with ThreadPoolExecutor(1) as pool:
            writes = pool.submit(keep_writing)
            try:
                for node in self.world.voters:
                    self.world.wipe(node)
                    self.world.start(node)
                    time.sleep(5)  # the script under test waits for nothing else
            finally:
                done.set()
            writes.result()
        self.world.check()
        self.assertTrue(all(self.quorum.get(node, "/voterz") for node in self.world.voters))

    def test_any_controller_leads_to_a_hand_back_just_after_all_have_moved(self):
        self.found("dynamic,5")
        self.quorum.kill_all()
        for node in self.world.voters:
            self.quorum.kafka_addresses[node] = self.world.box.free_address()
        self.world.start(*self.world.voters)
        self.world.write()
        wait_for(self.world.brokers[1].knows_voters, "the new addresses")
        for address in self.quorum.kafka_addresses.values():
            done = try_run(BIN_DIR / "kvorumctl", "--endpoints", address, "kafka", "hand-back", "--dry-run")
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_two_wiped_voters_form_no_majority(self):
        self.found("static,3")
        self.quorum.kill_all()
        self.world.wipe(A, B)
        self.world.start(A, B)
        self.quorum.nodes[A].expect("all 3 voters to found one; this controller reaches 1 more")
        self.world.start(C)
        for node in (A, B):
            self.quorum.nodes[node].expect("has no leader; if a majority of its disks is lost")
            self.assertFalse(self.quorum.nodes[node].find("kvorumd ready"))
            self.assertIsNone(self.quorum.get(node, "/voterz"))
        self.world.check_brokers()

    def test_a_removed_voter_asks_again_only_after_a_restart(self):
        self.found("auto-join,3")
        self.world.remove_controller(C, self.world.directory_id(C))
        for _ in range(20):
            self.world.write()
        self.assertEqual(len(self.quorum.ctl("quorum", "describe")["voters"]), 2)
        self.world.restart(C)
        self.world.check()

    def test_status_names_a_new_directory_and_its_remedy_works(self):
        self.found("dynamic,3")
        self.world.wipe(C)
        self.quorum.launch(C).expect("kvorumd ready")
        wait_for(lambda: f"Node {C} is running on a new data directory" in self.quorum.try_ctl("status").stdout)
        self.quorum.ctl("quorum", "replace-disk", "--node-id", str(C), "--yes")
        self.world.check()

    def test_a_voter_that_lost_only_kvorums_subdirectory_votes_again(self):
        self.found("dynamic,3")
        self.quorum.nodes[C].kill()
        shutil.rmtree(self.quorum.data_dir(C) / "kvorum")
        self.quorum.launch(C).expect("joining as an observer")
        self.world.check()

    def test_static_voters_win_over_the_sample_files_advertised_listener(self):
        self.new_world("static,3")
        self.quorum.settings["advertised.listeners"] = f"CONTROLLER://{self.world.box.free_address()}"
        self.world.found()
        self.world.restart(*self.world.voters)
        self.world.check()

    def test_a_member_refuses_a_renamed_listener_and_ignores_krafts_log(self):
        self.found("static,1")
        self.quorum.nodes[A].stop()
        done = try_run(BIN_DIR / "kvorumd", "kafka", "start", self.quorum.file(A), "--override",
                       "controller.listener.names=OTHER", "--override", f"listeners=OTHER://{self.quorum.addresses[A]}")
        self.assertIn("controller.listener.names is OTHER", done.stderr)
        (self.quorum.data_dir(A) / LOG / f"{0:020}.log").write_bytes(b"damaged" * 100)
        (self.quorum.data_dir(A) / LOG / "unknown.log").touch()
        self.world.start(A)
        self.world.check()

    def test_a_used_cluster_is_never_replaced_even_without_a_leader(self):
        self.found("static,3")
        restore = ("cluster", "init", "--from-backup", self.world.backups[0][0])
        self.assertIn("has metadata", self.quorum.try_ctl(*restore).stderr)
        self.quorum.kill_all()
        self.world.start(A)
        alone = try_run(BIN_DIR / "kvorumctl", "--endpoints", self.quorum.addresses[A], "--timeout=4s", *restore)
        self.assertIn("needs a leader", alone.stderr)
        self.world.start(B, C)
        self.world.check()

    def test_observers_follow_a_recovery_and_the_port_stays_open(self):
        self.found("dynamic,3")
        self.world.wipe(A, B, C)
        self.quorum.format(A, "--standalone")
        self.world.start(A, B, C)
        self.quorum.wait_until_ready()
        copies = [broker.copy_metadata(self.world.new_path()) for broker in self.world.brokers.values()]
        command = self.world.box.spawn(BIN_DIR / "kvorumctl", "--endpoints", self.quorum.addresses[A], "--timeout=60s",
                                       "kafka", "recover", "--yes", *copies)
        host, port = self.quorum.addresses[A].split(":")
        wait_for(lambda: socket.create_connection((host, int(port))).close() or not command.is_running(), interval=0.01)
        self.assertEqual(command.wait(), 0, command)
        for node in (B, C):
            self.world.add_controller(node)
        self.world.check()

    def test_a_recovery_names_the_topics_that_a_history_lacks(self):
        self.found("static,1")
        disasters.start_empty(self.world, Random(0))
        newcomer = self.world.add_broker()
        wait_for(lambda: " active " in self.quorum.try_ctl("broker", "list").stdout)
        copies = [broker.copy_metadata(self.world.new_path()) for broker in self.world.brokers.values()]
        report = json.loads(self.quorum.try_ctl("-o", "json", "kafka", "recover", "--yes", *copies).stdout)
        self.assertIn("topic-1", report["obstacles"][0]["problem"])
        # Even the wrong choice deletes nothing, because the other history's brokers stay refused.
        self.quorum.try_ctl("kafka", "recover", "--dry-run", "--history-of=3", *copies)
        self.quorum.ctl("kafka", "recover", "--yes", "--history-of=3", *copies[:2],
                        newcomer.copy_metadata(self.world.new_path()))
        disasters.check_guards(self.world, newcomer)

    def test_a_switch_survives_the_failure_of_a_switched_controller(self):
        self.found("static,3,taken-over")

    def test_add_controller_uses_the_real_host_of_a_wildcard_listener(self):
        self.found("dynamic,1")
        port = self.world.box.reserve_port("0.0.0.0")
        self.quorum.kafka_addresses[B] = f"127.0.0.2:{port}"
        self.world.start(B)
        self.world.add_controller(B, "localhost")
        self.world.check()

    def test_a_voter_that_no_file_lists_is_reported_and_removed_once_it_stops(self):
        self.found("static,3")
        self.world.start(C + 1)
        self.quorum.wait_until_ready()
        self.quorum.ctl("quorum", "add-voter", "--node-id", str(C + 1), "--at", self.quorum.addresses[C + 1])
        status = self.quorum.ctl_text("status")
        self.assertIn("quorum degraded", status)
        self.assertIn(f"Node {C + 1} is a voter, but", status)
        self.assertIn(f"differ from controller.quorum.voters on nodes {A}, {B} and {C}.", status)
        self.quorum.discard(C + 1)
        self.world.check()

    def test_add_voter_refuses_a_controller_that_the_list_would_remove_again(self):
        self.found("static,1")
        self.world.start(B)
        self.quorum.wait_until_ready()
        refused = self.quorum.try_ctl("quorum", "add-voter", "--node-id", str(B), "--at", self.quorum.addresses[B])
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn(f"controller.quorum.voters, which lists {A} but not node {B}", refused.stderr)

    def await_voters(self, *nodes):
        def voters():
            answer = self.quorum.try_ctl("-o", "json", "quorum", "describe")
            if answer.returncode == 7:  # a leader that removes itself causes an election
                return None
            self.assertEqual(answer.returncode, 0, answer.stderr)
            return [voter["node_id"] for voter in json.loads(answer.stdout)["committed_voters"]]
        self.world.write()
        wait_for(lambda: voters() == list(nodes), nodes)

    def test_only_a_voter_that_the_files_removed_returns_without_a_restart(self):
        self.found("static,2")
        self.quorum.unlisted = {B}
        self.world.restart(A)
        self.await_voters(A)
        self.quorum.unlisted = set()
        self.world.restart(A)
        self.world.check()
        self.quorum.ctl("quorum", "remove-voter", str(B), "--yes")
        self.world.await_idle_records(6)
        self.await_voters(A)
        self.world.restart(B)
        self.world.check()

    def test_a_voter_returns_if_the_leader_dies_just_after_removing_it(self):
        self.found("static,2")
        self.quorum.ctl("quorum", "transfer-leadership", str(A))
        self.quorum.nodes[B].freeze()  # A gets the longer log, so it wins the next election
        self.quorum.nodes[A].expect("check_quorum_failed", len(self.quorum.nodes[A].find("check_quorum_failed")) + 1)
        self.quorum.unlisted = {B}
        self.world.restart(A)
        self.quorum.nodes[B].popen.send_signal(signal.SIGCONT)
        self.quorum.nodes[A].expect(f"removed voter node={B}")
        self.quorum.nodes[A].kill()
        self.quorum.unlisted = set()
        self.world.start(A)
        self.world.check()

    def test_an_empty_controller_ignores_a_kraft_leader_from_before_the_switch(self):
        self.new_world("static,3")
        timeout = "controller.quorum.fetch.timeout.ms"
        self.quorum.settings[timeout] = 600_000  # KRaft's leader does not notice that it has lost its majority
        self.quorum.format_all()
        self.world.start_kraft()
        self.world.add_broker()
        del self.quorum.settings[timeout]
        leader = json.loads((self.quorum.data_dir(A) / LOG / "quorum-state").read_text())["leaderId"]
        member, lost = sorted({A, B, C} - {leader})
        self.world.restart(member, lost)
        wait_for(lambda: self.quorum.is_ready(member), "the take-over")
        self.world.wipe(lost)
        self.quorum.launch(lost).expect(f"switch the controller at {self.quorum.kafka_addresses[leader]} too")

    def test_a_late_kraft_controller_keeps_its_epoch_and_joins(self):
        self.new_world("dynamic,3")
        self.quorum.settings |= {"controller.quorum.election.timeout.ms": 300, "min.insync.replicas": 2}
        for node in self.world.voters:
            self.quorum.format(node)
        self.world.start_kraft()
        self.world.add_broker()
        self.world.add_broker()
        self.world.write()
        self.world.restart(A, B)
        self.world.write()
        state = self.quorum.data_dir(C) / LOG / "quorum-state"

        def epoch_after(idle_records):
            self.world.await_idle_records(idle_records)
            return json.loads(state.read_text())["leaderEpoch"]
        self.assertEqual(epoch_after(14), epoch_after(8))
        self.quorum.nodes[C].kill()
        state.write_text(json.dumps({**json.loads(state.read_text()), "leaderEpoch": 5_000_000}))
        self.world.start(C)
        self.world.check()


if __name__ == "__main__":
    unittest.main()
