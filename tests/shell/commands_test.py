#!/usr/bin/env python3
"""Tests the command-line conventions that users and their scripts rely on."""
import json
import os
import shlex
import subprocess
import unittest
from pathlib import Path

import yaml
from harness import wait_for
from shell_case import ShellCase


class CommandsTest(ShellCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for broker, rack in enumerate("abab", 1):
            cls.quorum.spawn("demo_broker", "--id", str(broker), "--rack", rack, "--print-updates", "0")
        wait_for(lambda: sum(not b["fenced"] for b in cls.quorum.ctl("broker", "list")["brokers"]) == 4)

    def test_a_script_can_run_twice(self):
        for size in (1, 2):
            self.ctl(f"topic create twice --partitions {size} --if-not-exists")
            self.ctl(f"entry put twice {size} --if-not-exists")
        self.assertEqual(self.ask("topic get twice")["topic"]["partition_count"], 1)
        self.assertEqual(self.ctl("entry get twice --raw"), "1")
        self.ctl("topic create twice", 4)
        self.ctl("topic create 'no name' --if-not-exists", 1)
        for noun in ("topic", "entry"):
            self.assertIn("deleted", self.ctl(f"{noun} delete twice --if-exists"))
            self.assertRegex(self.ctl(f"{noun} delete twice --if-exists"), "there is no .* twice")
            self.ctl(f"{noun} delete twice", 3)

    def test_an_entry_goes_with_its_session(self):
        self.ctl("entry put k v --session ''", 2)
        self.ctl("lock gate -- sh -c 'kvorumctl entry put brief 1 --session $KVORUM_SESSION_ID'")
        self.ctl("entry get brief", 3)

    def test_an_id_stands_alone_or_behind_a_flag(self):
        for spelling in ("2", "--id 2", "--broker-id=2"):
            self.assertEqual(self.ask(f"broker get {spelling}")["broker"]["broker_id"], 2)
        for spelling in ("1", "--id 1", "--node-id 1"):
            self.ctl(f"quorum transfer-leadership {spelling} --dry-run")
        for wrong in ("broker get 1 --id 2", "broker get --id 2 1", "broker get", "topic get", "topic delete"):
            self.ctl(wrong, 2)
        topic_id = self.ask("topic create named")["results"][0]["topic_id"]
        self.assertEqual(self.ask(f"topic get --id {topic_id}")["topic"]["name"], "named")
        self.assertEqual(len(self.ask("partition list named")["partitions"]), 1)
        self.assertIn("deleted topic named", self.ctl(f"topic delete --id {topic_id}"))

    def test_yaml_says_what_json_says(self):
        keys = ["No", "null", "~", "010", "1e3", "2026-01-01", "a: b #c", "*x", '"}\\', "\\u0022", "ü😀",
                "\u2028\u202e\uffff\ufeff"]
        for key in keys:
            self.ctl(f"entry put --namespace y {shlex.quote(key)} v")
        for command, part in (("entry list --namespace y", "entries"), ("status", "verdict"), ("version", "version")):
            text = self.ctl(f"-o yaml {command}")
            self.assertIn(f"\n{part}:", text)
            self.assertNotIn("\u202e", text)
            self.assertEqual(yaml.safe_load(text)[part], self.ask(command)[part])
        watch = self.quorum.spawn("kvorumctl", "watch", "--namespace", "y", "-o", "yaml")
        watch.expect("offset:")
        self.assertEqual(len(list(yaml.safe_load_all("".join(watch.lines)))), len(keys) + 1)
        self.ctl("-o yaml backup save - | kvorumctl backup check -")
        self.ctl("-o yaml status > /dev/full", 1)

    def test_watches_select_the_same_live_and_from_an_offset(self):
        self.ctl("topic create old")
        wanted = {"--prefix w/": ["entry", "remove-entry"], "--kind quota": ["client-quota"],
                  "--topic new": ["topic", "partition", "partition", "config"],
                  "--topic old --kind partition": ["partition"]}
        counts = dict(zip(wanted, (2, 1, 2, 1)))
        live = {flags: self.quorum.spawn("kvorumctl", "watch", *flags.split(), f"--count={count}")
                for flags, count in counts.items()}
        for watch in live.values():
            watch.expect("snapshot-end")
        start = self.ask("entry put other 1")["version"]
        for words in ("entry put w/a 1 --namespace n", "entry put w/a 1", "topic create third",
                      "config set --topic third retention.ms=1", "topic create new --partitions 2",
                      "topic grow old --partitions 2", "config set --broker 1 log.retention.ms=1",
                      "config set --topic new retention.ms=1", "quota set --user u producer_byte_rate=1",
                      "entry delete w/a"):
            self.ctl(words)
        for flags, kinds in wanted.items():
            lines = self.ctl(f"watch --from {start} {flags} --count {counts[flags]}").splitlines(keepends=True)
            self.assertEqual([line.split()[2] for line in lines], kinds)
            self.assertEqual(live[flags].wait(), 0)
            self.assertEqual("".join(live[flags].lines).split("snapshot-end\n")[1], "".join(lines))
        within_commit = live["--topic new"].lines[-2]
        self.assertEqual(self.ctl(f"watch --from {within_commit.split()[0]} --count 1"), within_commit)
        self.assertIn("feature-level", self.ctl("watch --from 0 --count 1"))
        self.ctl("watch --from 999999999", 3)
        self.ctl("watch --kind tpoic", 2)

    def test_a_filtered_watch_from_now_shows_nothing_older(self):
        self.ctl("entry put now/old 1")
        watch = self.quorum.spawn("kvorumctl", "watch", "--from", "now", "--prefix", "now/", "--count", "1")
        wait_for(lambda: self.ctl("entry put now/new 1") and watch.lines)
        self.assertIn("now/new", watch.lines[0])

    def test_a_proposal_is_explained_and_can_be_carried_out(self):
        self.ctl("topic create uneven " + " ".join(f"--assignment {i}:1,2" for i in range(8)))
        propose = "partition reassign --propose --topic uneven"
        self.assertIn("1 to 3: they had 8 and 0 replicas", self.ctl(propose))
        self.assertEqual([b["replicas"] for b in self.ask(f"{propose} --without 1")["brokers"]], [0, 4, 8, 4])
        self.assertIn("too few other brokers", self.ctl(f"{propose} --without 1,2,3 2>&1"))
        self.ctl(f"{propose} --without 9", 3)
        proposal = self.ask(propose)
        self.assertEqual([(b["replicas"], b["preferred_leaders"]) for b in proposal["brokers"]], [(4, 2)] * 4)
        self.ctl("partition reassign --file -", stdin=json.dumps(proposal))
        after = self.ask(propose)
        self.assertEqual([(b["replicas_before"], b["preferred_leaders_before"]) for b in after["brokers"]],
                         [(4, 2)] * 4)
        self.assertIn("nothing to move", self.ctl("partition reassign --file -", stdin=json.dumps(after)))
        for wrong in ("[", "{}", '{"partitions": [{"topic": "uneven", "partition": 0.5, "replicas": [1]}]}'):
            self.ctl("partition reassign --file -", 2, wrong)


class BalancingTest(ShellCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for broker in range(1, 5):
            cls.quorum.spawn("demo_broker", "--id", str(broker), "--print-updates", "0", "--maintain-isr", "0")
        wait_for(lambda: sum(not b["fenced"] for b in cls.quorum.ctl("broker", "list")["brokers"]) == 4)

    def setUp(self):
        self.ctl("topic create orders --assignment 0:1,2,3 --config min.insync.replicas=2")
        self.addCleanup(self.ctl, "topic delete orders")

    def drained(self):
        return [broker["broker_id"] for broker in self.ask("broker list")["brokers"] if broker["drained"]]

    def test_brokers_are_drained_together_and_can_stop_waits(self):
        self.ctl("broker drain 1 2 --if-safe", 4)
        self.ctl("broker drain 1 9", 3)
        self.assertEqual(self.drained(), [])
        self.ctl("broker drain 1,4 --if-safe")
        self.assertEqual(self.drained(), [1, 4])
        waiting = self.quorum.spawn("kvorumctl", "broker", "can-stop", "2", "--wait", "finished")
        waiting.expect("waiting for other replicas")
        self.sh("kvorumctl broker undrain 1; kvorumctl broker undrain 4")
        self.assertEqual(waiting.wait(), 0)

    def test_a_wait_fails_if_its_rebalance_is_cancelled(self):
        self.ctl("broker drain 4")
        self.addCleanup(self.ctl, "broker undrain 4")
        waiting = self.quorum.spawn("kvorumctl", "balance", "run", "--by-count", "--wait", "finished")
        waiting.expect("waits for broker 4, which is drained")
        self.ctl("balance cancel --wait finished")
        self.assertEqual(waiting.wait(), 4)
        self.assertRegex(self.ctl("balance status --wait finished"), "outcome +cancelled")

    def test_topics_can_be_excluded(self):
        self.assertIn("ord.* matches no topic", self.ctl("balance set --exclude-topics 'ord.*,ord*' 2>&1"))
        self.assertIn("excluded   ord.*,ord*", self.ctl("balance status"))
        self.ctl("balance set --exclude-topics ''")
        self.assertNotIn("excluded", self.ctl("balance status"))

    def test_a_reassignment_can_be_throttled(self):
        self.ctl("partition reassign orders:0=1,2,4 --throttle fast", 2)
        self.assertIn("would move", self.ctl("partition reassign orders:0=4,3,2 --throttle 1MB/s --dry-run"))
        self.ctl("partition reassign orders:0=1,2,4 --throttle 1MB/s")
        self.assertRegex(self.ctl("config get --broker-default"), r"follower.replication.throttled.rate\W+1000000")
        self.ctl("partition reassign orders:0 --cancel")
        self.ctl("balance status --wait finished")
        self.assertNotIn("throttled", self.ctl("config get --broker-default"))

    def test_setting_a_policy_shows_its_effect(self):
        self.addCleanup(self.ctl, "policy delete keep")
        self.assertIn("selects no existing topic", self.ctl("policy set keep --topics 'ord.*' --protect 2>&1"))
        self.assertEqual(self.ctl("policy set keep --topics 'ord*' --min-replicas 3"),
                         "set policy keep, which selects 1 topic, and drops --topics 'ord.*' --protect\n")


class ThreeControllersTest(ShellCase):
    size = 3

    def test_bench_judges_every_disk_and_leaves_nothing(self):
        done = subprocess.run("kvorumctl bench --for 900ms --clients 4 -o json".split(), capture_output=True)
        report = json.loads(done.stdout)
        self.assertEqual(done.returncode, 7 if report["verdict"] == "too slow" else 0)
        self.assertEqual(sorted(disk["node_id"] for disk in report["disks"] if disk["syncs"]), [1, 2, 3])
        self.assertEqual([load["clients"] for load in report["loads"]], [1, 4, 4])
        self.assertEqual(self.ask("entry namespaces")["namespaces"], [])
        bench = self.quorum.spawn("kvorumctl", "bench", "--for", "5min")
        wait_for(lambda: self.ask("entry namespaces")["namespaces"])
        bench.popen.terminate()
        self.assertEqual(bench.wait(), 1)
        self.assertEqual(self.ask("entry namespaces")["namespaces"], [])

    def test_status_waits_and_a_watch_reaches_back_over_the_election(self):
        offset = self.ask("entry put before 1")["version"]
        for node in self.quorum.nodes.values():
            node.kill()
        waiting = self.quorum.spawn("kvorumctl", "status", "--wait")
        self.ctl("status --wait applied", 5)
        self.ctl("status --wait 600ms", 6)
        self.ctl("status --wait --timeout 600ms", 6)
        self.quorum.start(1)
        self.quorum.start(2)
        self.assertEqual(waiting.wait(), 0)
        self.assertIn("still degraded", self.ctl("status --wait healthy --timeout 2s", 6))
        self.quorum.start(3)
        self.assertEqual(self.ask("status --wait=healthy")["health"], "healthy")
        self.ctl("entry put after 1")
        self.assertRegex(self.ctl(f"watch --from {offset} --count 2"), '^.*"before".*\n.*"after".*\n$')


class SecuredWatchTest(ShellCase):
    secure = True

    def test_a_watch_from_an_offset_needs_only_the_right_to_read(self):
        reader = "--tls-directory certificates/controller-1 watch"  # as a client, it has no permissions
        before = self.quorum.ctl("entry", "put", "config/secret", "1")["version"]
        self.quorum.ctl("acl", "create", "--principal=User:controller-1", "--operation=read", "--resource-type=entry",
                        "--name=/config/", "--pattern=prefixed")
        start = [self.quorum.ctl("entry", "put", key, "1")["version"] for key in ("other", "config/a")][0]
        self.assertRegex(self.ctl(f"{reader} --prefix config/ --from {start} --count 1"), '^.*"config/a".*\n$')
        self.assertIn("granted later", self.ctl(f"{reader} --prefix config/ --from {before}", 3))
        self.assertIn("other", self.quorum.ctl_text("watch", f"--from={start}", "--count=1"))


class ContextsTest(ShellCase):
    secure = True

    def test_a_context_is_endpoints_and_tls(self):
        endpoints = os.environ.pop("KVORUM_ENDPOINTS")
        self.ctl(f"context set prod --endpoints {endpoints} --tls-directory certificates/admin")
        self.ctl(f"context set broker --endpoints {endpoints} --tls-directory certificates/broker-1")
        self.ctl("context use prod")
        self.assertIn("prod*", self.ctl("context list"))
        for line, who in (("cd /; kvorumctl", "admin"), ("KVORUM_CONTEXT=broker kvorumctl", "broker-1"),
                          ("KVORUM_ENDPOINTS=a:b KVORUM_TLS_CA_FILE=none kvorumctl --context broker", "broker-1"),
                          ("kvorumctl --tls-directory certificates/broker-2", "broker-2")):
            self.assertIn(who, self.sh(f"{line} whoami"))
        self.ctl(f"whoami --endpoints {endpoints} --timeout 500ms", 5)  # the certificate goes nowhere else
        self.assertNotIn("(exit code", self.sh("KVORUM_CONTEXT=gone kvorumctl --context prod bundle -"))
        for wrong, code in (("status --context typo", 2), ("status --context ''", 2), ("context use typo", 3),
                            ("context set new", 2), ("context set 'a b' --endpoints a:1", 2)):
            self.ctl(wrong, code)
        left = self.ask("context delete prod")
        self.assertEqual((left["current"], list(left["contexts"])), ("", ["broker"]))
        file = Path(".config/kvorum/contexts.json")
        for broken in (file.read_text().replace("tls-directory", "tls_directory"), "[" * 100_000, "7"):
            file.write_text(broken)
            self.assertIn(str(file), self.ctl("--context broker status", 2))
            self.ctl("context set new --endpoints a:1", 2)
            self.assertEqual(file.read_text(), broken)
        self.ctl("version")


if __name__ == "__main__":
    unittest.main()
