#!/usr/bin/env python3
"""Runs every command that an alert suggests, as Prometheus prints it, on a cluster with a reformatted controller.

Usage: alert_commands_test.py BIN_DIR. Exits with 77 if promtool is missing.
"""

import json
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

import yaml
from harness import Controllers, Sandbox, wait_for

RULES = Path(__file__).resolve().parents[2] / "deploy/prometheus/kvorum.rules.yaml"
PROGRAMS = Path(sys.argv.pop(1))
# Any other command must have --dry-run.
HARMLESS = re.compile(r"kvorumctl (status|bundle|backup save|\w+ (list|describe|lag|status))\b")


def commands_in(text):
    """Returns the code spans that have several words."""
    return [span for span in re.findall(r"`([^`]*)`", text) if " " in span]


def render(alert, page, work):
    """Returns the annotations that Prometheus gives an alert that fires for a page of metrics."""
    series = [{"series": line.rsplit(" ", 1)[0], "values": line.rsplit(" ", 1)[1] + "+0x5"}
              for line in page.splitlines() if line.startswith(("kvorum_disk_state", "kvorum_node_info"))]
    test = {"interval": "1m", "input_series": series, "alert_rule_test": [{"eval_time": "5m", "alertname": alert}]}
    (work / "test.yaml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [test]}), encoding="utf-8")
    # The test expects no alert, so promtool prints the one that fires.
    result = subprocess.run(["promtool", "test", "rules", work / "test.yaml"], text=True, check=False,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return result.stdout


class AlertCommandsTest(unittest.TestCase):
    def test_every_command_succeeds_and_cannot_lose_data(self):
        box = self.enterContext(Sandbox())
        work = box.folder
        cluster = Controllers(box, PROGRAMS)
        cluster.format_and_start()
        cluster.nodes[2].stop()
        cluster.format(2)
        cluster.launch(2)
        wait_for(lambda: 'state="forgotten"} 1' in (cluster.get(2, "/metrics") or ""), "node 2 is rejected")

        texts = {rule["alert"]: " ".join(rule["annotations"].values())
                 for group in yaml.safe_load(RULES.read_text(encoding="utf-8"))["groups"]
                 for rule in group["rules"] if "alert" in rule}
        texts["KvorumDiskForgot"] = render("KvorumDiskForgot", cluster.get(2, "/metrics"), work)
        self.assertIn("replace-disk --node-id 2 ", texts["KvorumDiskForgot"])
        for command in sorted({command for text in texts.values() for command in commands_in(text)}):
            with self.subTest(command):
                self.assertNotRegex(command, r"\b[A-Z]+\b|[{<]", "the command has a placeholder")
                self.assertTrue(HARMLESS.match(command) or "--dry-run" in command, "the command needs --dry-run")
                # The leader can reject a replacement while the old disk was recently in contact.
                wait_for(lambda: self.succeeds(cluster, command), f"`{command}` succeeds")

    def succeeds(self, cluster, command):
        result = cluster.try_shell(command)
        self.assertIn(result.returncode, (0, 4, 5), result.stdout)  # 4 and 5 can be temporary
        return result.returncode == 0


if __name__ == "__main__":
    if not shutil.which("promtool"):
        print("skipped: promtool is not installed")
        sys.exit(77)
    unittest.main()
