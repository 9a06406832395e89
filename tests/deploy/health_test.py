#!/usr/bin/env python3
"""Breaks real clusters, and checks that `kvorumctl status`, the web UI's JSON and the metrics agree on their health.

Usage: health_test.py BIN_DIR [TEST...]. The test with a full disk is skipped if it cannot mount a tmpfs.
"""

import json
import re
import shutil
import subprocess
import sys
import unittest
import uuid
from pathlib import Path

from harness import Controllers, Sandbox, wait_for

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "client/python"))
import kvorum  # noqa: E402  pylint: disable=wrong-import-position

PROGRAMS = Path(sys.argv.pop(1))
NODES = (1, 2, 3)
UNHEALTHY, TIMED_OUT = 7, 6


def brief(report):
    """Returns the quorum's state, the fault tolerance, the data plane's state and the kinds of problems."""
    return (report["quorum"]["state"], report["quorum"]["fault_tolerance"], report["data_plane"]["state"],
            sorted(problem["kind"] for problem in report.get("problems", [])))


class HealthTest(unittest.TestCase):
    def setUp(self):
        box = self.enterContext(Sandbox())
        self.work = box.folder
        self.cluster = Controllers(box, PROGRAMS)
        self.brokers = {}

    def start(self, *flags):
        for node in NODES:
            if not (self.work / f"data-{node}").exists():
                self.cluster.format(node)
            self.cluster.launch(node, "--broker-session-timeout-ms=4000", *flags)
        self.lead_from_node_1()

    def lead_from_node_1(self):
        self.ctl("--timeout 30s status --wait healthy")
        wait_for(lambda: self.cluster.try_shell("kvorumctl quorum transfer-leadership 1").returncode == 0,
                 "node 1 leads")
        self.ctl("--timeout 30s status --wait healthy")

    def ctl(self, arguments, code=0):
        result = self.cluster.try_shell(f"kvorumctl {arguments}")
        self.assertEqual(result.returncode, code, result.stdout)
        return result.stdout

    def status(self):
        return json.loads(self.cluster.try_shell("kvorumctl -o json status").stdout)

    def overview(self, node=1):
        return json.loads(self.cluster.get(node, "/api/overview"))["health"]

    def metrics(self):
        page = self.cluster.get(1, "/metrics")
        states = dict(re.findall(r'kvorum_health_state\{area="(\w+)",state="(\w+)"\} 1', page))
        tolerance = re.search(r"^kvorum_quorum_fault_tolerance (\d+)", page, re.MULTILINE)
        problems = re.findall(r'kvorum_health_problems\{kind="(\w+)"\} (\d+)', page)
        return (states.get("quorum"), tolerance and int(tolerance[1]), states.get("data_plane"),
                sorted(kind for kind, count in problems for _ in range(int(count))))

    def expect(self, *expected, viewer=1, meanwhile=lambda: None):
        """Waits until all three sources report `expected`. `viewer` is the node whose web UI is asked."""
        seen = []

        def all_agree():
            meanwhile()
            seen[:] = [brief(self.status()["health_report"]), brief(self.overview(viewer)), self.metrics()]
            return seen == [expected] * 3

        try:
            wait_for(all_agree, f"all report {expected}")
        except AssertionError as error:
            self.fail(f"{error}: {seen}")

    def start_broker(self, broker):
        self.brokers[broker] = self.cluster.box.spawn(PROGRAMS / "demo_broker", f"--id={broker}", "--endpoints",
                                                      self.cluster.endpoints, "--heartbeat-interval-ms=200")

    def start_brokers(self, *brokers):
        for broker in brokers:
            self.start_broker(broker)
        wait_for(lambda: self.ctl("broker list").count(" active ") == len(brokers), "the brokers are active")

    def test_the_first_status_after_a_kill_is_true(self):
        self.start()
        self.expect("healthy", 1, "healthy", [], viewer=2)
        self.cluster.nodes[2].kill()
        status = self.status()
        self.assertEqual((status["health"], status["failures_tolerated_now"]), ("degraded", 0))
        self.expect("degraded", 0, "healthy", ["voter_down"], viewer=3)
        self.cluster.nodes[3].kill()
        self.assertIn("quorum unavailable", self.ctl("status", UNHEALTHY))
        wait_for(lambda: "1 of 3 controllers is up" in self.overview()["quorum"]["summary"], "node 1 resigns")
        self.assertEqual(brief(self.overview()), ("unavailable", 0, "unknown", ["voter_down"] * 2))

    def test_a_filling_namespace_is_named(self):
        self.start()
        self.ctl("entry limit --namespace app --max-entries 5")
        for key in "abc":
            self.ctl(f"entry put --namespace app {key} value")
        self.expect("healthy", 1, "healthy", [])
        self.ctl("entry put --namespace app d value")
        self.expect("healthy", 1, "degraded", ["store_filling"])
        self.assertIn("Namespace app has used 80%", self.ctl("status"))
        self.assertEqual(self.cluster.metrics(1)['kvorum_namespace_used{entry_namespace="app",unit="count"}'], 4)

    def test_a_filling_session_is_named(self):
        self.start()
        with kvorum.Client(self.cluster.endpoints) as client, kvorum.Session(client, ttl=120) as session:
            for batch in range(8):
                self.expect("healthy", 1, "healthy", [])
                puts = [{"put_entry": {"key": f"{batch}/{i}", "session_id": session.id}} for i in range(1000)]
                client.commit(kvorum.v1.CommitRequest(operations=puts))
            self.expect("healthy", 1, "degraded", ["store_filling"])
            self.assertIn(f"Session {session.id} has used 80%", self.ctl("status"))
        self.expect("healthy", 1, "healthy", [])

    def test_a_full_disk_and_a_stopped_voter_stop_writes(self):
        disk = self.work / "disk"
        disk.mkdir()
        if self.cluster.try_shell("mount -t tmpfs -o size=120m,mode=700 tmpfs disk").returncode != 0:
            self.skipTest("cannot mount a tmpfs")
        self.addCleanup(subprocess.run, ["umount", "--lazy", disk], check=True)
        self.cluster.format(3)
        shutil.move(self.work / "data-3", disk / "data")
        (self.work / "data-3").symlink_to(disk / "data")
        self.start()

        def fill_and_write():
            self.cluster.try_shell("cat /dev/zero >>disk/filler; kvorumctl --timeout 1s entry put key value")

        wait_for(lambda: fill_and_write() or "stopped replicating" in self.ctl("status"), "node 3 stalls")
        self.expect("degraded", 0, "healthy", ["voter_disk_full"], meanwhile=fill_and_write)
        self.cluster.nodes[2].stop()
        self.expect("unavailable", 0, "unknown", ["voter_disk_full", "voter_down"], meanwhile=fill_and_write)
        self.ctl("status", UNHEALTHY)

    def test_a_moved_voter_does_not_count_until_its_address_is_updated(self):
        self.start()
        self.cluster.nodes[2].stop()
        address = self.cluster.listeners["controller"][2] = self.cluster.box.free_address()
        self.cluster.launch(2)
        self.expect("degraded", 0, "healthy", ["voter_address"], viewer=3)
        self.ctl("--timeout 2s status --until-tolerates 1", TIMED_OUT)
        self.cluster.nodes[2].stop()
        self.cluster.launch(2, f"--controller-advertised={address}")
        self.expect("healthy", 1, "healthy", [])
        self.cluster.nodes[1].kill()
        self.ctl("--timeout 30s entry put key value")

    def test_a_voter_on_an_empty_disk_is_not_told_to_create_a_cluster(self):
        self.start()
        self.cluster.nodes[2].kill()
        shutil.rmtree(self.work / "data-2")
        self.cluster.launch(2)
        self.expect("degraded", 0, "healthy", ["voter_empty"], viewer=3)
        self.assertNotRegex(text := self.ctl("status"), "unreachable|cluster init")
        self.assertEqual(self.overview(2)["quorum"]["state"], "unknown")
        fix = re.search("`(.*replace-disk.*--dry-run)`", text)[1]
        wait_for(lambda: self.cluster.try_shell(fix).returncode == 0, "the fix runs as printed")

    def test_a_restored_cluster_names_the_command_that_resumes_it(self):
        self.start()
        self.start_brokers(11)
        self.ctl("topic create orders --partitions 2 --replication-factor 1")
        self.ctl("backup save backup")
        self.brokers[11].kill()
        self.cluster.wipe()
        for node in NODES:
            self.cluster.launch(node)
        wait_for(lambda: [node["problem"].count("belongs to no cluster") for node in self.status()["nodes"]]
                 == [1] * len(NODES), "all controllers wait")
        self.ctl("--timeout 30s cluster init --if-needed --from-backup backup")
        self.lead_from_node_1()
        self.start_broker(11)
        self.expect("healthy", 1, "unavailable", ["awaits_resume", "partitions_offline"], viewer=2)
        fix = re.search("`(kvorumctl cluster resume)`", self.ctl("status"))[1]
        wait_for(lambda: self.cluster.try_shell(fix).returncode == 0, "the fix runs as printed")
        self.expect("healthy", 1, "healthy", [])

    def test_offline_partitions_make_only_the_data_plane_unavailable(self):
        self.start()
        self.start_brokers(11, 12)
        self.ctl("topic create orders --partitions 1 --replication-factor 2")
        self.brokers[11].kill()
        self.expect("healthy", 1, "degraded", ["brokers_fenced", "partitions_under_replicated"], viewer=2)
        self.brokers[12].kill()
        wait_for(lambda: "offline" in self.ctl("partition list"), "the partition is offline")
        self.start_brokers(11)
        self.expect("healthy", 1, "unavailable", ["brokers_fenced", "partitions_offline", "partitions_under_min_isr",
                                                  "partitions_under_replicated"], viewer=2)
        self.assertEqual(self.status()["health"], "healthy")
        self.assertIn("broker 11 would lead", self.ctl("partition elect orders --unclean --dry-run"))
        self.assertIn("offline", self.ctl("partition list"))

    def test_a_broker_that_stops_applying_is_lagging_until_it_catches_up(self):
        self.start()
        self.start_brokers(11)
        client = self.enterContext(kvorum.Client(self.cluster.endpoints))
        registered = client.register_broker(kvorum.v1.RegisterBrokerRequest(
            broker_id=12, incarnation_id=uuid.uuid4().bytes,
            endpoints=[{"name": "PLAINTEXT", "host": "localhost", "port": 9092}]))
        applied = committed = registered.header.committed.offset

        def heartbeat(catch_up):
            nonlocal applied, committed
            applied = committed if catch_up else applied
            answer = client.heartbeat(kvorum.v1.HeartbeatRequest(
                broker_id=12, broker_epoch=registered.broker_epoch, applied_offset=applied))
            committed = answer.header.committed.offset
            return not answer.is_fenced

        wait_for(lambda: heartbeat(True), "broker 12 is unfenced")
        self.ctl("entry put key value")
        self.expect("healthy", 1, "degraded", ["brokers_lagging"], viewer=2, meanwhile=lambda: heartbeat(False))
        self.assertEqual(self.overview(2)["lagging_brokers"], [12])
        self.assertEqual(re.findall(r"(\d+) +active,lagging", self.ctl("broker list")), ["12"])
        self.assertIn("\nkvorum_brokers_lagging 1", self.cluster.get(1, "/metrics"))
        self.expect("healthy", 1, "healthy", [], meanwhile=lambda: heartbeat(True))

    def test_disabling_unfencing_locks_nobody_out(self):
        self.ctl("tls dev-certificates tls --users alice,bob")
        self.cluster.variables["KVORUM_TLS_DIRECTORY"] = "tls/admin"
        for node in NODES:
            self.cluster.format(node)
            self.cluster.launch(node, f"--tls-directory=tls/controller-{node}", "--authorization=on",
                                "--super-users=User:admin", "--http-page=true")
        self.lead_from_node_1()
        self.ctl("acl create --principal User:alice --operation alter-configs --resource-type cluster "
                 "--name kafka-cluster")
        self.ctl("acl create --principal User:bob --operation all --resource-type entry --name team/ "
                 "--pattern prefixed")
        self.ctl("--tls-directory tls/alice config set --broker-default broker.unfence.enable=false")
        self.ctl("--tls-directory tls/bob entry put --namespace team key value")
        self.expect("healthy", 1, "degraded", ["unfencing_disabled"], viewer=2)
        self.assertIn("data plane unknown", self.ctl("--tls-directory tls/bob status"))
        self.ctl("--tls-directory tls/alice config unset --broker-default broker.unfence.enable")
        self.expect("healthy", 1, "healthy", [])


if __name__ == "__main__":
    unittest.main()
