#!/usr/bin/env python3
"""Tests how the Kafka listener treats wrong clients and unsupported configurations. It starts no JVM.

Usage: listener_test.py BIN_DIR [unittest arguments]
"""
import contextlib
import re
import shutil
import socket
import ssl
import struct
import sys
import time
import unittest
from pathlib import Path

from controllers import CLUSTER_ID, FIRST_ID, Kvorum
from harness import run, wait_for
from installation import sandbox

FETCH, API_VERSIONS, CREATE_TOPICS, ENVELOPE = 1, 18, 19, 58
UNSUPPORTED_VERSION, INCONSISTENT_CLUSTER_ID = 35, 104
START_OF_2026 = 1_767_225_600


def frame(payload):
    return struct.pack(">i", len(payload)) + payload


def request(key, version, body=b"", flexible=False):
    return frame(struct.pack(">hhih", key, version, 7, 1) + b"t" + (b"\0" if flexible else b"") + body)


def fetch(cluster_id=CLUSTER_ID, replica=1, offset=0, epoch=0):
    """Returns a request of a broker's Raft client, in version 17."""
    partition = struct.pack(">iiqiqi", 0, epoch, offset, epoch, -1, 0) + b"\0"
    topics = b"\2" + (1).to_bytes(16, "big") + b"\2" + partition + b"\0"
    cluster = bytes([len(cluster_id) + 1]) + cluster_id.encode()
    tags = bytes([2, 0, len(cluster)]) + cluster + bytes([1, 13]) + struct.pack(">iq", replica, -1) + b"\0"
    return request(FETCH, 17, struct.pack(">iiibii", 10, 0, 1 << 20, 0, 0, -1) + topics + b"\1\1" + tags, True)


def client_hello():
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), sent, server_hostname="localhost").do_handshake()
    return sent.read()


