#!/usr/bin/env python3
"""Runs deploy/kubernetes/rollout.sh against three real controllers.

A stand-in for kubectl presents them as the pods of a StatefulSet. It has no disruption budget, so only the script's
own checks protect the majority.

Usage: rollout_test.py BIN_DIR
"""

import http.server
import os
import re
import sys
import threading
import unittest
from pathlib import Path

from harness import Controllers, Sandbox, wait_for

NODES = (1, 2, 3)
ROLLOUT = Path(__file__).resolve().parents[2] / "deploy/kubernetes/rollout.sh"
PROGRAMS = Path(sys.argv.pop(1))
KUBECTL = '#!/bin/sh\nexec curl -sS --noproxy "*" --fail-with-body --data-raw "$*" http://127.0.0.1:{port}/\n'


class StatefulSet:
    def __init__(self, controllers):
        self.controllers = controllers
        self.strategy = "OnDelete"
        self.target = "old"
        self.revision = dict.fromkeys(NODES, self.target)
        self.unschedulable = set()
        self.stale_readiness = set()
        self.restarts = []  # the node, and how many other controllers were ready when it stopped

    def is_ready(self, node):
        return node in self.stale_readiness or self.controllers.is_ready(node)

    def describe(self, node):
        restarts = sum(restarted == node for restarted, _ in self.restarts)
        started = "2020-01-01T00:00:00Z" if self.controllers.nodes[node].is_running() else ""
        return f"kvorum-{node - 1},uid-{node}-{restarts},{self.revision[node]},{self.is_ready(node)},,{started}\n"

    def replace(self, node):
        self.restarts.append((node, sum(self.controllers.is_ready(other) for other in NODES if other != node)))
        self.controllers.nodes[node].stop()
        self.revision[node] = self.target
        if node not in self.unschedulable:
            self.controllers.launch(node, f"--log-level={'invalid' if self.target == 'broken' else 'info'}")

    def kubectl(self, command):
        """Returns whether the command succeeded, and its output."""
        if command.startswith("get statefulset "):
            return True, f"default,{self.strategy},3,{sum(map(self.is_ready, NODES))},1,1,{self.target}"
        if command.startswith("get pods "):
            return True, "".join(map(self.describe, NODES))
        if command.startswith("exec "):
            result = self.controllers.try_shell(command.split(" -- ", 1)[1])
            return result.returncode == 0, result.stdout
        if removal := re.match(r"(?:delete pod |create --raw \S+/pods/)kvorum-(\d)", command):
            self.replace(int(removal[1]) + 1)
            return True, ""
        return False, f"unexpected command: {command}"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        succeeded, output = self.server.pods.kubectl(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(200 if succeeded else 500)
        self.end_headers()
        self.wfile.write(output.encode())

    def log_message(self, *_):
        pass


class RolloutTest(unittest.TestCase):
    def setUp(self):
        box = self.enterContext(Sandbox())
        work = box.folder
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        self.controllers = Controllers(box, PROGRAMS)
        self.controllers.format_and_start()
        self.pods = server.pods = StatefulSet(self.controllers)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.shutdown)
        (work / "kubectl").write_text(KUBECTL.format(port=server.server_port), encoding="utf-8")
        (work / "kubectl").chmod(0o755)
        self.controllers.variables["PATH"] = f"{work}:{os.environ['PATH']}"

    def roll_out(self, options, code, restarted):
        before = len(self.pods.restarts)
        result = self.controllers.try_shell(f"'{ROLLOUT}' {options}")
        self.assertEqual(result.returncode, code, result.stdout)
        self.assertEqual(self.pods.restarts[before:], [(node, 2) for node in restarted], result.stdout)

    def test_a_bad_change_stops_at_one_pod_and_a_fix_completes(self):
        self.pods.target = "broken"
        self.roll_out("--timeout 2", code=1, restarted=[3])
        wait_for(lambda: self.controllers.is_ready(1) and self.controllers.is_ready(2), "the others are ready")
        self.roll_out("--timeout 1", code=1, restarted=[])
        self.roll_out("--timeout 1 --all", code=1, restarted=[3])
        self.pods.target = "fixed"
        self.roll_out("--timeout 60", code=0, restarted=[3, 2, 1])
        self.roll_out("--timeout 60", code=0, restarted=[])

    def test_no_ready_pod_is_restarted_while_a_controller_is_down(self):
        self.controllers.nodes[1].stop()
        wait_for(lambda: '"failures_tolerated_now":0' in "".join(self.controllers.try_shell(
            "kvorumctl -o json status").stdout.split()), "the leader has noticed the failure")
        wait_for(lambda: self.controllers.is_ready(2) and self.controllers.is_ready(3), "the others are ready")
        self.pods.unschedulable = {1}
        self.pods.target = "new"
        self.roll_out("--timeout 1", code=1, restarted=[1])
        self.pods.stale_readiness = {1}
        self.roll_out("--timeout 1", code=1, restarted=[])

    def test_bad_input_restarts_nothing(self):
        self.pods.target = "new"
        for options in ("--timeout", "--timeout 5m", "--namespace", "kvorum"):
            self.roll_out(options, code=2, restarted=[])
        self.pods.strategy = "RollingUpdate"
        self.roll_out("", code=1, restarted=[])


if __name__ == "__main__":
    unittest.main()
