#!/usr/bin/env python3
"""Tests the Python client's calls against real controllers."""
import asyncio
import os
import re
import shutil
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from from_clone import BIN, kvorum, put, v1
from harness import CALL_TIMEOUT_S, TOP, Quorum, wait_for
from harness.relay import loopback


def create(key):
    """Builds a write that is rejected if it is applied twice."""
    return v1.PutEntryRequest(key=key, expected_version=0)


class FailoverTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(Quorum(BIN))
        self.leader = self.quorum.nodes[self.quorum.leader()]

    def test_threads_and_tasks_write_exactly_once_while_the_leader_is_killed(self):
        client = self.enterContext(kvorum.Client(self.quorum.endpoints, timeout=CALL_TIMEOUT_S))
        cache = self.enterContext(kvorum.Cache(client, v1.SubscribeRequest(source=v1.SOURCE_LEADER)))

        async def writer(tasks, name):
            for number in range(10):
                await tasks.put_entry(create(f"task-{name}-{number}"))
                if (name, number) == (0, 2):
                    self.leader.popen.kill()

        async def writers():
            async with kvorum.AsyncClient(self.quorum.endpoints, timeout=CALL_TIMEOUT_S) as tasks:
                await asyncio.gather(*(writer(tasks, name) for name in range(30)))

        with ThreadPoolExecutor(8) as pool:
            answers = pool.map(client.put_entry, (create(f"thread-{number}") for number in range(300)))
            asyncio.run(writers())
            self.assertEqual(len(list(answers)), 300)
        self.assertEqual(len(cache.wait_for(put(client, "last")).entries), 601)
        self.assertEqual(cache.subscription.broken_promise_count, 0)

    def test_follows_a_hint_and_gets_past_a_frozen_leader(self):
        leader = self.quorum.leader()
        follower = self.quorum.addresses[leader % 3 + 1]
        client = self.enterContext(kvorum.Client(follower, timeout=CALL_TIMEOUT_S))
        put(client, "before")
        with self.assertRaisesRegex(kvorum.CallError, "NOT_CONTROLLER") as refused:
            client.put_entry(create("pinned"), endpoint=follower)
        self.assertEqual(refused.exception.number("leader_id"), leader)
        self.leader.freeze()
        self.assertNotEqual(client.put_entry(create("after")).header.node_id, leader)

    def test_the_connect_timeout_covers_a_connection_that_closed_while_idle(self):
        leader = self.quorum.leader()
        follower = leader % 3 + 1
        address = self.quorum.addresses[follower]
        client = self.enterContext(kvorum.Client([address, self.quorum.addresses[leader]], timeout=CALL_TIMEOUT_S,
                                                 discovers_members=False))
        put(client, "connects to both")
        self.quorum.nodes[follower].kill()
        # Like the old address of a replaced pod, this one neither answers nor refuses.
        self.enterContext(socket.create_server(loopback(address)))
        put(client, "lets gRPC notice the closed connection")
        with self.assertRaises(kvorum.CallError) as failed:
            client.get_entry(v1.GetEntryRequest(key="key"), endpoint=address)
        self.assertEqual(failed.exception.code, "UNAVAILABLE")