# What each client sends, and what the log line about it must say.
WRONG_CLIENTS = {
    "TLS": (client_hello(), "TLS"),
    "HTTP": (b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP"),
    "HTTP POST": (b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n", "HTTP"),
    "gRPC": (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", "gRPC"),
    "oversized frame": (struct.pack(">i", 101 << 20) + bytes(16), "size"),
    "negative size": (struct.pack(">i", -5) + bytes(16), "size"),
    "empty frame": (frame(b""), "size"),
    "truncated header": (frame(b"\0\x12\0"), "size"),
    "unknown API": (request(9999, 0), "9999"),
    "API of brokers": (request(3, 1, bytes(4)), "Metadata|broker"),
    "unsupported version": (request(CREATE_TOPICS, 99, flexible=True), "version"),
    "truncated body": (request(CREATE_TOPICS, 2, b"\0\0\0\1\0\5ab"), "malformed|CreateTopics"),
    "array longer than the frame": (request(CREATE_TOPICS, 2, b"\x7f\xff\xff\xff"), "malformed|CreateTopics"),
    "endless varint": (request(CREATE_TOPICS, 7, b"\xff" * 20, True), "malformed|CreateTopics"),
}


def exchange(connection, data):
    """Returns the response without its size, or nothing if the connection was closed."""
    with contextlib.suppress(ConnectionError), connection.makefile("rb") as stream:
        connection.sendall(data)
        if size := stream.read(4):
            return stream.read(struct.unpack(">i", size)[0])
    return b""


class ListenerTest(unittest.TestCase):
    def setUp(self):
        self.box = self.enterContext(sandbox(f"listener/{self._testMethodName}"))
        self.kvorum = Kvorum(self.box, 1, BIN_DIR)

    def connect(self):
        host, port = self.kvorum.kafka_addresses[FIRST_ID].split(":")
        return socket.create_connection((host, int(port)), timeout=30)

    def kafka_log(self):
        return self.kvorum.nodes[FIRST_ID].find(r"^\S+ (?:INFO|WARN|ERROR) kafka .*")

    def fetch_error(self, **arguments):
        """Returns the top-level error code, or None if there is no answer."""
        with contextlib.suppress(ConnectionRefusedError), self.connect() as connection:
            if response := exchange(connection, fetch(**arguments)):
                return struct.unpack_from(">h", response, 9)[0]
        return None

    def start_serving(self):
        self.kvorum.bootstrap("4.0", 1)
        wait_for(lambda: self.fetch_error() == 0, "the listener to serve brokers")

    def test_wrong_client_loses_only_its_connection(self):
        self.start_serving()
        with self.connect() as bystander, self.connect() as stalled:
            stalled.sendall(struct.pack(">i", 1000) + b"\0")
            expected = len(self.kafka_log())
            for name, (data, explanation) in WRONG_CLIENTS.items():
                with self.subTest(name), self.connect() as connection:
                    expected += 1
                    self.assertEqual(exchange(connection, data), b"")
                    lines = wait_for(lambda: self.kafka_log()[expected - 1:], "a log line", timeout=30)
                    self.assertEqual(len(lines), 1, lines)
                    self.assertRegex(lines[0], re.compile(explanation, re.IGNORECASE))
                    self.assertIn("127.0.0.1", lines[0])
                self.assertEqual(exchange(bystander, request(API_VERSIONS, 0))[:6], struct.pack(">ih", 7, 0))
            self.assertEqual(len(self.kafka_log()), expected, self.kafka_log())

    def test_newer_api_versions_request_is_answered_in_version_0(self):
        self.start_serving()
        with self.connect() as connection:
            response = exchange(connection, request(API_VERSIONS, 99, b"anything", True))
            self.assertEqual(response[:6], struct.pack(">ih", 7, UNSUPPORTED_VERSION))
            self.assertIn(struct.pack(">hh", API_VERSIONS, 0), response[10:])
            self.assertEqual(exchange(connection, request(API_VERSIONS, 0))[:6], struct.pack(">ih", 7, 0))

    def test_misconfigured_broker_is_named_in_the_log(self):
        self.start_serving()
        self.assertEqual(self.fetch_error(cluster_id="another-cluster"), INCONSISTENT_CLUSTER_ID)
        self.kvorum.nodes[FIRST_ID].expect(" kafka .*another-cluster")
        self.assertEqual(self.fetch_error(replica=FIRST_ID), -1)
        self.kvorum.nodes[FIRST_ID].expect(f" kafka (?=.*{FIRST_ID})(?=.*controller).*")

    def test_broker_of_a_wiped_cluster_with_the_same_id_is_not_even_redirected(self):
        self.kvorum = Kvorum(self.box, 3, BIN_DIR)
        self.start_serving()
        old = self.kvorum.ctl("entry", "put", "key", "value")["header"]["committed"]
        position = {"offset": int(old["offset"]), "epoch": int(old["epoch"])}
        self.assertEqual(self.fetch_error(**position), 0)
        self.kvorum.wipe()
        wait_for(lambda: time.time() > START_OF_2026 + position["epoch"], "the clock to pass the old cluster's epoch")
        self.start_serving()
        self.kvorum.ctl("quorum", "transfer-leadership", str(FIRST_ID))
        self.kvorum.ctl("entry", "put", "key", "value")
        self.assertEqual(self.fetch_error(**position), -1)
        wait_for(lambda: self.fetch_error(**position) and "Broker 1 is running but refused"
                 in self.kvorum.ctl_text("status"), "the refusal in the status")

    def test_forwarded_request_of_an_unknown_version_fails_its_envelope(self):
        self.start_serving()
        inner = request(CREATE_TOPICS, 99, flexible=True)[4:]
        with self.connect() as connection:
            response = exchange(connection, request(ENVELOPE, 0, bytes([len(inner) + 1]) + inner + b"\0\1\0", True))
        self.assertEqual(struct.unpack_from(">h", response, 6)[0], UNSUPPORTED_VERSION)

    def test_brokers_are_refused_until_kafka_is_enabled(self):
        self.kvorum.init("--cluster-id", CLUSTER_ID)
        self.assertEqual(self.fetch_error(), -1)
        self.kvorum.nodes[FIRST_ID].expect(" kafka .*kafka enable")

    def assert_closed_until_resumed(self):
        self.kvorum.ctl("status", "--wait")
        self.assertNotEqual(self.fetch_error(), 0)
        self.kvorum.nodes[FIRST_ID].expect("(?i)^(?=.*kafka)(?=.*(restored|recovered (?!log_start))).*")
        # Neither --trust-backup nor a restart may open it.
        with contextlib.suppress(AssertionError):
            self.kvorum.ctl("cluster", "resume", "--trust-backup")
        self.kvorum.nodes[FIRST_ID].kill()
        self.kvorum.start(FIRST_ID)
        self.kvorum.ctl("topic", "list")
        self.assertNotEqual(self.fetch_error(), 0)
        # That fetch shows a running broker, until it is 3 seconds old.
        with self.assertRaisesRegex(AssertionError, "brokers are running: 1"):
            self.kvorum.ctl("cluster", "resume", "--brokers-stopped")

        def resume():
            with contextlib.suppress(AssertionError):
                return self.kvorum.ctl("cluster", "resume", "--brokers-stopped")
        committed = wait_for(resume, "the cluster to resume", interval=0.5)["header"]["committed"]
        self.assertGreater(int(committed["offset"]), 1 << 40)
        wait_for(lambda: self.fetch_error() == 0, "the listener to serve brokers")

    def test_restored_cluster_is_closed_until_it_is_resumed(self):
        self.start_serving()
        self.kvorum.ctl("backup", "save", self.box.folder / "backup")
        self.kvorum.nodes[FIRST_ID].kill()
        shutil.rmtree(self.kvorum.data_dir(FIRST_ID))
        self.kvorum.init("--from-backup", self.box.folder / "backup")
        self.assert_closed_until_resumed()

    def test_recovered_cluster_is_closed_until_it_is_resumed(self):
        self.kvorum = Kvorum(self.box, 3, BIN_DIR)
        self.start_serving()
        for node in (FIRST_ID + 1, FIRST_ID + 2):
            self.kvorum.discard(node)
        self.kvorum.nodes[FIRST_ID].kill()
        run(BIN_DIR / "kvorumd", "recover", "apply", "--data-dir", self.kvorum.data_dir(FIRST_ID), "--yes-lose-data")
        self.kvorum.start(FIRST_ID)
        self.assert_closed_until_resumed()


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1))
    unittest.main()
