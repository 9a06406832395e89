#!/usr/bin/env python3
"""Tests the rules of the Python library's batching against a scripted gRPC server. Usage: python_batching_test.py"""
import asyncio
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import grpc

from harness import CALL_TIMEOUT_S, TOP, wait_for

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402
from kvorum import batching, fork, v1  # noqa: E402
from kvorum.errors import ErrorInfo, Status  # noqa: E402

UNARY, BATCHED = 1, 2  # the versions that tell how a call was served


def failure(reason, retry):
    info = ErrorInfo(domain="kvorum", reason=reason, metadata={"outcome": "not_executed", "retry": retry})
    status = Status(details=[{"type_url": "/google.rpc.ErrorInfo", "value": info.SerializeToString()}])
    return {"failure": {"code": 10, "details": status.SerializeToString()}}


class Server(grpc.GenericRpcHandler):
    """Holds the calls for the key "held" until `release` is set. A test can replace the methods for batches."""

    def __init__(self):
        self.puts, self.gets, self.pipelined, self.get_batches = [], [], [], []
        self.pipeline_count = 0
        self.release, self.pipeline_ended = threading.Event(), threading.Event()

    def service(self, details):
        name = details.method.rpartition("/")[2]
        if name == "Write":
            self.pipeline_count += 1
            return grpc.stream_stream_rpc_method_handler(self.write, v1.WriteRequest.FromString, self.serialize)
        handler, request = {"Put": (self.put, v1.PutEntryRequest), "Get": (self.get, v1.GetEntryRequest),
                            "GetMany": (self.get_many, v1.GetEntriesRequest)}.get(name, (None, None))
        return handler and grpc.unary_unary_rpc_method_handler(handler, request.FromString, self.serialize)

    @staticmethod
    def serialize(message):
        return message.SerializeToString()

    def hold(self, key):
        if key == "held":
            self.release.wait(CALL_TIMEOUT_S)

    def put(self, request, _context):
        self.puts.append(request)
        self.hold(request.key)
        return v1.PutEntryResponse(version=UNARY)

    def get(self, request, _context):
        self.gets.append(request)
        self.hold(request.key)
        return v1.GetEntryResponse(entry={"version": UNARY})

    def answer(self, put):
        return failure(put.key, "no") if put.key.isupper() else {"put_entry": {"version": BATCHED}}

    def write(self, messages, _context):
        for message in messages:
            self.pipelined += [write.put_entry for write in message.writes]
            yield v1.WriteResponse(results=[{"tag": write.tag, **self.answer(write.put_entry)}
                                            for write in message.writes if write.put_entry.key != "held"])
        self.pipeline_ended.set()

    def get_many(self, request, _context):
        self.get_batches.append(request)
        self.hold(request.names[0].key if len(self.get_batches) == 1 else "")
        value = bytes([request.options.consistency])
        return v1.GetEntriesResponse(results=[
            {"status": {"code": 5, "reason": name.key}} if name.key.isupper() else
            {"entry": {"key": name.key, "value": value, "version": BATCHED}}
            for name in request.names if name.key != "unread"])


