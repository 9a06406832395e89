#!/usr/bin/env python3
"""One user fills a shared resource. The others are still served, and the resource is released afterwards."""
import threading
import unittest

from tenants import Cluster, acl, wait_for, outcome, v1

LIMIT = 200
FIVE_MINUTES = {"seconds": 300}


class IsolationTest(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(Cluster(1, ["alice", "bob"], flags))
        self.admin = self.cluster.admin
        self.alice, self.bob, self.nobody = map(self.cluster.tenant, ("alice", "bob", "nobody"))

    def assert_released_on_cancel(self, resource, calls):
        self.cluster.await_used(resource, len(calls))
        for call in calls:
            call.cancel()
        self.cluster.await_used(resource, 0)

    def unread_pipeline(self, messages):
        done = threading.Event()
        self.addCleanup(done.set)
        writes = [{"put_entry": {"namespace": "bob", "key": "k" * 500}}] * 1000

        def requests():
            yield from [v1.WriteRequest(writes=writes)] * messages
            done.wait()

        return self.nobody.pipeline(requests())

    def test_waiting_reads_have_a_share_and_end_when_cancelled(self):
        self.start("--request-queue-max", str(LIMIT))
        read = {"namespace": "alice", "key": "k", "options": {"min_position": self.admin.far_future()}}
        calls = [self.alice.start("Get", **read) for _ in range(LIMIT)]
        self.cluster.await_used("reads", LIMIT)
        self.assertEqual(self.alice.ask("Get", **read), "CLASS_SHED")
        self.assertEqual(self.alice.ask("Put", namespace="alice", key="k"), "OK")
        self.assertEqual(self.bob.ask("Get", namespace="bob", key="k"), "UNKNOWN_KEY")
        self.assertEqual(self.cluster.metric("kvorum_limit_largest_consumer", resource="reads", unit="count",
                                             owner="User:alice"), LIMIT)
        self.assertEqual(self.cluster.metric("kvorum_limit_refusals_total", resource="reads"), 1)
        self.assert_released_on_cancel("reads", calls)

    def test_a_read_without_permission_does_not_wait(self):
        self.start()
        for consistency in (v1.CONSISTENCY_LINEARIZABLE, v1.CONSISTENCY_LOCAL):
            options = {"min_position": self.admin.far_future(), "consistency": consistency}
            self.assertEqual(self.nobody.ask("Get", key="k", options=options), "ENTRY_AUTHORIZATION_FAILED")

    def test_waits_for_locks_and_brokers_end_when_cancelled(self):
        self.start("--broker-session-timeout-ms", "300000")
        holder, *waiters = self.alice.open_sessions(6)
        lock = {"namespace": "alice", "key": "lock"}
        self.alice.call("AcquireLock", session_id=holder, **lock)
        self.assert_released_on_cancel("lock_waits", [
            self.alice.start("AcquireLock", session_id=each, wait_timeout=FIVE_MINUTES, **lock) for each in waiters])

        self.cluster.start_broker(1).freeze()
        wait = {"wait": v1.WAIT_APPLIED_BY_ALL, "wait_timeout": FIVE_MINUTES}
        put = {"namespace": "alice", "key": "k", "options": wait}
        position = self.bob.call("Put", namespace="bob", key="k").header.committed
        self.assert_released_on_cancel("broker_waits", [
            self.nobody.start("AwaitApplied", position=position, **wait), self.alice.start("Put", **put),
            self.alice.pipeline([v1.WriteRequest(writes=[{"put_entry": put}])])])

    def test_lists_evict_only_their_owners_page_tokens(self):
        self.start()
        for tenant in (self.alice, self.bob):
            tenant.fill(tenant.user, 3, 1)

        def next_page(tenant):
            token = tenant.call("List", namespace=tenant.user, page={"page_size": 1}).page.next_page_token
            return {"namespace": tenant.user, "page": {"page_size": 1, "page_token": token}}

        next_page(self.alice)  # pins the image that bob will use too
        of_bob, pages = next_page(self.bob), []
        for _ in range(70):
            self.alice.call("Put", namespace="alice", key="k")
            pages.append(next_page(self.alice))
        self.assertEqual(self.bob.ask("List", **of_bob), "OK")
        self.assertEqual(self.alice.ask("List", **pages[0]), "PAGE_TOKEN_EXPIRED")

    def test_sizes_are_checked_before_permissions(self):
        self.start()
        topics = [{"name": f"t{i}"} for i in range(1001)]
        self.assertEqual(self.nobody.ask("CreateTopics", topics=topics), "POLICY_VIOLATION")
        self.assertEqual(self.nobody.ask("Commit", operations=[{"create_topics": {"topics": topics}}] * 26),
                         "POLICY_VIOLATION")
        self.assertEqual(self.nobody.ask("Get", key="k" * 4_000_000), "INVALID_KEY")
        self.assertEqual(self.nobody.ask("Put", key="k", value=bytes(4_000_000)), "VALUE_TOO_LARGE")
        self.assertEqual(self.nobody.ask("CreateAcls", acls=[v1.AclBinding()] * 600_000), "REQUEST_TOO_LARGE")
        result = next(self.nobody.pipeline([v1.WriteRequest(writes=[{"put_entry": {"key": "k" * 513}}])])).results[0]
        self.assertIn("the limit is 512", result.failure.message)

    def test_a_backlog_delays_neither_brokers_nor_other_users(self):
        self.start()
        self.cluster.start_broker(1)
        create = {"create_topics": {"topics": [{"name": "alice_t", "partition_count": 9000}]}}
        dry_run = {"commit": {"operations": [create], "options": {"validate_only": True}}}
        call = self.alice.pipeline([v1.WriteRequest(writes=[dry_run] * 1000)] * 4)
        self.assertTrue(next(call).results[0].HasField("commit"))
        wait_for(lambda: self.cluster.metric("kvorum_requests_waiting") > 1000, "a backlog")
        self.cluster.start_broker(2)
        self.assertEqual(self.bob.ask("Put", namespace="bob", key="k"), "OK")
        self.assertGreater(self.cluster.metric("kvorum_requests_waiting"), 0)
        call.cancel()
        self.cluster.await_used("writes", 0)

    def test_a_message_larger_than_the_limit_is_accepted_in_part(self):
        self.start("--request-queue-max", str(LIMIT))
        writes = [{"put_entry": {"namespace": "alice", "key": f"k{i}"}} for i in range(1000)]
        call = self.alice.pipeline([v1.WriteRequest(writes=writes)])
        results = [each for message in call for each in message.results]
        self.assertEqual(len(results), 1000)
        self.assertGreaterEqual(sum(each.HasField("put_entry") for each in results), LIMIT)
        self.cluster.await_used("writes", 0)

    def test_unread_responses_have_a_budget(self):
        self.start()
        self.alice.fill("alice", 20, 60_000)
        calls = [self.alice.stream("List", namespace="alice") for _ in range(150)]
        wait_for(lambda: self.cluster.metric("kvorum_limit_refusals_total", resource="reads"), "a refusal")
        self.assertLessEqual(self.cluster.metric("kvorum_limit_used", resource="reads", unit="bytes"), 128 << 20)
        self.assertEqual(self.admin.ask("List", namespace="alice"), "OK")
        for call in calls:
            call.cancel()
        self.cluster.await_used("reads", 0)

    def test_unread_pipelines_have_a_budget(self):
        self.start()
        calls = []

        def open_until_refused():
            calls.append(self.unread_pipeline(5))
            return self.cluster.metric("kvorum_limit_refusals_total", resource="pipelines")

        wait_for(open_until_refused, "a refusal")
        mine = self.bob.pipeline([v1.WriteRequest(writes=[{"put_entry": {"namespace": "bob", "key": "k"}}])])
        self.assertTrue(list(mine)[0].results[0].HasField("put_entry"))
        for call in calls:
            call.cancel()
        self.cluster.await_used("pipelines", 0)

    def start_downloads(self):
        self.admin.call("CreateAcls", acls=[acl("bob", "CLUSTER", "kafka-cluster")])
        self.alice.fill("alice", 150, 60_000)
        calls = [self.bob.stream("DownloadBackup") for _ in range(4)]
        self.assertEqual([outcome(call) for call in calls], ["OK"] * 4)
        return calls

    def test_backup_downloads_leave_a_reserve(self):
        self.start()
        calls = self.start_downloads()
        self.assertEqual(outcome(self.bob.stream("DownloadBackup")), "CLASS_SHED")
        self.assertGreater(len(list(self.admin.stream("DownloadBackup"))), 1)
        self.assert_released_on_cancel("backup_downloads", calls)

    def test_stalled_transfers_time_out_and_idle_pipelines_do_not(self):
        self.start("--stream-stall-timeout-ms", "3000")
        calls = [self.unread_pipeline(0), self.unread_pipeline(5)]
        self.cluster.await_used("pipelines", 2)
        calls += self.start_downloads()
        self.cluster.await_used("backup_downloads", 0)
        self.cluster.await_used("pipelines", 1)
        self.assertFalse(calls[0].done())


if __name__ == "__main__":
    unittest.main()