class OneControllerTest(unittest.TestCase):
    def test_a_delete_can_require_a_version(self):
        client = self.enterContext(kvorum.Client(self.enterContext(Quorum(BIN, size=1)).endpoints))
        old, new = client.put("key", "1"), client.put("key", "2")
        self.assertRaisesRegex(kvorum.CallError, "INVALID_UPDATE_VERSION", client.delete, "key", expected_version=old)
        self.assertTrue(client.delete("key", expected_version=new))

    def test_refusals_say_that_nothing_was_done(self):
        quorum = self.enterContext(Quorum(BIN, size=1))
        client = self.enterContext(kvorum.Client(quorum.endpoints, cluster_id="another"))
        self.assertRaisesRegex(kvorum.CallError, "INCONSISTENT_CLUSTER_ID", put, client, "key")
        self.assertRaisesRegex(kvorum.CallError, "INCONSISTENT_CLUSTER_ID", kvorum.Cache(client).__enter__)
        self.assertRaisesRegex(kvorum.CallError, "REQUEST_TOO_LARGE", put, client, "k" * 5_000_000)
        self.assertRaisesRegex(TypeError, "takes a GetEntryRequest", client.get_entry, create("key"))
        quorum.nodes[1].kill()
        client = self.enterContext(kvorum.Client(quorum.endpoints, timeout=0.2))
        with self.assertRaisesRegex(kvorum.CallError, f"no connection to {quorum.endpoints}") as refused:
            put(client, "key")
        self.assertEqual((refused.exception.code, refused.exception.outcome), ("UNAVAILABLE", "not_executed"))
        self.assertRaisesRegex(kvorum.CallError, "no snapshot came", kvorum.Cache(client).__enter__)

    def test_closing_wakes_readers_and_leaves_nothing_behind(self):
        quorum = self.enterContext(Quorum(BIN, size=1))

        def use():
            with ThreadPoolExecutor() as pool, kvorum.Client(quorum.endpoints) as client, kvorum.Watch(client) as watch:
                reader = pool.submit(list, watch)
                watch.wait_for(put(client, "key"))
                client.close()
                self.assertRaises(kvorum.ClosedError, reader.result, CALL_TIMEOUT_S)
                self.assertRaises(kvorum.ClosedError, put, client, "key")

        use()
        threads, files = threading.active_count(), len(os.listdir("/proc/self/fd"))
        for _ in range(10):
            use()
        wait_for(lambda: threading.active_count() <= threads and len(os.listdir("/proc/self/fd")) < files + 5)

    def test_tls_takes_up_renewed_files_and_checks_the_server(self):
        quorum = self.enterContext(Quorum(BIN, size=1, secure=True))
        own = shutil.copytree(quorum.certificates / "broker-1", quorum.folder / "own")
        client = self.enterContext(kvorum.Client(quorum.endpoints, tls=kvorum.Tls(own)))
        shutil.copy(quorum.certificates / "admin/tls.key", own)
        self.assertRaisesRegex(ValueError, "are not a certificate and its", kvorum.Client, tls=kvorum.Tls(own))
        time.sleep(kvorum.tls.LOOK_INTERVAL_S)
        self.assertRaisesRegex(kvorum.CallError, "ENTRY_AUTHORIZATION_FAILED", put, client, "key")
        shutil.copy(quorum.certificates / "admin/tls.crt", own)
        time.sleep(kvorum.tls.LOOK_INTERVAL_S)
        put(client, "key")
        for tls in (None, kvorum.Tls(own, server_name="somebody-else")):
            with kvorum.Client(quorum.endpoints, tls=tls, timeout=0.3) as other:
                self.assertRaisesRegex(kvorum.CallError, "no connection", put, other, "key")


class ArgumentsTest(unittest.TestCase):
    def test_endpoints_are_read_as_people_write_them(self):
        self.assertEqual(kvorum.endpoints.parse_endpoints('"a, b:1,,[::1],a:7400"\r\n'),
                         ["a:7400", "b:1", "[::1]:7400"])
        for bad in ("", "a:0", "a:65536", "a:b", "http://a:1", "::1", "a b", [f"h{n}" for n in range(65)]):
            self.assertRaises(ValueError, kvorum.endpoints.parse_endpoints, bad)

    def test_what_cannot_work_is_refused_at_once(self):
        for timeout in (0, -1, float("nan"), float("inf")):
            self.assertRaisesRegex(ValueError, "timeout is", kvorum.Client, timeout=timeout)
        self.assertRaisesRegex(ValueError, "needs a directory", kvorum.Client, tls=kvorum.Tls())
        self.assertRaisesRegex(OSError, "ca.crt", kvorum.Client, tls=kvorum.Tls(BIN / "missing"))
        with kvorum.Client() as client:
            self.assertRaisesRegex(RuntimeError, "inside `with`", next, kvorum.Watch(client))

    def test_it_has_every_call_of_the_cpp_client(self):
        header = (TOP / "client/cpp/include/client/controller_client.h").read_text()
        theirs = set(re.findall(r"\(\s*v1::(\w+Request) request", header))
        ours = {each.request.__name__ for each in vars(kvorum.methods.Methods).values() if hasattr(each, "request")}
        self.assertGreater(len(theirs), 40)
        self.assertEqual(theirs - ours, set())


if __name__ == "__main__":
    unittest.main()