class BatchingTest(unittest.TestCase):
    def setUp(self):
        self.server, self.pool = Server(), self.enterContext(ThreadPoolExecutor(16))
        listener = grpc.server(ThreadPoolExecutor(16), [self.server])
        self.address = f"127.0.0.1:{listener.add_insecure_port('127.0.0.1:0')}"
        listener.start()
        self.addCleanup(listener.stop, None)
        self.addCleanup(self.server.release.set)

    def pretend_overlap(self, client):
        batcher = client._endpoints.batcher(self.address)
        batcher._writes.call_count = batcher._gets.call_count = batching.MIN_OVERLAPPING_CALLS
        return client

    def busy_client(self, **options):
        client = self.enterContext(kvorum.Client(self.address, timeout=CALL_TIMEOUT_S, **options))
        return self.pretend_overlap(client)

    def assert_served(self, client, how):
        self.assertEqual((client.put("a", ""), client.get("a").version), (how, how))

    def test_it_begins_at_the_fourth_overlapping_call(self):
        client = self.enterContext(kvorum.Client(self.address, timeout=CALL_TIMEOUT_S))
        for count in (2, 4, 6):
            self.assert_served(client, UNARY)
            self.pool.submit(client.put, "held", "")
            self.pool.submit(client.get, "held")
            wait_for(lambda: min(len(self.server.puts), len(self.server.gets)) >= count)
        self.assert_served(client, BATCHED)

    def test_some_calls_are_never_batched(self):
        self.assert_served(self.busy_client(batching=False), UNARY)
        client = self.busy_client()
        client.put("a", bytes(128 << 10))
        client.put_entry(v1.PutEntryRequest(options={"wait": v1.WAIT_APPLIED_BY_ALL}))
        client.put_entry(v1.PutEntryRequest(), endpoint=self.address)
        client.get_entry(v1.GetEntryRequest(options={"min_position": {"offset": 1}}))
        self.assertEqual((self.server.pipeline_count, self.server.get_batches), (0, []))

    def test_each_call_has_its_own_result(self):
        def call(number):
            self.assertRaisesRegex(kvorum.CallError, "ENTRY_LOCKED", client.put, "ENTRY_LOCKED", "")
            self.assertIsNone(client.get("UNKNOWN_KEY"))
            self.assert_served(client, BATCHED)
            entry = client.get_entry(v1.GetEntryRequest(key=f"k{number}", options={"consistency": number % 3})).entry
            self.assertEqual((entry.key, entry.value[0]), (f"k{number}", number % 3))

        client = self.busy_client()
        list(self.pool.map(call, range(32)))
        self.assertEqual([client.get(key).version for key in ("unread", "INVALID_KEY")], [UNARY, UNARY])

    def test_calls_stay_unary_after_a_refusal(self):
        def refuse(request, context):
            refused.append(request)
            context.abort(grpc.StatusCode.UNIMPLEMENTED, "unknown method")

        refused = []
        self.server.write = self.server.get_many = refuse
        client = self.busy_client()
        for _ in range(3):
            self.assert_served(client, UNARY)
        self.assertEqual(len(refused), 2)
        self.assertFalse(self.server.puts[0].options.HasField("first_attempt_age_ms"))

    def test_writes_stay_unary_behind_a_follower(self):
        self.server.answer = lambda _: failure("NOT_CONTROLLER", "other_node")
        client = self.busy_client()
        self.assertEqual([client.put("a", "") for _ in range(3)], [UNARY] * 3)
        self.assertEqual(len(self.server.pipelined), 1)

    def test_an_unanswered_write_is_resent_with_its_request_id(self):
        def end(messages, context):
            self.server.pipelined.append(next(messages).writes[0].put_entry)
            context.set_code(code)
            return iter(())

        self.server.write = end
        for code in (grpc.StatusCode.OK, grpc.StatusCode.UNAVAILABLE):
            self.assertEqual(self.busy_client().put("a", ""), UNARY)
            first, again = self.server.pipelined[-1].options, self.server.puts[-1].options
            self.assertEqual(again.request_id, first.request_id or None)
            self.assertEqual(again.HasField("first_attempt_age_ms"), code != grpc.StatusCode.OK)

    def test_a_timeout_retires_the_pipeline(self):
        client = self.busy_client()
        client.put("a", "")
        with self.assertRaises(kvorum.CallError) as caught:
            client.put_entry(v1.PutEntryRequest(key="held"), timeout=0.2)
        self.assertEqual(caught.exception.outcome, "unknown")
        self.assertEqual((client.put("a", ""), self.server.pipeline_count), (BATCHED, 2))

    def test_an_idle_pipeline_is_closed(self):
        client = self.busy_client()
        client.put("a", "")
        self.assertTrue(self.server.pipeline_ended.wait(CALL_TIMEOUT_S))
        self.assertEqual((client.put("a", ""), self.server.pipeline_count), (BATCHED, 2))

    def test_a_fork_ends_the_pipeline_first(self):
        self.busy_client().put("a", "")
        fork._await_background_work()  # a real fork would also copy this process's gRPC server
        self.assertTrue(self.server.pipeline_ended.is_set())
        self.assertEqual(fork._active_calls, {})

    def test_a_cancelled_write_leaves_the_others_alone(self):
        async def cancel_one():
            async with self.pretend_overlap(kvorum.AsyncClient(self.address, timeout=CALL_TIMEOUT_S)) as client:
                held = asyncio.create_task(client.put("held", ""))
                await asyncio.to_thread(wait_for, lambda: self.server.pipelined)
                others = asyncio.gather(*[client.put("a", "") for _ in range(8)])
                held.cancel()
                return await others

        self.assertEqual((asyncio.run(cancel_one()), self.server.pipeline_count), ([BATCHED] * 8, 1))

    def test_a_get_does_not_join_a_batch_that_was_sent(self):
        client = self.busy_client()
        first = self.pool.submit(client.get, "held")
        wait_for(lambda: self.server.get_batches)
        self.assertEqual(client.get("held").version, BATCHED)
        self.assertFalse(first.done())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
