#!/usr/bin/env python3
"""Checks that a controller drops a frozen subscriber of a quiet stream. Usage: keepalive_test.py BIN_DIR

The subscriber's kernel still acknowledges all packets, so only keepalive pings can reveal it.
"""
import sys
import time
import unittest
from pathlib import Path

from harness import Quorum, wait_for

BIN = Path(sys.argv.pop(1))
LIMIT_S, SCHEDULING_SLACK_S = 15, 4
THREE_PINGS_S = 31  # by default, gRPC stops after two pings without data
SUBSCRIBER = """
import grpc, sys
channel = grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0)])
for message in channel.unary_stream("/kvorum.v1.MetadataStreamService/Subscribe")(b""):
    print("message", flush=True)
"""


class KeepaliveTest(unittest.TestCase):
    def test_only_frozen_subscribers_are_dropped(self) -> None:
        flags = ["--stream-bookmark-interval-ms=60000", "--stream-stall-timeout-ms=600000"]
        quorum = self.enterContext(Quorum(BIN, size=1, flags=flags))
        quorum.wait_until_ready()
        early, late, live = (quorum.spawn(sys.executable, "-c", SUBSCRIBER, quorum.endpoints) for _ in range(3))
        for subscriber in (early, late, live):
            subscriber.expect("message")
        start = time.monotonic()

        def count() -> float:
            return quorum.metrics(1)["kvorum_stream_subscribers"]

        for subscriber, quiet_s, before in ((early, 0, 3), (late, THREE_PINGS_S, 2)):
            time.sleep(max(start + quiet_s - time.monotonic(), 0))
            wait_for(lambda: count() == before, "the live subscribers are counted")
            subscriber.freeze()
            frozen = time.monotonic()
            wait_for(lambda: count() == before - 1, "the frozen subscriber is dropped", LIMIT_S + SCHEDULING_SLACK_S)
            print(f"dropped after {time.monotonic() - frozen:.1f} s")
        self.assertTrue(live.is_running(), live)


if __name__ == "__main__":
    unittest.main()
