#!/usr/bin/env python3
"""Tests that a controller survives accidents around it, or that its health checks name them.

Usage: true_health_test.py BIN_DIR [unittest arguments]
"""
import contextlib
import json
import os
import shutil
import socket
import sys
import unittest
from pathlib import Path

from harness import Controllers, Sandbox, call_etcd, wait_for
from harness.threads import stopped_threads, threads_of

SHORT_TIMEOUT = "--stuck-loop-timeout-ms=2000"
LOOPS = {"kv-accept", "kv-commit", "kv-etcd", "kv-http", "kv-kafka", "kv-node", "kv-peers", "kv-publish", "kv-stalls"}
# These threads wait for a reader or for gRPC without a time limit, or they do not serve requests.
UNWATCHED = {"kv-ages", "kv-audit", "kv-certificates", "kv-log", "kv-names", "kv-overview", "kv-probe", "kv-sizes",
             "kv-stream-relay", "kv-subscribe", "kv-warmer"}


class Site(Controllers):
    """Controllers with one further listener each."""

    def __init__(self, box, ids=(1, 2, 3), flags=(), listener="etcd"):
        super().__init__(box, BIN_DIR, (), flags)
        self.listeners[listener] = {}
        for node in ids:
            self._reserve_addresses(node)

    def status(self):
        """Returns the quorum's state, and the text and fix of all problems."""
        report = json.loads(self.try_ctl("-o", "json", "status").stdout)["health_report"]
        texts = [f"{problem['text']} {problem['fix']}" for problem in report.get("problems", ())]
        return report["quorum"]["state"], " ".join(texts)

    def wait_for_problem(self, text):
        """Returns the quorum's state once a problem contains `text`."""
        return wait_for(lambda: text in (status := self.status())[1] and status[0], f"status says {text!r}")

    def wait_until_healthy(self):
        wait_for(lambda: self.status()[0] == "healthy", "status is healthy")

    def followers(self):
        return sorted(set(self.addresses) - {self.leader()})

    def entries(self):
        return {entry["key"] for entry in self.ctl("entry", "list")["entries"]}


class SiteTest(unittest.TestCase):
    def start_site(self, **options):
        site = Site(self.enterContext(Sandbox()), **options)
        site.init()
        site.wait_until_healthy()
        return site


class StuckThreadTest(SiteTest):
    def check_loops(self, site, node, names):
        for name in sorted(names):
            with self.subTest(name):
                with stopped_threads(site.nodes[node], name):
                    self.assertNotEqual(site.wait_for_problem(name), "healthy")
                    if name not in ("kv-accept", "kv-http"):  # the probes would not be answered
                        self.assertFalse(site.is_ready(node))
                        self.assertEqual(site.get(node, "/livez"), "ok\n")
                wait_for(lambda: site.is_ready(node), "the controller is ready again")
                site.wait_until_healthy()

    def check_pools(self, site, nodes_by_name):
        """Stops all pools together, because they have a long timeout, and then resumes each in turn."""
        stops = {name: self.enterContext(contextlib.ExitStack()) for name in nodes_by_name}
        for name, node in nodes_by_name.items():
            stops[name].enter_context(stopped_threads(site.nodes[node], name))

        def named():
            problems = site.status()[1].replace(",", " ").replace(".", " ").split()
            return set(problems) & set(nodes_by_name)

        while stops:
            wait_for(lambda: named() == set(stops), f"status names exactly {sorted(stops)}")
            stops.popitem()[1].close()
        site.wait_until_healthy()

    def watched_threads(self, site, node):
        return {name for name in threads_of(site.nodes[node]) if name.startswith("kv-")} - UNWATCHED

    def test_status_names_each_loop_and_pool_of_a_follower(self):
        site = self.start_site(flags=[SHORT_TIMEOUT])
        first, second = site.followers()
        names = self.watched_threads(site, first)
        self.assertEqual(names & LOOPS, LOOPS - {"kv-kafka"})
        # A controller can report through either kv-describe or kv-monitor.
        self.check_pools(site, {name: second if name == "kv-describe" else first for name in names - LOOPS})
        self.check_loops(site, first, names & LOOPS)

    def test_status_names_the_node_loop_and_the_kafka_threads_of_a_sole_voter(self):
        site = self.start_site(ids=[1], flags=[SHORT_TIMEOUT], listener="kafka")
        self.check_loops(site, 1, {"kv-node", "kv-kafka"})
        self.check_pools(site, dict.fromkeys(["kv-kafka-encode", "kv-kafka-hash", "kv-size-reader"], 1))


