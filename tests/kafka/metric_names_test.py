#!/usr/bin/env python3
"""Tests that alerts written for KRaft's metric names work on real scrapes.

Usage: metric_names_test.py BIN_DIR [unittest arguments]
"""
import json
import re
import shutil
import sys
import unittest
from pathlib import Path

from clusters import Cluster
from controllers import CLUSTER_ID, Kvorum
from harness import TOP, run, wait_for
from installation import sandbox
from placeholder_broker import PlaceholderBroker

CONTROLLER = "kafka_controller_kafkacontroller_"
ALERTS = {
    "OfflinePartitions": f"sum({CONTROLLER}offlinepartitionscount) > 0",
    "AbnormalControllerState": f"sum({CONTROLLER}activecontrollercount) != 1",
}


class MetricNamesTest(unittest.TestCase):
    def setUp(self):
        self.box = self.enterContext(sandbox("metric_names_test"))
        self.quorum = Kvorum(self.box, 3, BIN_DIR)
        self.quorum.init("--cluster-id", CLUSTER_ID)

    def enable_kafka(self):
        self.quorum.ctl("kafka", "enable", "--release", "4.1", "--min-insync-replicas", "1")

    def scrapes(self):
        return {node: self.quorum.metrics(node) for node, process in self.quorum.nodes.items() if process.is_running()}

    def wait_until_all_report(self, **expected):
        wait_for(lambda: all(scrape.get(CONTROLLER + name) == value for scrape in self.scrapes().values()
                             for name, value in expected.items()), expected)

    def assert_firing(self, *alerts):
        """Gives the current scrapes of all running controllers to promtool."""
        series = [{"series": f'{name}{{instance="{node}"}}', "values": f"{value}+0x2"}
                  for node, scrape in self.scrapes().items() for name, value in scrape.items() if "{" not in name]
        rules = [{"alert": name, "expr": expression, "for": "1m"} for name, expression in ALERTS.items()]
        checks = [{"eval_time": "2m", "alertname": name, "exp_alerts": [{}] if name in alerts else []}
                  for name in ALERTS]
        (self.box.folder / "rules.yaml").write_text(json.dumps({"groups": [{"name": "kraft", "rules": rules}]}))
        (self.box.folder / "test.yaml").write_text(json.dumps({
            "rule_files": ["rules.yaml"],
            "tests": [{"interval": "1m", "input_series": series, "alert_rule_test": checks}]}))
        run("promtool", "test", "rules", self.box.folder / "test.yaml")

    def test_alerts_for_kraft_fire(self):
        self.assertEqual([name for scrape in self.scrapes().values() for name in scrape if name.startswith("kafka_")],
                         [])
        self.enable_kafka()
        broker = PlaceholderBroker(Cluster(self.box, self.quorum), 1)
        with broker.unfenced():
            self.quorum.ctl("topic", "create", "orders", "--partitions", "2", "--replication-factor", "1")
            self.wait_until_all_report(activebrokercount=1, fencedbrokercount=0, globaltopiccount=1,
                                       globalpartitioncount=2, offlinepartitionscount=0, lastappliedrecordlagms=0)
            self.assert_firing()

        broker.fence()
        self.wait_until_all_report(activebrokercount=0, fencedbrokercount=1, offlinepartitionscount=2,
                                   preferredreplicaimbalancecount=2)
        self.assert_firing("OfflinePartitions")

        for node in list(self.quorum.nodes)[1:]:
            self.quorum.nodes[node].kill()
        self.wait_until_all_report(activecontrollercount=0)
        self.assert_firing("OfflinePartitions", "AbnormalControllerState")
        wait_for(lambda: all(scrape[CONTROLLER + "lastappliedrecordlagms"] > 0 for scrape in self.scrapes().values()))

    def test_every_documented_name_is_served_by_leader_and_standbys(self):
        self.enable_kafka()
        self.wait_until_all_report(globaltopiccount=0)
        documented = set(re.findall(r"\| (kafka_\w+)", (TOP / "docs/reference/metrics.md").read_text()))
        for scrape in self.scrapes().values():
            self.assertEqual({name.split("{")[0] for name in scrape if name.startswith("kafka_")}, documented)
            self.assertEqual(scrape["kafka_server_metadataloader_currentmetadataversion"], 27)
            self.assertEqual(scrape[CONTROLLER + "lastappliedrecordoffset"],
                             scrape["kvorum_metadata_applied_offset"] - 1)
        wait_for(lambda: sorted(re.findall(r'current_state="(\w+)"', " ".join(
            name for scrape in self.scrapes().values() for name in scrape))) == ["follower", "follower", "leader"])


if __name__ == "__main__":
    if shutil.which("promtool") is None:
        print("skipped: promtool is missing; deploy/install-deps.sh --test installs it")
        sys.exit(77)
    BIN_DIR = Path(sys.argv.pop(1))
    unittest.main()
