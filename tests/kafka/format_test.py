#!/usr/bin/env python3
"""Tests `kvorumd kafka format`, and that KRaft starts from the directories that it writes.

Usage: format_test.py BIN_DIR [unittest arguments]
"""
import base64
import hashlib
import re
import sys
import unittest
from pathlib import Path

import messages
from controllers import CLUSTER_ID, kafka_uuid
from driver import Driver
from harness import run, try_run, wait_for
from installation import VERSIONS, kafka_bin, sandbox

PASSWORD = "alice-secret"
SALT = base64.b64encode(b"salt").decode()
SALTED = base64.b64encode(hashlib.pbkdf2_hmac("sha512", b"bob-secret", b"salt", 8192)).decode()
USERS = ["--add-scram", f'SCRAM-SHA-256=[name=alice,salt="{SALT}",password={PASSWORD}]',
         "-S", f'SCRAM-SHA-512=[name=bob,iterations=8192,salt="{SALT}",saltedpassword="{SALTED}"]']
SNAPSHOT = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"


def record_batches(file):
    """Returns the records of each batch, without the headers, which hold timestamps."""
    data, batches = file.read_bytes(), []
    while data:
        size = 12 + int.from_bytes(data[8:12], "big")
        batches.append(data[61:size])
        data = data[size:]
    return batches


