#!/usr/bin/env python3
"""Sessions, locks, elections and filters of entries in the Python client, with real controllers."""
import asyncio
import signal
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from from_clone import BIN, kvorum, put, v1
from harness import CALL_TIMEOUT_S, TOP, Quorum, wait_for

HOLDER = """
import sys
sys.path.insert(0, sys.argv[1])
import kvorum
with kvorum.Client(sys.argv[2]) as client, kvorum.Lock(client, "lock", ttl=2) as lock:
    print("number", lock.number, flush=True)
    input()
    print("held:", lock.is_held, flush=True)
    client.commit(kvorum.v1.CommitRequest(preconditions=[lock.guard], operations=[{"put_entry": {"key": "late"}}]))
"""


class LockTest(unittest.TestCase):
    def start(self, size=1):
        self.quorum = self.enterContext(Quorum(BIN, size))
        self.pool = self.enterContext(ThreadPoolExecutor(4))
        self.client = self.enterContext(kvorum.Client(self.quorum.endpoints, timeout=CALL_TIMEOUT_S))

    def sessions(self):
        return self.client.list_sessions(v1.ListSessionsRequest()).sessions

    def waiter(self):
        return wait_for(lambda: [each.session_id for each in self.sessions() if each.is_waiting])[0]

    def test_holders_take_turns_while_the_leader_is_killed(self):
        self.start(3)
        leader, numbers = self.quorum.nodes[self.quorum.leader()], []
        put(self.client, "count")

        def count(turn):
            with kvorum.Lock(self.client, "lock", ttl=30) as lock:
                numbers.append(lock.number)
                value = self.client.get_entry(v1.GetEntryRequest(key="count")).entry.value
                if turn == 8:
                    leader.kill()
                self.client.commit(v1.CommitRequest(
                    preconditions=[lock.guard], operations=[{"put_entry": {"key": "count", "value": value + b"v"}}]))

        list(self.pool.map(count, range(20)))
        self.assertEqual(self.client.get_entry(v1.GetEntryRequest(key="count")).entry.value, b"v" * 21)
        self.assertEqual(numbers, sorted(set(numbers)))
        self.assertFalse(self.sessions())

    def test_a_holder_that_was_stopped_knows_at_once_and_cannot_write(self):
        self.start()
        holder = self.quorum.spawn(sys.executable, "-c", HOLDER, TOP / "client/python", self.quorum.endpoints)
        number = int(holder.expect(r"number (\d+)"))
        holder.freeze()
        with kvorum.Lock(self.client, "lock") as lock:
            self.assertGreater(lock.number, number)
            print(file=holder.popen.stdin, flush=True)
            holder.popen.send_signal(signal.SIGCONT)
            holder.expect(r"held: False\n(.*\n)*.*LOCK_NOT_HELD")

    def test_a_session_lives_while_it_is_renewed(self):
        self.start()
        with kvorum.Session(self.client, ttl=3) as session:
            self.assertFalse(session.wait_lost(3.5))
            self.assertEqual([each.session_id for each in self.sessions()], [session.id])
            self.quorum.nodes[1].freeze()
            self.assertTrue(session.wait_lost(3))
            self.quorum.nodes[1].popen.send_signal(signal.SIGCONT)
        with kvorum.Session(self.client, ttl=100) as session:
            with mock.patch("kvorum.session.now", return_value=kvorum.session.now() + 90):  # the machine has slept
                self.assertFalse(session.is_valid)
            self.assertFalse(session.is_valid)

    def test_whoever_gives_up_leaves_the_queue(self):
        async def cancel_a_waiter():
            waiting = asyncio.create_task(kvorum.Lock(self.client, "lock", ttl=600).__aenter__())
            await asyncio.to_thread(self.waiter)
            waiting.cancel()
            await asyncio.wait([waiting])

        self.start()
        put(self.client, "plain")
        with kvorum.Lock(self.client, "lock"):
            for timeout in (0, 0.2):
                self.assertRaises(TimeoutError, kvorum.Lock(self.client, "lock", ttl=600, timeout=timeout).__enter__)
            self.assertRaisesRegex(kvorum.CallError, "NOT_A_LOCK", kvorum.Lock(self.client, "plain", ttl=600).__enter__)
            self.assertRaisesRegex(kvorum.CallError, "INVALID_REQ", kvorum.Lock(self.client, "a", ttl=0.1).__enter__)
            asyncio.run(cancel_a_waiter())
            self.assertEqual(len(self.sessions()), 1)

    def test_a_waiter_whose_session_is_ended_queues_again(self):
        self.start()
        with kvorum.Lock(self.client, "lock"):
            waiting = self.pool.submit(kvorum.Lock(self.client, "lock").__enter__)
            self.client.close_session(v1.CloseSessionRequest(session_id=self.waiter()))
            self.waiter()
        self.assertTrue(waiting.result(CALL_TIMEOUT_S).is_held)

    def test_an_election_tells_each_leader(self):
        async def observe():
            async with kvorum.Election(self.client, "chief", namespace="app") as election:
                self.assertFalse(await anext(election))
                async with election.campaign(b"a") as lock:
                    put(self.client, "chief-of-staff", "app")
                    await lock.set_value_async(b"b")
                    self.assertEqual(await election.leader_async(), (b"b", lock.number))
                self.assertFalse(election.leader())
                self.assertEqual([await anext(election) for _ in range(3)],
                                 [(b"a", lock.number), (b"b", lock.number), (b"", 0)])

        self.start()
        asyncio.run(observe())

    def test_a_filter_selects_entries_which_go_with_their_session(self):
        self.start()
        request = v1.SubscribeRequest(filter={"entries": [{"namespace": "app", "prefix": "up/"}]})
        with kvorum.Cache(self.client, request) as some, kvorum.Cache(self.client) as whole:
            with kvorum.Session(self.client) as session:
                for namespace, key in (("app", "down/a"), ("", "up/a"), ("app", "up/a")):
                    put = self.client.put_entry(v1.PutEntryRequest(namespace=namespace, key=key, session_id=session.id))
                snapshot = some.wait_for(put.header.applied)
                self.assertEqual((snapshot.entries, list(snapshot.namespace_entries)), ({}, [("app", "up/a")]))
                self.assertEqual(snapshot.namespace_entries["app", "up/a"].session_id, session.id)
                self.assertTrue(whole.check_copy())
            self.assertEqual(some.wait_for(self.client.last_position).namespace_entries, {})


class ClockTest(unittest.TestCase):
    def test_without_boottime_a_sleep_counts_and_a_clock_that_is_set_back_does_not(self):
        with mock.patch("kvorum.clock.time") as clocks:
            clocks.monotonic.return_value, clocks.time.return_value = 5, 1000
            clock = kvorum.clock.SleepCountingClock()
            for wall, expected in ((1000, 5), (1090, 95), (500, 95), (510, 105)):
                clocks.time.return_value = wall
                self.assertEqual(clock.now(), expected)


if __name__ == "__main__":
    unittest.main()
