#!/usr/bin/env python3
"""Tests the Python client's metadata cache and broker against a real controller."""
import asyncio
import contextlib
import unittest
from concurrent.futures import ThreadPoolExecutor

from from_clone import BIN, kvorum, put, registration, v1
from harness import CALL_TIMEOUT_S, Quorum, wait_for

ACL = "--principal User:a --operation read --resource-type topic --name orders"
MAKE = ["topic create orders --partitions 4 --replication-factor 2", "config set --topic orders retention.ms=5",
        "config set --broker 1 a.password=geheim", "quota set --user ä --client-id-default request_percentage=1.5",
        f"acl create {ACL}", "credential set alice --password-file -", "feature upgrade colour=2",
        "entry put schlüssel wert", "entry put key v --namespace other", "broker drain 2",
        "partition reassign orders:0=1"]
REMOVE = ["config unset --broker 1 a.password", "quota unset --user ä --client-id-default request_percentage",
          f"acl delete {ACL} --yes", "credential delete alice", "feature downgrade colour=0", "entry delete schlüssel",
          "entry delete key --namespace other", "topic delete orders", "broker unregister 2 --yes"]


class MetadataTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(Quorum(BIN, size=1))
        self.pool = self.enterContext(ThreadPoolExecutor(8))
        self.client = self.enterContext(kvorum.Client(self.quorum.endpoints, timeout=CALL_TIMEOUT_S))

    def ctl(self, command):
        """Runs the command and returns a log position after its writes."""
        self.quorum.ctl(*command.split(), stdin="a password")
        return self.client.list_brokers(v1.ListBrokersRequest()).header.applied

    def serve(self, broker_id, request=None, **options):
        session = kvorum.BrokerSession(self.client, registration(broker_id), **options)
        broker = self.enterContext(kvorum.Broker(session, request))
        self.pool.submit(list, broker)
        wait_for(lambda: not session.is_fenced)
        return broker

    def test_the_copy_equals_the_controllers_after_every_kind_of_record(self):
        broker, _ = self.serve(1), self.serve(2)
        raw = self.enterContext(kvorum.Subscription(self.client))
        next(raw)
        me = {"broker_id": 1, "broker_epoch": broker.session.epoch}
        self.client.allocate_producer_ids(v1.AllocateProducerIdsRequest(**me))
        self.client.put_entry(v1.PutEntryRequest(key="owned", owner=me))
        taken = []
        for command in MAKE + REMOVE:
            snapshot = broker.wait_for(self.ctl(command))
            taken.append((snapshot, kvorum.digest.digest(snapshot)))
            self.assertTrue(broker.check_copy(), command)
            with kvorum.Cache(self.client) as from_snapshot:
                self.assertTrue(from_snapshot.check_copy(), command)
        for snapshot, digest in taken:
            self.assertEqual(kvorum.digest.digest(snapshot), digest, "a snapshot has changed")
            self.assertNotIn("geheim", repr(snapshot))
        unseen = {name[4:] for name in dir(kvorum.draft.Draft) if name.startswith("_on_")} - {"no_op"}
        for update in raw:
            unseen -= {record.WhichOneof("record") for record in getattr(update, "records", ())}
            if getattr(update, "position", None) == taken[-1][0].position:
                break
        self.assertEqual(unseen, set())

    def test_a_check_works_under_writes_and_notices_a_difference(self):
        cache = self.enterContext(kvorum.Cache(self.client))
        writes = self.pool.submit(lambda: [put(self.client, f"key-{number}") for number in range(200)])
        while not writes.done():
            self.assertTrue(cache.check_copy())
        cache.wait_for(writes.result()[-1])
        with cache._lock:
            cache._snapshot = cache.snapshot()._replace(next_producer_id=1)
        self.assertFalse(cache.check_copy())

    def test_a_filtered_copy_forgets_what_moves_away_also_after_a_restart(self):
        hosted, _ = self.serve(1, v1.SubscribeRequest(filter={"hosted_by_broker": True})), self.serve(2)
        self.ctl("topic create orders --partitions 2 --replication-factor 2")
        self.ctl("config set --topic orders retention.ms=5")
        snapshot = hosted.wait_for(self.ctl("partition reassign orders:0=2"))
        self.assertEqual((list(snapshot.topics["orders"].partitions), len(snapshot.configs)), ([1], 1))
        self.quorum.nodes[1].kill()
        self.quorum.start(1)
        snapshot = hosted.wait_for(self.ctl("partition reassign orders:1=2"))
        self.assertEqual((snapshot.topics, snapshot.configs), ({}, {}))

    def test_a_step_is_acknowledged_after_the_body_unless_that_rejects_it(self):
        def state(position, seconds):
            ask = v1.AwaitAppliedRequest(position=position, wait="WAIT_APPLIED_BY_ALL")
            ask.wait_timeout.FromMilliseconds(int(1000 * seconds))
            return self.client.await_applied(ask).header.propagation.brokers[0]

        states = v1.Propagation.BrokerStatus
        broker = self.enterContext(kvorum.Broker(kvorum.BrokerSession(self.client, registration(1))))
        next(changes for changes in broker if changes.brokers and not broker.snapshot().brokers[1].fenced)
        put(self.client, "first")
        put(self.client, "second")
        first = next(changes for changes in broker if changes.entries == {("", "first")}).position
        self.assertEqual(state(first, 0.3).state, states.STATE_PENDING)
        second = next(changes for changes in broker if changes.entries).position
        self.assertEqual(state(first, 20).state, states.STATE_APPLIED)
        broker.reject("€" * 1000)
        self.assertEqual(state(second, 20).state, states.STATE_REJECTED)
        self.quorum.nodes[1].kill()
        self.quorum.start(1)
        self.assertIn("€" * 341, state(second, 20).message, "the next leader is told, too")

    def test_a_broker_hands_its_partitions_over_before_it_leaves(self):
        leaving, staying = self.serve(1, shutdown_timeout=CALL_TIMEOUT_S), self.serve(2)
        self.ctl("topic create orders --partitions 4 --replication-factor 2")
        leaving.session.leave()
        wait_for(lambda: leaving.session.has_left)
        self.assertEqual({each.leader for each in staying.snapshot().topics["orders"].partitions.values()}, {2})

    def test_after_a_restore_the_longest_log_leads(self):
        def log_ends(end):
            others = [v1.PartitionLogEnd(topic_id=b"x" * 16, partition_index=index) for index in range(10_000)]
            return [*others, v1.PartitionLogEnd(topic_id=topic.id, log_end_offset=end)]

        brokers = [self.serve(n, heartbeat_interval=0.2, log_ends=lambda n=n: log_ends(5 if n == led else 9))
                   for n in (1, 2)]
        topic = brokers[0].wait_for(self.ctl("topic create orders --replication-factor 2")).topics["orders"]
        led = topic.partitions[0].leader
        self.quorum.ctl("backup", "save", self.quorum.folder / "backup")
        self.quorum.restore(self.quorum.folder / "backup")
        wait_for(lambda: sum(each["told_log_ends"] for each in self.quorum.ctl("broker", "list")["brokers"]) == 2)
        self.ctl("cluster resume")
        wait_for(lambda: brokers[0].snapshot().topics["orders"].partitions[0].leader == 3 - led)

    def test_a_task_whose_waits_are_cancelled_misses_no_commit(self):
        async def follow():
            async with kvorum.Broker(kvorum.BrokerSession(self.client, registration(1))) as broker:
                self.assertTrue((await anext(broker)).everything)
                self.pool.submit(lambda: [put(self.client, str(number)) for number in range(100)])
                keys = []
                while "99" not in broker.snapshot().entries:
                    step = asyncio.ensure_future(anext(broker))
                    asyncio.get_running_loop().call_later(0.001, step.cancel)
                    with contextlib.suppress(asyncio.CancelledError):
                        keys += [int(key) for _, key in (await step).entries]
            self.assertTrue(broker.session.has_left)
            return keys

        self.assertEqual(asyncio.run(follow()), list(range(100)))


if __name__ == "__main__":
    unittest.main()
