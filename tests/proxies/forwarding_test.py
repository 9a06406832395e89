#!/usr/bin/env python3
"""Checks that a plain gRPC client can use any controller. Usage: forwarding_test.py BIN_DIR"""
import contextlib
import itertools
import sys
import threading
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

from harness import CALL_TIMEOUT_S, TOP, Quorum, wait_for

sys.path.insert(0, str(TOP / "client/python"))
from kvorum import CallError  # noqa: E402
from kvorum.errors import parse_status  # noqa: E402
from kvorum.methods import Methods  # noqa: E402

BIN = Path(sys.argv.pop(1))
NO_PROXY = [("grpc.enable_http_proxy", 0)]


def call(channel, method, headers=(), package="kvorum.v1", **fields):
    stub = channel.unary_unary(method.path.replace("kvorum.v1", package), method.request.SerializeToString,
                               method.response.FromString)
    try:
        return stub(method.request(**fields), CALL_TIMEOUT_S, headers)
    except grpc.RpcError as error:
        raise parse_status(error) from None


class ForwardingTest(unittest.TestCase):
    def start(self, *flags, secure=False):
        # A busy machine must not cause an election.
        self.quorum = self.enterContext(Quorum(BIN, secure=secure, flags=["--quorum-fetch-timeout-ms=8000", *flags]))
        self.quorum.wait_until_ready()
        self.leader = self.quorum.leader()
        self.follower = self.leader % 3 + 1

    def connect(self, node, principal="", listener="client"):
        address = self.quorum.listeners[listener][node]
        if not principal:
            return self.enterContext(grpc.insecure_channel(address, NO_PROXY))
        folder = self.quorum.certificates / principal
        files = [(folder / name).read_bytes() for name in ("ca.crt", "tls.key", "tls.crt")]
        return self.enterContext(grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), NO_PROXY))

    def refusal(self, *arguments, **fields):
        with self.assertRaises(CallError) as caught:
            call(*arguments, **fields)
        return caught.exception

    def test_a_follower_relays_results_and_errors_but_no_session_calls(self):
        self.start()
        follower, leader = self.connect(self.follower), self.connect(self.leader)
        once = {"request_id": str(uuid.uuid4())}
        version = call(follower, Methods.put_entry, key="k", options=once).version
        for channel in (leader, follower):
            retry = call(channel, Methods.put_entry, key="k", options={**once, "first_attempt_age_ms": 5})
            self.assertEqual(retry.version, version)
        self.assertEqual(call(follower, Methods.list_brokers).header.node_id, self.leader)
        self.assertEqual(*(vars(self.refusal(each, Methods.put_entry, key="k", expected_version=0))
                           for each in (leader, follower)))
        for method in (Methods.register_broker, Methods.heartbeat, Methods.claim_partitions, Methods.remove_voter):
            self.assertEqual(self.refusal(follower, method).reason, "NOT_CONTROLLER")
        opted_out = self.refusal(follower, Methods.put_entry, [("kvorum-no-forward", "1")], key="k")
        self.assertEqual(opted_out.metadata["leader_endpoint"], self.quorum.addresses[self.leader])

    def test_a_setting_turns_it_off(self):
        self.start("--request-forwarding=false")
        self.assertEqual(self.refusal(self.connect(self.follower), Methods.put_entry, key="k").reason, "NOT_CONTROLLER")

    def test_session_calls_are_forwarded_on_request(self):
        self.start()
        refusal = self.refusal(self.connect(self.follower), Methods.heartbeat, [("kvorum-forward", "1")], broker_id=5)
        self.assertEqual(vars(refusal), vars(self.refusal(self.connect(self.leader), Methods.heartbeat, broker_id=5)))

    def test_a_read_gets_the_leaders_answer_on_request(self):
        self.start(secure=True)
        follower = self.connect(self.follower, "admin")
        for method in (Methods.describe_quorum, Methods.list_topics):
            for value, node in (("1", self.follower), ("always", self.leader)):
                self.assertEqual(call(follower, method, [("kvorum-forward", value)]).header.node_id, node)

    def test_a_call_that_reached_a_dying_leader_has_an_unknown_outcome(self):
        self.check_unknown_outcome(lambda leader: leader.kill())

    def test_a_call_to_a_hung_leader_ends(self):
        self.check_unknown_outcome(lambda leader: leader.freeze())

    def check_unknown_outcome(self, fail):
        self.start()
        follower = self.connect(self.follower)
        holder, waiter = (call(follower, Methods.open_session, ttl={"seconds": 600}).session_id for _ in range(2))
        call(follower, Methods.acquire_lock, session_id=holder, key="job")
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.refusal, follower, Methods.acquire_lock, session_id=waiter, key="job",
                                  wait_timeout={"seconds": 300})
            wait_for(lambda: any(each.is_waiting for each in call(follower, Methods.list_sessions).sessions))
            fail(self.quorum.nodes[self.leader])
        self.assertEqual(waiting.result().reason, "OUTCOME_UNKNOWN")
        self.assertNotEqual(waiting.result().code, "UNAVAILABLE")

    def test_only_a_controller_can_name_the_principal(self):
        self.start(secure=True)
        call(self.connect(self.follower, "admin"), Methods.put_entry, key="audited")
        self.assertRegex(self.quorum.ctl_text("history"), "User:admin.*audited")
        forged = [("kvorum-origin-address", "127.0.0.1"),
                  ("kvorum-origin-certificate-bin", (self.quorum.certificates / "admin/tls.crt").read_bytes())]
        for node in (self.leader, self.follower):
            denial = self.refusal(self.connect(node, "broker-1"), Methods.put_entry, forged, key="k")
            self.assertIn("User:broker-1", denial.message)
        open_cluster = self.enterContext(Quorum(BIN, size=1))
        for link in (self.connect(self.leader, "broker-1", "controller"),
                     self.enterContext(grpc.insecure_channel(open_cluster.listeners["controller"][1], NO_PROXY))):
            denial = self.refusal(link, Methods.put_entry, forged, "kvorum.forwarded.v1", key="k")
            self.assertIn("may not forward", denial.message)
        link = self.connect(self.leader, f"controller-{self.follower}", "controller")
        call(link, Methods.put_entry, forged, "kvorum.forwarded.v1", key="k", expected_version=0)

    def test_a_register_stays_linearizable_across_failovers(self):
        self.start()
        history, is_over = [], threading.Event()  # the version, whether it is a read, the start and the end
        values, not_executed, read_values = itertools.count(), set(), set()

        def use(channel):
            while not is_over.wait(0.005):
                value, start = b"%d" % next(values), time.monotonic()
                try:
                    history.append((call(channel, Methods.put_entry, key="k", value=value).version, False, start,
                                    time.monotonic()))
                except CallError as error:
                    if error.outcome == "not_executed":
                        not_executed.add(value)
                with contextlib.suppress(CallError):
                    start, entry = time.monotonic(), call(channel, Methods.get_entry, key="k").entry
                    history.append((entry.version, True, start, time.monotonic()))
                    read_values.add(entry.value)

        with ThreadPoolExecutor() as pool, contextlib.ExitStack() as end:
            end.callback(is_over.set)
            clients = [pool.submit(use, self.connect(node)) for node in self.quorum.nodes]
            for _ in range(3):
                leader, goal = self.quorum.leader(), len(history) + 300
                self.quorum.nodes[leader].kill()
                wait_for(lambda: len(history) > goal)
                self.quorum.start(leader)
                self.quorum.wait_until_ready()
        self.assertEqual([client.result() for client in clients], [None] * 3)
        self.assertEqual(not_executed & read_values, set())
        latest_start = 0
        for _, _, start, finish in sorted(history):  # the order of the versions must agree with real time
            latest_start = max(latest_start, start)
            self.assertLess(latest_start, finish)


if __name__ == "__main__":
    unittest.main()
