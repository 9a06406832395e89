#!/usr/bin/env python3
"""Tests the Python client against a scripted gRPC server, for responses that a real controller cannot give on demand.
"""
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import grpc
from from_clone import kvorum, put, registration, v1
from harness import CALL_TIMEOUT_S, wait_for

LOST = object()  # the call ends as if its connection had broken


class Script(grpc.GenericRpcHandler):
    """Responds to each call of a method with its next answer, and repeats the last answer.

    A list is sent as a stream that stays open after its last message.
    """

    def __init__(self, answers):
        self.answers, self.requests = answers, {name: [] for name in answers}

    def service(self, details):
        name = details.method.split("/")[-1]
        if name in self.answers:
            return grpc.unary_stream_rpc_method_handler(lambda *call: self.answer(name, *call))

    def answer(self, name, request, context):
        self.requests[name].append(request)
        answer = self.answers[name][:len(self.requests[name])][-1]
        if answer is LOST:
            context.abort(grpc.StatusCode.UNAVAILABLE, "lost\n\x1b[2J")
        if isinstance(answer, tuple):
            code, reason, *delays = answer
            facts = {"outcome": "not_executed", "retry": "same_node" if delays else "no"}
            details = [kvorum.errors.ErrorInfo(domain="kvorum", reason=reason, metadata=facts),
                       *(kvorum.errors.RetryInfo(retry_delay=delay) for delay in delays)]
            status = kvorum.errors.Status(details=[
                {"type_url": f"type.googleapis.com/google.rpc.{detail.DESCRIPTOR.name}",
                 "value": detail.SerializeToString()} for detail in details]).SerializeToString()
            context.set_trailing_metadata([("grpc-status-details-bin", status)])
            context.abort(code, reason)
        yield (v1.SubscribeResponse(updates=answer) if isinstance(answer, list) else answer).SerializeToString()
        ended = threading.Event()
        if isinstance(answer, list) and context.add_callback(ended.set):
            ended.wait(CALL_TIMEOUT_S)


def at(offset, generation=1):
    return v1.Position(generation=generation, offset=offset)


def entries(keys, version):
    return [{"entry": {"key": key, "version": version}} for key in keys]


def snapshot(offset, keys):
    return [{"snapshot_chunk": {"records": entries(keys, 1)}}, {"snapshot_end": {"position": at(offset)}}]


def commit(start, keys, **more):
    return {"commit": {"from": start, "to": at(start + 2), "records": entries(keys, start), **more}}


FRESH = {"hello": {"snapshot_follows": True, "filter_id": 77}}
BEGIN = [FRESH, *snapshot(10, "a")]
GO_AWAY = {"go_away": {}}


