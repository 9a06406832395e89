#!/usr/bin/python3
"""Takes client/examples/sharded_service.py through failures and changes. Usage: sharded_service_test.py BIN_DIR"""
import collections
import contextlib
import http.client
import sys
import threading
import unittest
import zlib
from pathlib import Path

from fleet import PYTHON_ENVIRONMENT
from harness import CALL_TIMEOUT_S, TOP, Quorum, Relay, wait_for

BIN = Path(sys.argv.pop(1))
SERVICE = TOP / "client/examples/sharded_service.py"
SHARDS = 12
KEYS = {zlib.crc32(f"/{n}".encode()) % SHARDS: f"/{n}" for n in range(200)}.values()  # one for each shard


class ShardedServiceTest(unittest.TestCase):
    def setUp(self):
        self.nodes, self.addresses = {}, collections.defaultdict(lambda: self.quorum.free_address())

    def start(self, node, endpoint):
        tls = {"KVORUM_TLS_DIRECTORY": directory for directory in self.quorum.tls_flags(f"broker-{node}")[1:]}
        self.nodes[node] = self.quorum.spawn(SERVICE, str(node), self.addresses[node].split(":")[1],
                                             env={**PYTHON_ENVIRONMENT, "KVORUM_ENDPOINTS": endpoint, **tls})

    def create_topic(self):
        wait_for(lambda: not self.quorum.try_ctl("topic", "create", "shards", "--exclusive", f"-p{SHARDS}").returncode)

    def served_by(self, node):
        served = set()
        for key in KEYS:
            connection = http.client.HTTPConnection(self.addresses[node], timeout=CALL_TIMEOUT_S)
            with contextlib.closing(connection), contextlib.suppress(OSError):
                connection.request("GET", key)
                with connection.getresponse() as response:
                    served |= {key} if response.read() else set()
        return served

    def await_shares(self, *nodes):
        def is_even():
            shares = [self.served_by(node) for node in nodes]
            return set().union(*shares) == set(KEYS) and {len(share) for share in shares} == {SHARDS // len(nodes)}
        wait_for(is_even, self.nodes[nodes[-1]], interval=0.25)

    def test_has_at_most_25_lines(self):
        self.assertLessEqual(len(SERVICE.read_text().splitlines()), 25)

    def test_needs_no_repair_with_tls_and_acls(self):
        self.quorum = Quorum(BIN, secure=True)
        self.quorum.certificate_flags = ["--brokers=4"]
        self.enterContext(self.quorum)
        endpoint = self.quorum.addresses[1]
        for node in (1, 2, 3):
            self.start(node, endpoint)
        self.create_topic()
        self.await_shares(1, 2, 3)
        for node in (1, 2, 3):
            self.assertEqual(self.nodes[node].stop(), 0, self.nodes[node])
            self.await_shares(*{1, 2, 3} - {node})
            self.start(node, endpoint)
            self.await_shares(1, 2, 3)
        for node in (1, 2, 3):
            self.nodes[node].kill()
        for node in (1, 2, 3):
            self.start(node, endpoint)
        self.await_shares(1, 2, 3)
        self.quorum.nodes[1].kill()  # the only controller that these nodes were given
        self.start(4, self.quorum.addresses[2])
        self.await_shares(1, 2, 3, 4)
        self.nodes[1].kill()
        self.quorum.ctl("broker", "unregister", "1", "--yes")
        self.await_shares(2, 3, 4)

    def test_a_cut_off_node_stops_before_its_successor_starts(self):
        self.quorum, link = self.enterContext(Quorum(BIN, size=1)), threading.Event()
        link.set()
        self.start(1, self.quorum.enter_context(Relay(self.quorum.endpoints, link)).address)
        self.start(2, self.quorum.endpoints)
        self.create_topic()
        self.await_shares(1, 2)
        link.clear()
        self.quorum.ctl("broker", "drain", "1")
        self.await_shares(2)
        self.assertEqual(self.served_by(1), set())


if __name__ == "__main__":
    unittest.main()
