#!/usr/bin/env python3
"""Checks that `kvorumctl broker check` names each planted mistake, and passes correct brokers.

All brokers run at once against one cluster. SEED=5 injects the faults in another order.
"""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Sandbox, dev_cluster, wait_for

HERE = Path(__file__).resolve().parent
PROTOS = HERE.parents[1] / "protos"

# For each mistake of faulty_broker.py: the check that must fail, then those that can fail as a result.
MISTAKES = {
    "has-no-endpoint": ["registers"],
    "new-incarnation-each-try": ["same-incarnation"],
    "registers-at-each-leader": ["registers-once", "leaves"],
    "keeps-stale-epoch": ["registers-again"],
    "dies-of-stale-epoch": ["registers-again"],
    "reports-zero": ["serves", "acknowledges"],
    "stops-heartbeating": ["heartbeats", "acknowledges", "finds-leader", "reset", "registers-again"],
    "sticks-to-one-node": ["finds-leader", "serves"],
    "holds-with-deadline": ["holds-session"],
    "stops-at-broken-stream": ["resubscribes", "acknowledges"],
    "never-resumes": ["resumes"],
    "takes-part-for-commit": ["whole-commits", "true-offsets", "resumes", "copy"],
    "acknowledges-part": ["whole-commits"],
    "applies-part-early": ["copy"],
    "merges-snapshot": ["copy"],
    "trusts-hello": ["whole-snapshots", "true-offsets", "copy"],
    "keeps-old-generation": ["new-generation", "resubscribes"],
    "stops-at-go-away": ["go-away"],
    "waits-in-silence": ["silence"],
    "stops-acknowledging": ["acknowledges", "reset"],
    "inclusive-offsets": ["true-offsets", "acknowledges", "reset"],
    "leaves-without-a-word": ["leaves"],
    "leaves-too-early": ["leaves"],
}
# Correct brokers, each with the optional check that it does not exercise.
CORRECT = {"demo_broker": "copy", "broker.py": "copy", "none": "holds-session", "filtered": "holds-session"}


def command_of(name, broker_id, endpoints, stubs):
    if name == "demo_broker":
        return [name, "--id", broker_id, "--heartbeat-interval-ms=300", "--print-updates=false"]
    if name == "broker.py":
        return [str(HERE.parents[1] / "client/examples" / name), "--id", broker_id, "--endpoints", endpoints]
    # Two dozen interpreters that start at once would starve the controllers of a small machine.
    return ["env", f"PYTHONPATH={stubs}", "nice", sys.executable, str(HERE / "faulty_broker.py"), broker_id, name]


def compile_schema(stubs):
    # The system's Python runtime needs the code of the system's protoc.
    subprocess.run(["/usr/bin/protoc", f"-I{PROTOS}", f"--python_out={stubs}", *PROTOS.glob("kvorum/v1/*.proto")],
                   check=True)


def points_with(verdict, done):
    return {point["name"]: point["detail"] for point in json.loads(done.stdout)["points"]
            if point["verdict"] == f"VERDICT_{verdict}"}


class BrokerCheckTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        names = [*CORRECT, *MISTAKES]
        flags = ["--controllers=3", "--trouble", os.environ.get("SEED", "1"), "--broker-session-timeout-ms=5000",
                 "--stream-bookmark-interval-ms=300"]
        with tempfile.TemporaryDirectory() as stubs, dev_cluster(*flags) as cluster:
            compile_schema(stubs)

            def check(name):
                broker_id = str(names.index(name))
                return cluster.ctl("-o", "json", "--timeout=1m", "broker", "check", "--id", broker_id, "--",
                                   *command_of(name, broker_id, cluster.endpoints, stubs))

            with ThreadPoolExecutor(len(names)) as pool:
                cls.checks = dict(zip(names, pool.map(check, names)))

    def test_names_each_mistake_and_nothing_unrelated(self):
        for mistake, points in MISTAKES.items():
            with self.subTest(mistake):
                done = self.checks[mistake]
                self.assertEqual(done.returncode, 1, done.stderr)
                failed = points_with("FAILED", done)
                print(f"{mistake}: {failed}")
                self.assertIn(points[0], failed)
                self.assertLessEqual(set(failed), set(points))

    def test_passes_correct_brokers_in_all_that_they_do(self):
        for name, unused in CORRECT.items():
            with self.subTest(name):
                done = self.checks[name]
                self.assertEqual(points_with("FAILED", done), {})
                self.assertEqual(list(points_with("NOT_EXERCISED", done)), [unused, "isr"])
                self.assertEqual(done.returncode, 0, done.stderr)

    def test_passes_a_broker_that_never_registered_in_nothing(self):
        self.assertEqual(points_with("PASSED", self.checks["has-no-endpoint"]), {})


class IsrCheckTest(unittest.TestCase):
    def test_fails_only_a_leader_that_leaves_an_active_replica_out(self):
        others = ("leader-down,slow-node,node-behind,lost-answers,cut-commit,cut-snapshot,reset,new-generation,"
                  "go-away,silence,unregister,cut-off")
        cluster = self.enterContext(dev_cluster("--controllers=3", "--trouble=1", f"--trouble-without={others}"))
        box = self.enterContext(Sandbox())
        compile_schema(box.folder)

        def start(name, broker_id):
            broker = box.spawn(*command_of(name, broker_id, cluster.endpoints, box.folder),
                               env={**os.environ, "KVORUM_ENDPOINTS": cluster.endpoints})
            wait_for(lambda: " active" in cluster.ctl("broker", "get", broker_id).stdout, broker)
            return broker

        start("demo_broker", "1")
        start("none", "2")
        follower = start("demo_broker", "3")
        cluster.ctl("topic", "create", "orders", "--assignment=0:1,3", "--assignment=1:2,3")
        follower.stop()
        start("demo_broker", "3")
        for broker_id, verdict in (("2", "FAILED"), ("1", "PASSED")):
            wait_for(lambda: "isr" in points_with(verdict, cluster.ctl("-o=json", "broker", "check", "--id",
                                                                       broker_id)))


if __name__ == "__main__":
    unittest.main()
