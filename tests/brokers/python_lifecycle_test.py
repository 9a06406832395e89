#!/usr/bin/env python3
"""Cancellation, fork, close and garbage collection in the Python client, and the parts of its simple API that
scenarios.txt cannot express.

Usage: python_lifecycle_test.py BIN_DIR
"""
import asyncio
import contextlib
import gc
import os
import queue
import sys
import threading
import unittest
from pathlib import Path

from from_clone import BIN, kvorum, v1
from harness import CALL_TIMEOUT_S, Quorum, run, wait_for

# Runs in a new process, because this one has clients of other tests.
FORKING = """
import os, signal, sys, traceback
import kvorum

def in_child(work):
    if (child := os.fork()) == 0:
        signal.alarm(30)
        try:
            print(work(), flush=True)
        except kvorum.ForkError:
            print("ForkError", flush=True)
        except BaseException:
            traceback.print_exc()
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0

def use_new_client():
    with kvorum.Client(sys.argv[1]) as own, kvorum.Cache(own) as cache:
        own.put("from-child", "v")
        return "from-child" in cache.wait_for(own.last_position).entries
"""


class LifecycleTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(Quorum(BIN, size=1))
        self.client = self.connect()

    def connect(self):
        return self.enterContext(kvorum.Client(self.quorum.endpoints, timeout=CALL_TIMEOUT_S))

    def sessions(self):
        return self.client.list_sessions(v1.ListSessionsRequest()).sessions

    def run_forking(self, source):
        environment = {**os.environ, "PYTHONPATH": str(Path(kvorum.__file__).parents[1])}
        return run(sys.executable, "-c", FORKING + source, self.quorum.endpoints, env=environment).splitlines()

    def test_a_task_that_is_cancelled_at_any_point_leaves_nothing_behind(self):
        async def cancel_at_each_await(create):
            for skipped in range(4):
                async def work():
                    async with create():
                        inside.set()

                inside = asyncio.Event()
                task = asyncio.create_task(work())
                await (inside.wait() if skipped % 2 else asyncio.sleep(0))
                await asyncio.sleep(0.002 * (skipped // 2))
                while task.cancel():
                    await asyncio.sleep(0)

        async def main():
            async with kvorum.AsyncClient(self.quorum.endpoints) as client:
                await cancel_at_each_await(lambda: kvorum.Lock(client, "lock", ttl=600))
                await cancel_at_each_await(lambda: kvorum.EphemeralEntry(client, "entry", ttl=600))
                await cancel_at_each_await(lambda: kvorum.Cache(client))
                await cancel_at_each_await(lambda: client.watch("entry"))
                await asyncio.to_thread(wait_for, lambda: not self.client.list() and not self.has_streams())

        asyncio.run(asyncio.wait_for(main(), CALL_TIMEOUT_S))

    def test_a_release_that_is_cancelled_during_an_outage_still_completes(self):
        async def main():
            lock = kvorum.Lock(self.client, "lock", ttl=600)
            await lock.__aenter__()
            self.quorum.nodes[1].kill()
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(lock.__aexit__(None, None, None), 0.1)

        asyncio.run(main())
        self.quorum.start(1)
        wait_for(lambda: not self.sessions())

    def test_a_cancelled_close_still_closes_the_client(self):
        async def main():
            client = kvorum.AsyncClient(self.quorum.endpoints)
            self.assertTrue(await kvorum.Lock(client, "lock", ttl=600).acquire_async())
            closing = asyncio.create_task(client.close())
            await asyncio.sleep(0)
            closing.cancel()
            with self.assertRaises(kvorum.ClosedError):
                await client.get("lock")

        asyncio.run(main())
        wait_for(lambda: not self.sessions())

    def test_close_reports_lost_before_it_releases(self):
        own, seen = self.connect(), []

        def on_state(state):
            rival = kvorum.Lock(self.client, "lock")
            seen.append((state, lock.is_held, lock.session.wait_lost(), rival.acquire(timeout=0.3)))
            lock.release()
            own.close()

        lock = kvorum.Lock(own, "lock", ttl=600, on_state=on_state)
        lock.acquire()
        own.close()
        self.assertEqual(seen, [(kvorum.SessionState.LOST, False, True, False)])
        self.assertIsNone(self.client.get("lock"))

    def test_a_callback_that_fails_is_logged_and_may_close_the_client(self):
        own = self.connect()

        def on_state(state):
            own.close()
            raise KeyError("of the callback")

        kvorum.Lock(own, "other", ttl=600).acquire()
        with self.assertLogs("kvorum", "ERROR") as logs:
            session = kvorum.Session(own, ttl=3, on_state=on_state).open()
            self.client.close_session(v1.CloseSessionRequest(session_id=session.id))
            wait_for(lambda: logs.records)
        self.assertIsInstance(logs.records[0].exc_info[1], KeyError)
        self.assertFalse(self.sessions())

    def test_inherited_objects_raise_after_a_fork_and_release_nothing(self):
        self.assertEqual(self.run_forking("""
with kvorum.Client(sys.argv[1]) as client, kvorum.Cache(client) as cache, kvorum.Lock(client, "lock") as lock:
    client.put("a", "1")
    watch = client.watch("a").open()
    for work in (lambda: client.get("a"), cache.snapshot, lambda: next(watch), use_new_client):
        in_child(work)
    in_child(lambda: (cache.subscription.is_live, lock.is_held, lock.release(), client.close()))
    print(lock.is_held, client.get("lock") is not None)
"""), ["ForkError"] * 4 + ["(False, False, None, None)", "True True"])

    def test_workers_can_create_clients_after_the_parent_has_closed_its_own(self):
        self.assertEqual(self.run_forking("""
with kvorum.Client(sys.argv[1]) as client, kvorum.Cache(client):
    client.put("preloaded", "1")
for _ in range(3):
    in_child(use_new_client)
"""), ["True"] * 3)

    def test_a_fork_after_a_close_waits_for_a_grpc_thread_but_not_forever(self):
        # gRPC's own threads may end before the fork, so a thread with one of their names outlives them.
        self.assertEqual(self.run_forking("""
import pathlib, threading, time
thread = threading.Thread(target=threading.Event().wait, daemon=True)
thread.start()
pathlib.Path(f"/proc/self/task/{thread.native_id}/comm").write_text("event_engine")
with kvorum.Client(sys.argv[1]) as client:
    client.put("preloaded", "1")
    before_close = time.monotonic()
in_child(lambda: time.monotonic() - before_close >= 1)
"""), ["True"])

    def test_a_dropped_client_is_closed_with_a_warning_unless_it_is_in_use(self):
        self.client.put("a", "1")
        threads, files = threading.active_count(), len(os.listdir("/proc/self/fd"))
        with self.assertWarnsRegex(ResourceWarning, "unclosed Kvorum client"):
            for _ in range(10):
                kvorum.Client(self.quorum.endpoints).get("a")
            with kvorum.Subscription(kvorum.Client(self.quorum.endpoints)) as updates:
                gc.collect()
                self.assertIsInstance(next(updates), kvorum.SnapshotBegin)
            del updates
            wait_for(lambda: gc.collect() >= 0 and threading.active_count() <= threads
                     and len(os.listdir("/proc/self/fd")) < files + 5)

    def test_ids_and_guards_do_not_exist_before_their_session(self):
        session, lock = kvorum.Session(self.client), kvorum.Lock(self.client, "lock")
        for read in (lambda: session.id, lambda: lock.session.id, lambda: lock.guard):
            self.assertRaisesRegex(RuntimeError, "yet: use it in a `with` block", read)
        self.client.put_entry(v1.PutEntryRequest(key="a", session_id=session.open().id))
        session.close()
        self.assertEqual((self.client.get("a"), session.state), (None, kvorum.SessionState.CLOSED))

    def test_a_lock_is_reusable_but_not_reentrant(self):
        lock = kvorum.Lock(self.client, "lock")
        with lock:
            first = lock.number
            self.assertRaisesRegex(RuntimeError, "already in use", lock.acquire)
            self.assertTrue(lock.is_held)
        self.assertTrue(lock.acquire(timeout=0))
        self.assertGreater(lock.number, first)
        self.quorum.nodes[1].kill()
        with self.assertRaises(TimeoutError) as outage:
            kvorum.Lock(self.client, "other", timeout=0.1).__enter__()
        self.assertIsInstance(outage.exception, kvorum.CallError)
        self.quorum.start(1)

    def has_streams(self):
        return any(thread.name == "kvorum-stream" for thread in threading.enumerate())

    def test_leaving_a_loop_over_a_watch_ends_its_stream(self):
        async def first_event():
            async for event in self.client.watch(prefix="", namespace="app"):
                return event

        self.client.put("a", "in the default namespace")
        expected = ("put", "a", b"1", self.client.put("a", b"1", namespace="app"))
        for event in self.client.watch("a", namespace="app"):
            break
        self.assertEqual((event, asyncio.run(first_event())), (expected, expected))
        wait_for(lambda: not self.has_streams())
        for arguments in ({}, {"key": ""}, {"key": "a", "prefix": "a"}):
            self.assertRaises(ValueError, self.client.watch, **arguments)
        self.assertRaises(TypeError, self.client.put, "a", None)

    def test_a_watch_reports_the_difference_after_a_restore(self):
        for key in ("changed", "deleted", "same"):
            self.client.put(key, "old")
        self.quorum.ctl("backup", "save", self.quorum.folder / "backup")
        self.client.put("added", "new")
        self.client.put("changed", "new")
        self.client.delete("deleted")
        events = queue.Queue()
        with self.client.watch(prefix="") as watch:
            threading.Thread(target=lambda: [events.put(event[:3]) for event in watch], daemon=True).start()
            self.assertEqual([events.get(timeout=CALL_TIMEOUT_S)[1] for _ in range(3)], ["added", "changed", "same"])
            self.quorum.restore(self.quorum.folder / "backup")
            self.quorum.ctl("cluster", "resume", "--trust-backup")
            self.assertEqual([events.get(timeout=CALL_TIMEOUT_S) for _ in range(3)],
                             [("delete", "added", b""), ("put", "changed", b"old"), ("put", "deleted", b"old")])
            self.client.put("last", "")
            self.assertEqual(events.get(timeout=CALL_TIMEOUT_S)[1], "last")

    def test_a_watch_without_a_controller_warns(self):
        self.quorum.nodes[1].kill()
        with self.assertLogs("kvorum", "WARNING") as logs, kvorum.Watch(self.client):
            wait_for(lambda: any("cannot follow the metadata" in line for line in logs.output))
        with kvorum.Client(self.quorum.endpoints, timeout=0.2) as client:
            self.assertRaisesRegex(kvorum.CallError, "cannot start the watch", client.watch("a").open)


if __name__ == "__main__":
    unittest.main()