class FormatTest(unittest.TestCase):
    def setUp(self):
        self.box = self.enterContext(sandbox(f"format/{self._testMethodName}"))
        self.address = self.box.free_address()
        self.directory = self.box.folder / "metadata"
        self.configure()

    def configure(self, static=False, **more):
        quorum = {"controller.quorum.voters": f"1@{self.address}"} if static else {
            "controller.quorum.bootstrap.servers": self.address}
        self.file = self.box.write_properties("controller", {
            "process.roles": "controller", "node.id": 1, "log.dirs": self.directory,
            "listeners": f"CONTROLLER://{self.address}", "controller.listener.names": "CONTROLLER", **quorum, **more})

    def format(self, *flags, cluster_id=CLUSTER_ID):
        return try_run(BIN_DIR / "kvorumd", "kafka", "format", "-c", self.file, f"--cluster-id={cluster_id}", *flags)

    def assert_formats(self, *flags):
        done = self.format(*flags)
        self.assertEqual(done.returncode, 0, done.stderr)

    def files(self):
        return {path: path.is_file() and path.read_bytes() for path in self.box.folder.rglob("*")}

    def assert_refused(self, reason, *flags, **arguments):
        before = self.files()
        done = self.format(*flags, **arguments)
        self.assertNotEqual(done.returncode, 0, flags)
        self.assertIn(reason, done.stderr)
        self.assertNotIn(PASSWORD, done.stdout + done.stderr)
        self.assertEqual(self.files(), before)

    def features_of_kraft(self):
        """Starts KRaft, and returns the feature levels once it leads."""
        kraft = self.box.start_kafka("kraft", VERSIONS[0], self.file)
        driver = Driver(self.box)

        def levels():
            assert kraft.is_running(), kraft
            features = driver.wire(self.address, *messages.api_versions()).get("finalizedFeatures", ())
            return {feature["name"]: feature["maxVersionLevel"] for feature in features}
        return wait_for(lambda: "metadata.version" in (found := levels()) and found, "KRaft to lead", interval=0.3)

    def test_kraft_starts_with_a_dynamic_quorum(self):
        self.assert_formats("--standalone", "--feature", "transaction.version=1", *USERS)
        self.assertEqual(self.features_of_kraft(), {"metadata.version": 25, "kraft.version": 1, "group.version": 1,
                                                    "transaction.version": 1})
        self.assertIn(b"alice", next(self.directory.glob("__cluster_metadata-0/*.log")).read_bytes())

    def test_kraft_starts_with_a_static_quorum_and_a_separate_metadata_directory(self):
        self.configure(static=True, **{"metadata.log.dir": self.directory, "log.dirs": self.box.folder / "logs"})
        self.assert_formats("--release-version", "4.0-IV3")
        self.assertTrue((self.box.folder / "logs/meta.properties").exists())
        self.assertEqual(self.features_of_kraft(), {"metadata.version": 25, "group.version": 1,
                                                    "transaction.version": 2})

    def test_records_equal_those_of_kafkas_tool(self):
        flags = ["--release-version", "4.4", "--feature", "share.version=1", *USERS, "--initial-controllers",
                 f"1@{self.address}:{kafka_uuid(1)},2@other.example:9093:{kafka_uuid(2)}"]
        self.assert_formats(*flags)
        theirs = self.box.folder / "theirs"
        self.configure(**{"log.dirs": theirs})
        run(kafka_bin() / "kafka-storage", "format", "-c", self.file, "-t", CLUSTER_ID, *flags)
        # Since 4.4, Kafka's tool puts the features and users into the snapshot too.
        voters, records, footer = record_batches(theirs / SNAPSHOT)
        self.assertEqual(record_batches(self.directory / "bootstrap.checkpoint")[1:], [records, footer])
        header_bytes = 22  # this record has a timestamp
        self.assertEqual(record_batches(self.directory / SNAPSHOT)[0][header_bytes:], voters[header_bytes:])
        self.assertCountEqual(*(re.findall("^[^#].*", (directory / "meta.properties").read_text(), re.MULTILINE)
                                for directory in (self.directory, theirs)))

    def test_cluster_id_of_an_early_official_image(self):
        run(BIN_DIR / "kvorumd", "kafka", "format", "-c", self.file, "-t=Some(abc)", "--standalone")
        self.assertIn("cluster.id=Some(abc)", (self.directory / "meta.properties").read_text().splitlines())

    def test_bad_flags_change_nothing(self):
        self.assert_refused("--standalone")
        self.assert_refused("cluster", "-s", cluster_id="not an id")
        for reason, *flags in [
            ("--standalone", "-N"),
            ("--unknown", "--unknown"),
            ("--release-version 3.9", "-r", "3.9"),
            ("--release-version 4.1-IV0", "-r", "4.1-IV0"),
            ("NAME=LEVEL", "-f", "group.version"),
            ("no feature", "-f", "invented.version=1"),
            ("0 to 1", "-f", "group.version=9"),
            ("--release-version", "-f", "metadata.version=25"),
            ("controller.quorum.voters", "-f", "kraft.version=0"),
            ("SCRAM-SHA-512", "-S", f"PLAIN=[name=a,password={PASSWORD}]"),
            ("name is missing", "-S", f"SCRAM-SHA-256=[password={PASSWORD}]"),
            ("the keys are", "-S", f"SCRAM-SHA-256=[name=a,{PASSWORD}]"),
            ("either password", "-S", "SCRAM-SHA-256=[name=a]"),
            ("iterations", "-S", f"SCRAM-SHA-256=[name=a,password={PASSWORD},iterations=1]"),
            ("needs a salt", "-S", f"SCRAM-SHA-512=[name=a,saltedpassword={SALTED}]"),
            ("process.roles", "--override", "process.roles=broker"),
        ]:
            with self.subTest(flags):
                self.assert_refused(reason, "--standalone", *flags)
        self.assert_refused("--initial-controllers", "-I", "1@localhost:9093")
        self.configure(static=True)
        self.assert_refused("controller.quorum.voters", "--standalone")

    def test_a_used_directory_is_never_changed(self):
        self.assert_formats("--standalone")
        before = self.files()
        self.assert_formats("--ignore-formatted", "--release-version", "3.9")
        self.assertEqual(self.files(), before)
        self.assert_refused("already formatted", "--standalone")
        self.assert_refused(f"cluster.id={CLUSTER_ID}", "-s", "-g", cluster_id="another")
        self.assert_refused("node.id=1", "-s", "-g", "--override", "node.id=2")
        (self.directory / "meta.properties").unlink()
        (self.directory / "__cluster_metadata-0/00000000000000000000.log").touch()
        self.assert_refused("no meta.properties", "--standalone")

    def test_an_interrupted_format_leaves_no_voters_behind(self):
        self.assert_formats("--standalone")
        (self.directory / "meta.properties").unlink()
        self.assert_formats("--no-initial-controllers")
        self.assertFalse((self.directory / SNAPSHOT).exists())


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1))
    unittest.main()