class UnreadLogTest(unittest.TestCase):
    def setUp(self):
        self.site = Site(self.enterContext(Sandbox()), ids=[1])
        os.mkfifo(self.site.box.folder / "log")
        self.log = self.enterContext(open(self.site.box.folder / "log", "r+b", buffering=0))
        self.site.launcher = ["sh", "-c", 'exec "$@" 2>log', "sh"]
        self.site.init()

    def create_tenant(self):
        self.site.ctl("tenant", "create", "shop", "--principal=User:shop", "--password-file=-", stdin="secret")

    def log_in(self, password):
        return call_etcd(self.site.listeners["etcd"][1], "auth/authenticate", name="shop", password=password)

    def test_a_full_pipe_stops_neither_the_calls_nor_the_shutdown(self):
        os.set_blocking(self.log.fileno(), False)
        for size in 4096, 1:
            while self.log.write(b"." * size):
                pass
        self.create_tenant()
        self.assertNotIn("token", self.log_in("typo"))
        wait_for(lambda: "token" in self.log_in("secret"), "a login")
        self.assertEqual(self.site.nodes[1].stop(), 0)

    def test_status_reports_a_lost_audit_line(self):
        self.log.close()
        self.create_tenant()
        self.site.wait_for_problem("of its audit lines")
        self.assertGreater(self.site.metrics(1)['kvorum_log_dropped_lines_total{kind="audit"}'], 0)


class DeletedDirectoryTest(SiteTest):
    def delete(self, site, node):
        shutil.rmtree(site.data_dir(node))
        site.wait_for_problem(f"--endpoints {site.addresses[node]} backup save --stale")

        def is_closed():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", int(site.listeners["etcd"][node].rpartition(":")[2]))) != 0

        wait_for(is_closed, "the etcd port is closed")

    def test_controllers_stop_counting_and_keep_their_data_for_a_backup(self):
        site = self.start_site()
        (first, second), leader = site.followers(), site.leader()
        self.delete(site, leader)
        site.ctl("entry", "put", "key", "value")
        self.assertEqual(site.status()[0], "degraded")
        self.delete(site, first)
        self.assertNotEqual(site.try_ctl("--timeout=3s", "entry", "put", "refused", "value").returncode, 0)
        self.delete(site, second)
        self.assertEqual(site.try_ctl("status").returncode, 7)
        for node in site.addresses:
            self.assertEqual(site.get(node, "/livez"), "ok\n")
            self.assertFalse(site.is_ready(node))
            wait_for(lambda: site.get(node, "/stopz") is None, "the stop check fails")
        site.shell(f"kvorumctl --endpoints {site.addresses[first]} backup save --stale saved")
        for process in site.nodes.values():
            self.assertEqual(process.stop(), 0)
            self.assertFalse(process.find("took too long"), process)
        site.init("--from-backup", site.box.folder / "saved")
        self.assertEqual(site.entries(), {"key"})


class StandbyTest(SiteTest):
    def test_a_standby_is_watched_and_outlives_its_site_and_a_restart(self):
        site = Site(self.enterContext(Sandbox()), ids=[1], flags=["--standby-node-id=11"])
        site.init()
        standby = Site(site.box, ids=[11], flags=[
            "--observer", f"--quorum-bootstrap-servers={site.listeners['controller'][1]}"])
        standby.start(11)
        standby.wait_until_ready()
        keys = {f"key-{number}" for number in range(6)}
        for number, key in enumerate(keys):
            site.ctl("entry", "put", key, "value")
            if number == 2:
                standby.ctl("snapshot", "make")
        self.assertEqual(standby.entries(), keys)
        site.wait_until_healthy()

        standby.kill_all()
        self.assertEqual(site.wait_for_problem("The standby, node 11, has not fetched"), "degraded")
        self.assertEqual(site.metrics(1)['kvorum_health_problems{kind="standby_behind"}'], 1)

        site.wipe()
        standby.start(11)
        standby.shell("kvorumctl backup save --stale saved")
        site.init("--from-backup", site.box.folder / "saved")
        self.assertEqual(site.entries(), keys)


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    unittest.main()
