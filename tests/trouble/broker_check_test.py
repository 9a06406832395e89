#!/usr/bin/env python3
"""Checks that `kvorumctl broker check` names each planted mistake, and passes correct brokers.

The brokers of one test run at once. SEED=5 injects the faults in another order.
"""

import json
import os
import shlex
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import mistakes
from harness import Sandbox, dev_cluster, wait_for

HERE = Path(__file__).resolve().parent
PROTOS = HERE.parents[1] / "protos"
SHORT_ROUNDS = ["--controllers=3", "--trouble=1", "--broker-session-timeout-ms=4000",
                "--trouble-without=leader-down,slow-node,node-behind,lost-answers,cut-commit,cut-snapshot,reset,"
                "new-generation,go-away,silence,unregister,cut-off"]
WRITE = ("import os, socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); "
         "s.send(os.environ['KVORUM_TOPIC'].encode()); sys.exit(s.recv(2) != b'ok')")

# Correct brokers, each with the optional checks that it does not exercise. The libraries exit at an unknown record.
CORRECT = {"demo_broker": {"copy", "repeats-rejection"}, "broker.py": {"copy", "repeats-rejection"},
           "none": {"holds-session"}, "filtered": {"holds-session"}}
NEED_REPLICAS = {points[0] for points in (mistakes.WITH_FOLLOWER | mistakes.WITH_WRITES).values()}


def points_with(verdict, done):
    return {point["name"]: point["detail"] for point in json.loads(done.stdout)["points"]
            if point["verdict"] == f"VERDICT_{verdict}"}


class BrokerCheckTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.stubs = cls.enterClassContext(tempfile.TemporaryDirectory())
        # The system's Python runtime needs the code of the system's protoc.
        subprocess.run(["/usr/bin/protoc", f"-I{PROTOS}", f"--python_out={cls.stubs}",
                        *PROTOS.glob("kvorum/v1/*.proto")], check=True)

    def setUp(self):
        self.data = self.enterContext(tempfile.TemporaryDirectory())

    def command_of(self, name, broker_id, cluster):
        flags = ["--id", broker_id, "--endpoints", cluster.endpoints, "--epoch-file", f"{self.data}/{broker_id}"]
        if name == "demo_broker":
            return [name, *flags, "--heartbeat-interval-ms=300", "--print-updates=false"]
        if name == "broker.py":
            return [str(HERE.parents[1] / "client/examples" / name), *flags]
        # Two dozen interpreters that start at once would starve the controllers of a small machine.
        return ["env", f"PYTHONPATH={self.stubs}", "nice", sys.executable, str(HERE / "faulty_broker.py"), broker_id,
                name, self.data]

    def check(self, cluster, name, broker_id, *flags):
        return cluster.ctl("-o", "json", "--timeout=1m", "broker", "check", "--id", broker_id, *flags, "--",
                           *self.command_of(name, broker_id, cluster))

    def check_each(self, names, check, at_once):
        with ThreadPoolExecutor(at_once) as pool:
            return dict(zip(names, pool.map(check, names, map(str, range(len(names))))))

    def assert_named(self, expected, checks):
        """Asserts that each mistake has failed its own check, and no unrelated one."""
        for mistake, points in expected.items():
            with self.subTest(mistake):
                done = checks[mistake]
                self.assertEqual(done.returncode, 1, done.stderr)
                failed = points_with("FAILED", done)
                print(f"{mistake}: {failed}")
                self.assertIn(points[0], failed)
                self.assertLessEqual(set(failed), set(points))

    def test_a_round_of_all_faults(self):
        names = [*CORRECT, *mistakes.UNDER_FAULTS]
        with dev_cluster("--controllers=3", "--trouble", os.environ.get("SEED", "1"),
                         "--broker-session-timeout-ms=5000", "--stream-bookmark-interval-ms=300") as cluster:
            checks = self.check_each(names, lambda *broker: self.check(cluster, *broker), len(names))
        self.assert_named(mistakes.UNDER_FAULTS, checks)
        self.assertEqual(list(points_with("PASSED", checks["has-no-endpoint"])), ["features"])
        for name, unused in CORRECT.items():
            with self.subTest(name):
                self.assertEqual(points_with("FAILED", checks[name]), {})
                self.assertLessEqual(set(points_with("NOT_EXERCISED", checks[name])), unused | NEED_REPLICAS)
                self.assertEqual(checks[name].returncode, 0, checks[name].stderr)

    def test_restarts_and_unknown_records(self):
        names = list(mistakes.AFTER_RESTARTS)
        with dev_cluster(*SHORT_ROUNDS) as cluster:
            checks = self.check_each(names, lambda *broker: self.check(cluster, *broker), len(names))
        self.assert_named(mistakes.AFTER_RESTARTS, checks)

    def test_writes(self):
        def check(name, broker_id):
            write = shlex.join([sys.executable, "-Sc", WRITE, f"{self.data}/{broker_id}.socket"])
            with dev_cluster(*SHORT_ROUNDS) as cluster:  # the check changes the cluster's default minimum
                done = self.check(cluster, name, broker_id, "--write", write)
                left = cluster.ctl("topic", "list").stdout + cluster.ctl("broker", "list").stdout
                self.assertNotRegex(left, "kvorum-check|999999")
                return done

        checks = self.check_each(["proposes-once", "refuses-writes", "none",  # the slowest go first
                                  *sorted(set(mistakes.WITH_WRITES) - {"proposes-once", "refuses-writes"})], check, 5)
        self.assert_named(mistakes.WITH_WRITES, checks)
        self.assertEqual(checks["none"].returncode, 0, checks["none"])
        self.assertLessEqual({points[0] for points in mistakes.WITH_WRITES.values()},
                             set(points_with("PASSED", checks["none"])))

    def test_a_returning_follower(self):
        cluster = self.enterContext(dev_cluster(*SHORT_ROUNDS))
        box = self.enterContext(Sandbox())

        def start(name, broker_id):
            broker = box.spawn(*self.command_of(name, broker_id, cluster),
                               env={**os.environ, "KVORUM_ENDPOINTS": cluster.endpoints})
            wait_for(lambda: " active" in cluster.ctl("broker", "get", broker_id).stdout, broker)
            return broker

        def report(broker_id):
            return cluster.ctl("-o=json", "broker", "check", "--id", broker_id)

        leaders = {name: str(index) for index, name in enumerate(["demo_broker", "none", *mistakes.WITH_FOLLOWER])}
        for name, broker_id in leaders.items():
            start(name, broker_id)
        follower = start("demo_broker", "9")
        cluster.ctl("topic", "create", "orders", *(f"--assignment={each}:{each},9" for each in leaders.values()))
        follower.stop()
        start("demo_broker", "9")
        for name in mistakes.WITH_FOLLOWER:
            wait_for(lambda: points_with("FAILED", report(leaders[name])))
        self.assert_named(mistakes.WITH_FOLLOWER, {name: report(broker_id) for name, broker_id in leaders.items()})
        for name in "demo_broker", "none":
            wait_for(lambda: {"isr", "member-epochs"} <= set(points_with("PASSED", report(leaders[name]))))


if __name__ == "__main__":
    unittest.main()