class ScriptedTest(unittest.TestCase):
    def connect(self, **answers):
        self.script = Script(answers)
        server = grpc.server(ThreadPoolExecutor(8), [self.script])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(server.stop, None)
        return self.enterContext(kvorum.Client(f"127.0.0.1:{port}", reads_own_writes=True))

    def sent(self, name, kind):
        return [kind.FromString(request) for request in self.script.requests[name]]

    def follow(self, *streams):
        """Returns the offset and the keys after each of the first two steps."""
        with kvorum.Watch(self.connect(Subscribe=streams)) as watch:
            return [(next(watch).position.offset, "".join(watch.snapshot().entries)) for _ in range(2)]

    def test_a_stream_that_breaks_is_resumed_and_leaves_no_trace(self):
        half = commit(10, "x", part_count=2)
        for name, updates in {
            "silence": [], "half a commit": [half, GO_AWAY], "a part twice": [half, half],
            "a duplicate": [commit(8, "x")],
            "half a snapshot": [{"reset": {}}, snapshot(20, "x")[0], GO_AWAY], "a second Hello": [FRESH],
            "an older snapshot": [{"reset": {}}, *snapshot(5, "x")], "a snapshot without Reset": snapshot(20, "x"),
            "an unknown update": [{}, commit(10, "x")], "another generation": [commit(10, "x", to=at(12, 2))],
        }.items():
            with self.subTest(name):
                resumed = [{"hello": {"start": at(10)}}, commit(10, "b", part_count=2),
                           commit(10, "c", part=1, part_count=2)]
                self.assertEqual(self.follow(BEGIN + updates, resumed), [(10, "a"), (12, "abc")])
                again = self.sent("Subscribe", v1.SubscribeRequest)[1]
                self.assertEqual((again.resume_from, again.resume_filter_id), (at(10), 77))

    def test_backs_off_while_streams_end_with_go_away_before_any_bookmark(self):
        stale = [{"hello": {"start": at(10)}}, GO_AWAY]
        start = time.monotonic()
        steps = self.follow([*BEGIN, GO_AWAY], *[stale] * 6, [stale[0], commit(10, "b")])
        self.assertEqual(steps, [(10, "a"), (12, "ab")])
        self.assertGreater(time.monotonic() - start, 0.7)  # a lower bound; seven initial pauses take 0.14 s

    def test_a_stream_begins_like_a_read_unless_it_is_a_brokers(self):
        client = self.connect(Subscribe=[BEGIN], Put=[v1.PutEntryResponse(header={"applied": at(7)})])
        put(client, "a")
        for feed in (client.watch("a"), kvorum.Watch(client), kvorum.Watch(client, v1.SubscribeRequest(broker_id=1))):
            with feed:
                next(feed)
        read = v1.ReadOptions(consistency=v1.CONSISTENCY_LINEARIZABLE, min_position=at(7))
        requests = self.sent("Subscribe", v1.SubscribeRequest)
        self.assertEqual([(request.start, request.skip_empty_commits) for request in requests],
                         [(read, True), (read, False), (v1.ReadOptions(), False)])

    def test_a_gap_is_mended_by_a_snapshot(self):
        for gap in (commit(11, "x"), {"bookmark": {"position": at(11)}}):
            self.assertEqual(self.follow([*BEGIN, gap], [FRESH, *snapshot(20, "b")]), [(10, "a"), (20, "b")])
            self.assertFalse(self.sent("Subscribe", v1.SubscribeRequest)[1].HasField("resume_from"))

    def test_a_diverged_copy_goes_back(self):
        reset = {"reset": {"reason": "REASON_DIVERGED"}}
        self.assertEqual(self.follow([*BEGIN, reset, *snapshot(5, "b")]), [(10, "a"), (5, "b")])

    def broker(self, stream, generation=1, refusals=()):
        header = {"committed": at(30, generation)}
        client = self.connect(Subscribe=[stream], RegisterBroker=[LOST, v1.RegisterBrokerResponse(header=header)],
                              Heartbeat=[*refusals, v1.HeartbeatResponse(header=header, should_shutdown=True)],
                              AcknowledgeMetadata=[v1.AcknowledgeMetadataResponse(header=header)])
        return kvorum.Broker(kvorum.BrokerSession(client, registration(1)))

    def test_a_record_that_is_unknown_or_does_not_fit_ends_the_copy_and_is_rejected(self):
        for record in ({}, {"remove_entry": {"key": "z"}}, {"entry": {"key": "a"}}, {"partition": {}}):
            with self.broker([*BEGIN, commit(10, "", records=[*entries("b", 10), record])]) as broker:
                self.assertRaises(kvorum.ApplyError, list, broker)
                self.assertRaises(kvorum.ApplyError, broker.snapshot)
            told = self.sent("AcknowledgeMetadata", v1.AcknowledgeMetadataRequest)[-1]
            self.assertEqual((told.applied_offset, told.rejected.offset), (10, 11))

    def test_a_broker_outlasts_a_recovery_and_reports_no_offset_of_another_generation(self):
        with self.broker(BEGIN, 2, [(grpc.StatusCode.INVALID_ARGUMENT, "INVALID_REQUEST")]) as broker:
            next(broker)
            wait_for(lambda: not broker.session.is_fenced)
        self.assertEqual({each.applied_offset for each in self.sent("Heartbeat", v1.HeartbeatRequest)}, {0})
        self.assertEqual(*self.script.requests["RegisterBroker"], "one incarnation for both attempts")

    def test_a_lost_write_is_repeated_under_its_id_and_a_new_one_gets_another(self):
        client, request = self.connect(Put=[LOST, v1.PutEntryResponse()]), v1.PutEntryRequest(key="key")
        client.put_entry(request)
        client.put_entry(request)
        lost, repeated, new = (each.options.request_id for each in self.sent("Put", v1.PutEntryRequest))
        self.assertTrue(lost == repeated != new)

    def ages_sent(self):
        options = [each.options for each in self.sent("Put", v1.PutEntryRequest)]
        return [each.first_attempt_age_ms if each.HasField("first_attempt_age_ms") else None for each in options]

    def test_a_retry_carries_its_age(self):
        self.connect(Put=[LOST, v1.PutEntryResponse()]).put("key", b"value")
        self.assertEqual([age is not None for age in self.ages_sent()], [False, True])

    def test_the_age_includes_the_attempts_of_the_application(self):
        request = v1.PutEntryRequest(key="key", options={"first_attempt_age_ms": 60_000})
        self.connect(Put=[LOST, v1.PutEntryResponse()]).put_entry(request)
        self.assertEqual([age >= 60_000 for age in self.ages_sent()], [True, True])

    def test_a_lost_write_without_an_id_is_not_repeated(self):
        with self.assertRaises(kvorum.CallError) as lost:
            self.connect(AddVoter=[LOST]).add_voter(v1.AddVoterRequest())
        self.assertEqual(str(lost.exception), r"OUTCOME_UNKNOWN (UNKNOWN): lost\n\x1b[2J")
        self.assertEqual((lost.exception.outcome, len(self.script.requests["AddVoter"])), ("unknown", 1))

    def test_no_retry_starts_just_before_the_deadline(self):
        busy = (grpc.StatusCode.UNAVAILABLE, "LEADER_NOT_AVAILABLE", {"seconds": 9, "nanos": 901_000_000})
        with self.assertRaises(kvorum.CallError) as refused:
            self.connect(Put=[busy]).put_entry(v1.PutEntryRequest(), timeout=10)
        self.assertEqual((refused.exception.outcome, len(self.script.requests["Put"])), ("not_executed", 1))

    def test_a_wait_for_brokers_goes_on_under_the_next_leader(self):
        cut, done = ({"propagation": {"position": at(9), "outcome": outcome}}
                     for outcome in ("OUTCOME_LEADER_CHANGED", "OUTCOME_APPLIED"))
        client = self.connect(Put=[v1.PutEntryResponse(header=cut)],
                              AwaitApplied=[v1.AwaitAppliedResponse(header=header) for header in (cut, done)])
        answer = client.put_entry(v1.PutEntryRequest(options={"wait": "WAIT_APPLIED_BY", "wait_broker_ids": [4]}))
        self.assertEqual(answer.header.propagation.outcome, v1.Propagation.OUTCOME_APPLIED)
        self.assertEqual(self.sent("AwaitApplied", v1.AwaitAppliedRequest)[1],
                         v1.AwaitAppliedRequest(position=at(9), wait="WAIT_APPLIED_BY", wait_broker_ids=[4]))

    def test_a_local_read_waits_for_what_was_written_in_this_generation(self):
        client = self.connect(Put=[v1.PutEntryResponse(header={"applied": at(9)})],
                              Get=[(grpc.StatusCode.FAILED_PRECONDITION, "GENERATION_MISMATCH"), v1.GetEntryResponse()])
        put(client, "key")
        read = v1.GetEntryRequest(options={"consistency": "CONSISTENCY_LOCAL"})
        self.assertRaises(kvorum.CallError, client.get_entry, read)
        client.get_entry(read)
        self.assertEqual([each.options.min_position.offset for each in self.sent("Get", v1.GetEntryRequest)], [9, 0])


if __name__ == "__main__":
    unittest.main()
