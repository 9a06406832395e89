#!/usr/bin/env python3
"""Tests `kvorumctl entry import` with the output of a real etcd and a real ZooKeeper."""
import json
import os
import shutil
import socket
import unittest
from base64 import b64decode, b64encode
from pathlib import Path

from harness import wait_for
from shell_case import ShellCase

ZOOKEEPER_JAR = Path("/usr/share/java/zookeeper.jar")
ZOOKEEPER = f"java -XX:TieredStopAtLevel=1 -cp {ZOOKEEPER_JAR} org.apache.zookeeper"


def made_up_dump(pairs):
    kvs = [{"key": b64encode(key).decode(), "value": b64encode(value).decode()} for key, value in pairs]
    return json.dumps({"header": {"revision": 9}, "kvs": kvs})


class ImportTest(ShellCase):
    def entries(self, namespace):
        listed = self.ask(f"entry list --namespace {namespace} --limit 100000")["entries"]
        return {entry["key"]: b64decode(entry["value"]) for entry in listed}

    def start_etcd(self):
        if not shutil.which("etcd"):
            self.skipTest("no etcd")
        client, peer = (f"http://{self.quorum.free_address()}" for _ in range(2))
        etcd = self.quorum.spawn("etcd", "--data-dir", self.id(), "--listen-client-urls", client,
                                 "--advertise-client-urls", client, "--listen-peer-urls", peer,
                                 "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}")
        self.addCleanup(etcd.kill)
        etcd.expect("ready to serve client requests")
        os.environ["ETCDCTL_ENDPOINTS"] = client

    def test_etcd_is_copied_and_nothing_is_lost_unasked(self):
        self.start_etcd()
        self.sh(r"""printf '\0\377' | etcdctl put /a/bytes; etcdctl put /a/ü ''; etcdctl put $'/a/bad\e' 1
                    etcdctl put /a/leased 1 --lease $(etcdctl lease grant 600 | cut -d' ' -f2); etcdctl put /b 1
                    etcdctl get --prefix / -w json > dump""")
        run = "entry import dump --namespace e --prefix /a/"
        self.assertRegex(self.ctl(run, 1), r"unfit +/a/bad\\x1b")
        run += " --skip-unfit"
        self.assertRegex(self.ctl(f"{run} --dry-run"), "create +/a/bytes")
        self.assertEqual(self.entries("e"), {})
        for key in ("/a/bytes", "/a/stale", "mine"):
            self.ctl(f"entry put --namespace e {key} x")
        self.ctl(f"{run} --prune", 4)
        self.assertEqual(set(self.entries("e").values()), {b"x"})
        self.assertIn("add --yes", self.ctl(f"{run} --overwrite --prune", 1))
        self.assertEqual(set(self.entries("e").values()), {b"x"})
        self.assertIn("create=1 update=1 delete=1 same=0 skip=2", self.ctl(f"{run} --overwrite --prune --yes"))
        self.assertEqual(self.entries("e"), {"/a/bytes": b"\0\xff", "/a/ü": b"", "mine": b"x"})
        self.assertEqual(self.ask(run)["same"], 2)
        self.assertIn("--limit", self.sh("etcdctl get --prefix / --limit 1 -w json | kvorumctl entry import -", 2))

    def test_etcd_is_followed_until_the_switch(self):
        self.start_etcd()
        dump = "etcdctl get --prefix /a/ -w json > dump"
        run = ["kvorumctl", "entry", "import", "dump", "--namespace=f", "--prefix=/a/", "--strip-prefix",
               "--follow", "etcdctl watch --prefix /a/"]
        self.sh(f"etcdctl put /a/1 1; {dump}; etcdctl put /a/between 1")
        follower = self.quorum.spawn(*run)
        wait_for(lambda: "between" in self.entries("f"), follower)
        self.quorum.nodes[1].kill()
        self.sh("etcdctl txn", stdin="\nput /a/2 2\ndel /a/1\n\n\n")
        self.quorum.start(1)
        wait_for(lambda: self.entries("f") == {"between": b"1", "2": b"2"}, follower)
        self.assertEqual(self.ask("history --kind entry --limit 1")["commits"][0]["change_count"], 2)
        follower.popen.terminate()
        self.assertEqual(follower.wait(), 0)

        run += ["--overwrite", "--prune", "--yes", "--until=/a/done"]
        self.sh(f"etcdctl del /a/between; {dump}")
        follower = self.quorum.spawn(*run)
        follower.expect("following")
        self.sh("kvorumctl entry put --namespace f 2 early; etcdctl put /a/2 3")
        self.assertEqual((follower.wait(), self.entries("f")), (4, {"2": b"early"}))

        self.sh("etcdctl put /a/done 1; etcdctl put /a/late 1")
        self.assertEqual((self.quorum.spawn(*run).wait(), self.entries("f")), (0, {"2": b"3", "done": b"1"}))
        self.sh("etcdctl compact 8")
        follower = self.quorum.spawn(*run)
        follower.expect("etcd has compacted")
        self.assertEqual(follower.wait(), 1)

    def switch(self, name, code=0, flags="", watch="etcdctl watch", stdin=""):
        """Follows /NAME/ from the file `dump` until /NAME/done, and returns the output."""
        return self.ctl(f"entry import dump --namespace {name} --prefix /{name}/ --strip-prefix {flags} "
                        f"--follow '{watch} --prefix /{name}/' --until /{name}/done", code, stdin)

    def etcd_revision(self):
        return json.loads(self.sh("etcdctl get x -w json"))["header"]["revision"]

    def test_a_skipped_key_leaves_no_stale_entry(self):
        self.start_etcd()
        self.sh("""etcdctl put /s/leased old; etcdctl put /s/grown old
                   etcdctl get --prefix /s/ -w json | kvorumctl entry import - --namespace s --prefix /s/ --strip-prefix
                   etcdctl put /s/leased new --lease $(etcdctl lease grant 600 | cut -d' ' -f2)
                   etcdctl get --prefix /s/ -w json > dump
                   head -c 1000001 /dev/zero | tr '\\0' x | etcdctl put /s/grown; etcdctl put /s/done 1""")
        self.assertRegex(self.switch("s", 4, "--skip-unfit"), "conflict +leased")
        self.switch("s", 0, "--skip-unfit --overwrite --yes")
        self.assertEqual(self.entries("s"), {"done": b"1"})

    def test_a_compaction_is_harmless_before_the_dump_and_an_error_after_it(self):
        self.start_etcd()
        self.sh("etcdctl put /c/gone 1; etcdctl put /other 1; etcdctl put /other 2")
        self.sh(f"etcdctl compact --physical {self.etcd_revision()}; etcdctl get --prefix /c/ -w json > dump")
        self.sh("etcdctl del /c/gone")
        deletion = self.etcd_revision()
        self.sh("etcdctl put /c/done 1")
        self.switch("c")
        self.assertEqual(self.entries("c"), {"done": b"1"})
        self.sh(f"etcdctl compact --physical {deletion}")
        self.assertIn("has compacted", self.switch("c", 1))

    def test_a_dump_of_an_earlier_revision_catches_up(self):
        self.start_etcd()
        self.sh("etcdctl put /r/changed old; etcdctl put /r/deleted old")
        revision = self.etcd_revision()
        self.sh(f"""etcdctl put /r/changed new; etcdctl del /r/deleted; etcdctl put /r/done 0; etcdctl del /r/done
                    etcdctl get --prefix /r/ --rev {revision} -w json > dump""")
        idle = self.quorum.spawn("kvorumctl", "entry", "import", "dump", "--namespace=idle",
                                 "--follow", "etcdctl watch --prefix /r/")
        wait_for(lambda: self.entries("idle") == {"/r/changed": b"new"}, idle)
        self.sh("etcdctl put /r/done 1")
        self.switch("r")
        self.assertEqual(self.entries("r"), {"changed": b"new", "done": b"1"})

    def test_etcdctl_is_followed_as_people_use_it(self):
        self.start_etcd()
        dump = json.loads(self.sh("etcdctl get --prefix /u/ -w json"))
        dump["header"]["cluster_id"] = float(dump["header"]["cluster_id"])  # as jq 1.6 does
        Path("dump").write_text(json.dumps(dump))
        self.sh("etcdctl put /u/done 1; etcdctl user add root:word; etcdctl role add root\n"
                "etcdctl user grant-role root root; etcdctl auth enable")
        self.switch("u", watch="etcdctl --user root watch", stdin="word\n")
        os.environ["ETCDCTL_WRITE_OUT"] = "json"
        self.addCleanup(os.environ.pop, "ETCDCTL_WRITE_OUT")
        self.switch("u", flags="--overwrite", watch="etcdctl --user root:word watch")
        snapshot = "etcdctl --user root:word snapshot save db; kvorumctl entry import db"
        self.assertRegex(self.sh(snapshot, 2), "etcd snapshot.*etcdctl get")
        self.assertIn("--follow", self.ctl("entry import -", 2, '{"Header":{"revision":2},"Events":[]}'))

    def test_it_goes_on_after_a_kill(self):
        pairs = {b"%05d" % i: b"v" * (65536 if i < 70 else 1) for i in range(3000)}
        Path("many").write_text(made_up_dump(pairs.items()))
        # A broker that applies nothing blocks the import after its first commit.
        broker = self.quorum.spawn("demo_broker", "--id", "1", "--print-updates", "0")
        wait_for(lambda: any(not b["fenced"] for b in self.ask("broker list")["brokers"]))
        self.sh(f"kill -STOP {broker.popen.pid}")
        first = self.quorum.spawn("kvorumctl", "entry", "import", "many", "--namespace=m", "--wait=applied")
        wait_for(lambda: self.ask("entry list --namespace m --limit 1 --keys-only")["entries"], first)
        first.kill()
        broker.kill()
        second = self.ask("entry import many --namespace m")
        self.assertTrue(second["same"] and second["create"], second)
        self.assertEqual(self.entries("m"), {key.decode(): value for key, value in pairs.items()})

    def test_the_largest_values_are_imported_and_followed(self):
        self.start_etcd()
        self.sh("""put() { head -c 1000000 /dev/zero | tr '\\0' x | etcdctl put /big/$1; }
                   for key in 1 2 3 4 5; do put $key; done; etcdctl get --prefix /big/ -w json > dump
                   for key in 6 7 8 9; do put $key; done; etcdctl put /big/done 1""")
        self.switch("big")
        self.assertEqual([len(value) for value in self.entries("big").values()], [1_000_000] * 9 + [1])

    def test_the_limits_of_the_namespace_are_checked_first(self):
        run, dump = "entry import - --namespace tight", made_up_dump([(b"a", b"1"), (b"b", b"1")])
        self.ctl("entry limit --namespace tight --max-entries 1")
        self.assertIn("entry limit", self.ctl(run, 1, dump))
        self.assertEqual(self.entries("tight"), {})
        self.ctl("entry limit --namespace tight --max-entries 2")
        self.ctl(run, 0, dump)
        self.ctl("entry limit --namespace tight --max-entries 1")
        self.ctl(f"{run} --overwrite", 0, made_up_dump([(b"a", b"2")]))

    def test_the_limit_of_the_store_is_checked_first(self):
        run, dump = "entry import - --namespace last", made_up_dump([(b"a", b"1"), (b"b", b"1")])
        used = int(self.ask("entry namespaces")["store"]["entry_count"])
        self.addCleanup(self.ctl, "entry limit --store --max-entries default")
        self.ctl(f"entry limit --store --max-entries {used + 1}")
        self.assertIn("the store would grow by 2 entries", self.ctl(f"{run} --dry-run", 1, dump))
        self.ctl(f"entry limit --store --max-entries {used + 2}")
        self.ctl(run, 0, dump)

    def test_an_expiring_entry_is_not_the_same_and_numbers_can_be_quoted(self):
        run = "entry import - --namespace quoted"
        dump = json.dumps({"header": {"revision": "9", "cluster_id": str(2**64 - 1)}, "count": "2", "kvs": [
            {"key": "YQ==", "value": "MQ==", "mod_revision": "8", "lease": "0"}, {"key": "Yg==", "lease": "7"}]})
        self.ctl("entry put --namespace quoted a 1 --ttl 1h")
        self.assertIn("time to live", self.ctl(run, 4, dump))
        self.assertIn("update=1 delete=0 same=0 skip=1", self.ctl(f"{run} --overwrite", 0, dump))
        self.assertNotIn("expires_in", self.ask("entry get --namespace quoted a")["entry"])
        self.assertIn("not a valid integer", self.ctl(run, 2, dump.replace('"8"', '"8x"')))

    def test_what_is_no_whole_dump_changes_nothing(self):
        run = "entry import - --namespace bad"
        good = made_up_dump([(b"k", b"v")])
        for text in ("", "k\nv\n", "{}", good[:-1], good * 2, good.replace("dg==", "?"), '{"a":' * 100_000):
            self.ctl(run, 2, text)
        for pair in ((b"k", b"2"), (b"x" * 513, b""), (b"\xff", b""), (b"\xc2\x85", b""), (b"x", bytes(1_000_001))):
            self.assertIn("unfit=1", self.ctl(run, 1, made_up_dump([(b"k", b"v"), pair])))
        self.assertIn("cannot read", self.ctl("entry import .", 2))
        self.assertEqual(self.entries("bad"), {})

    def start_zookeeper(self, port):
        def serves():
            try:
                with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
                    connection.sendall(b"srvr")
                    return "Zxid" in connection.makefile().read()
            except OSError:
                return False

        config = Path("zoo.cfg").resolve()
        config.write_text(f"dataDir={config.parent}/zoo\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
                          "admin.enableServer=false\n")
        server = self.quorum.spawn(*f"{ZOOKEEPER}.server.ZooKeeperServerMain".split(), config)
        wait_for(serves, server)
        return server

    @unittest.skipUnless(ZOOKEEPER_JAR.exists(), "no ZooKeeper")
    def test_a_snapshot_of_zookeeper_is_copied(self):
        port = int(self.quorum.free_address().split(":")[1])
        server = self.start_zookeeper(port)
        self.sh(f"{ZOOKEEPER}.ZooKeeperMain -server 127.0.0.1:{port}", stdin='create /app\ncreate /app/ü "a = b"\n'
                "create -e /app/ephemeral 1\ncreate -c /box 2\ncreate /zookeepers 3\n")
        server.kill()
        self.start_zookeeper(port).kill()  # it makes a snapshot when it starts
        formatter = f"{ZOOKEEPER}.server.SnapshotFormatter -d $(ls -t zoo/version-2/snapshot.* | head -1)"
        dump = self.sh(f"{formatter} 2>&1")
        run = "entry import - --namespace z"
        self.assertIn("with -d", self.ctl(run, 2, self.sh(formatter.replace(" -d", ""))))
        self.assertIn("cut off", self.ctl(run, 2, dump[:dump.index("/box")]))
        self.assertRegex(self.ctl(run, stdin=dump), "skip +/app/ephemeral")
        self.assertEqual(self.entries("z"), {"/app": b"", "/app/ü": b"a = b", "/box": b"2", "/zookeepers": b"3"})
        self.assertIn("same=4", self.ctl(run, stdin=dump.replace("\n", "\r\n")))

    def test_the_counters_of_pulsar_are_copied(self):
        counters = {"/a/ledgers/idgen": 41, "/a/counters/producer-name": 7, "/a/other": 99,
                    "/b/ledgers/idgen": -2**31, "/b/ledgers/idgen-long/HOB-0000000002": 5}
        nodes = "".join(f"{path}\n  cversion = {count}\n  data = \n" for path, count in counters.items())
        for root, expected in (("/a", 41), ("/b", 2 * 2**31 + 5)):
            self.ctl(f"entry import - --namespace pulsar --overwrite --prefix {root} --strip-prefix",
                     stdin=f"ZNode Details\n{nodes}Session Details\n")
            self.assertEqual(int(self.entries("pulsar")["/ledgers/idgen/NEXT"]), expected)


if __name__ == "__main__":
    unittest.main()
