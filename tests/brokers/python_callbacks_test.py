#!/usr/bin/env python3
"""Coroutines that the Python client's callbacks return, and waits that are cancelled.

Usage: python_callbacks_test.py BIN_DIR
"""
import asyncio
import gc
import queue
import threading
import unittest

from from_clone import BIN, kvorum
from harness import CALL_TIMEOUT_S, Quorum, wait_for


def count_futures():
    gc.collect()
    return sum(isinstance(each, (asyncio.Future, asyncio.Event)) for each in gc.get_objects())


class CallbacksTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.quorum = cls.enterClassContext(Quorum(BIN, size=1))

    def setUp(self):
        self.client = self.enterContext(kvorum.Client(self.quorum.endpoints, timeout=CALL_TIMEOUT_S))

    def node(self, **callbacks):
        self.topic = self.id().rpartition(".")[2]
        self.quorum.ctl("topic", "create", self.topic, "--exclusive", "-p1")
        return kvorum.Node(self.client, address="localhost:1", topics=[self.topic], lease=30, **callbacks)

    def test_a_coroutine_without_a_loop_fails_the_opening(self):
        node = self.node(on_gained=lambda _: asyncio.sleep(0))
        with self.assertLogs("kvorum", "ERROR") as logged, node:
            wait_for(lambda: logged.output or node.owns(self.topic, 0))
            self.assertFalse(node.owns(self.topic, 0))
        self.assertIn("use `async with`", logged.output[0])

    def test_bad_capacities_witnesses_and_loads_are_refused(self):
        for name, value in (("capacity", -1), ("capacity", 1e7), ("capacity", float("nan")), ("witness", "/" * 200)):
            with self.assertRaisesRegex(ValueError, name):
                kvorum.Node(self.client, address="localhost:1", topics=["any"], **{name: value})
        node = self.node()
        for amount in (-1, float("inf"), float("nan")):
            with self.assertRaisesRegex(ValueError, "amount"):
                node.add_load(kvorum.Grant(self.topic, 0, 1), amount)

    def test_a_state_callback_runs_its_coroutine_on_the_loop(self):
        seen = queue.SimpleQueue()

        async def on_state(state):
            seen.put((state, threading.current_thread()))

        async def lose_lock():
            async with kvorum.AsyncClient(self.quorum.endpoints, timeout=CALL_TIMEOUT_S) as client:
                await kvorum.Lock(client, "job", ttl=600, on_state=on_state).acquire_async()

        asyncio.run(lose_lock())
        self.assertEqual(seen.get_nowait(), (kvorum.SessionState.LOST, threading.current_thread()))

    def test_a_state_callback_without_a_loop_is_reported(self):
        kvorum.Lock(self.client, "other", ttl=600, on_state=lambda _: asyncio.sleep(0)).acquire()
        with self.assertLogs("kvorum", "ERROR") as logged:
            self.client.close()
        self.assertIn("use `async with`", logged.output[0])

    def test_cancelled_waits_leave_nothing_behind_and_others_still_wake(self):
        async def serve():
            async with self.node() as node:
                loss = node.loss_of(await asyncio.to_thread(wait_for, lambda: node.grant_of(self.topic, 0)))
                waits = [loss.wait_async, node.wait_stopped_async]
                remaining, before = asyncio.gather(*[wait() for wait in waits]), count_futures()
                for wait in waits * 300:
                    task = asyncio.create_task(wait())
                    await asyncio.sleep(0)
                    task.cancel()
                    await asyncio.wait([task])
                self.assertLess(count_futures() - before, 100)
                self.assertFalse(remaining.done())
                node.stop()
                await asyncio.wait_for(remaining, CALL_TIMEOUT_S)
                await asyncio.wait_for(loss.wait_async(), CALL_TIMEOUT_S)

        asyncio.run(serve())


if __name__ == "__main__":
    unittest.main()
