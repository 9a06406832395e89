#!/usr/bin/env python3
"""Follows writes through real voters and brokers. Usage: timeline_test.py BIN_DIR"""
import re
import sys
import unittest
import uuid
from pathlib import Path

import grpc

from harness import CALL_TIMEOUT_S, TOP, Quorum, wait_for

sys.path.insert(0, str(TOP / "client/python"))
from kvorum.methods import Methods  # noqa: E402

BIN = Path(sys.argv.pop(1))
TRACEPARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


class TimelineTest(unittest.TestCase):
    def setUp(self):
        # A busy machine must cause neither an election nor a fence.
        flags = ["--quorum-fetch-timeout-ms=8000", "--broker-session-timeout-ms=600000"]
        self.quorum = self.enterContext(Quorum(BIN, flags=flags))
        self.brokers = [self.quorum.spawn(BIN / "demo_broker", "--id", str(id), "--endpoints", self.quorum.endpoints)
                        for id in (7, 8)]
        wait_for(lambda: self.quorum.ctl_text("broker", "list").count(" active ") == 2)

    def test_kvorumctl_prints_each_step_in_order(self):
        output = self.quorum.ctl_text("topic", "create", "orders", "--wait", "applied", "--timeline")
        times, steps = zip(*re.findall(r"^ *([\d.]+) ms  (.*)", output, re.MULTILINE))
        self.assertEqual(list(map(float, times)), sorted(map(float, times)))
        self.assertEqual((*steps[:2], steps[-1]), ("received", "appended", "answered"))
        commit = steps.index("committed")
        self.assertGreaterEqual(len({step for step in steps[:commit] if step.startswith("synced by voter")}), 2)
        self.assertLessEqual({"confirmed by broker 7", "confirmed by broker 8"}, set(steps[commit:]))
        refused = self.quorum.try_ctl("topic", "create", "orders", "--wait", "applied", "--timeline")
        self.assertEqual((refused.returncode, refused.stdout), (4, ""))
        self.assertNotIn(" ms ", self.quorum.ctl_text("entry", "put", "key", "value"))

    def test_the_leader_logs_a_slow_write_that_a_follower_forwarded(self):
        leader, put = self.quorum.leader(), Methods.put_entry
        channel = grpc.insecure_channel(self.quorum.addresses[leader % 3 + 1], [("grpc.enable_http_proxy", 0)])
        stub = self.enterContext(channel).unary_unary(put.path, put.request.SerializeToString, put.response.FromString)
        self.brokers[1].freeze()
        request_id = str(uuid.uuid4())
        options = {"request_id": request_id, "wait": "WAIT_APPLIED_BY_ALL", "wait_timeout": {"seconds": 2}}
        stub(put.request(key="key", options=options), CALL_TIMEOUT_S, [("traceparent", TRACEPARENT)])
        self.quorum.nodes[leader].expect(f"slow write: PutEntryRequest result=OK request_id={request_id} "
                                         f"traceparent={TRACEPARENT}: received.*committed.*broker 7.*answered")
        self.brokers[1].kill()


if __name__ == "__main__":
    unittest.main()
