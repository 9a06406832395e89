#!/usr/bin/env python3
"""Kills controllers while followers relay batches of writes, and checks each write's outcome and caller.

Usage: relay_test.py BIN_DIR
"""
import itertools
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

from harness import CALL_TIMEOUT_S, TOP, Quorum, wait_for

sys.path.insert(0, str(TOP / "client/python"))
from kvorum.errors import parse_status  # noqa: E402
from kvorum.methods import Methods  # noqa: E402

BIN = Path(sys.argv.pop(1))
WRITERS = ("admin", "broker-1", "broker-2")  # the last may write nothing
IN_FLIGHT = 32


class RelayTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(Quorum(BIN, secure=True, flags=["--quorum-fetch-timeout-ms=8000"]))
        self.quorum.wait_until_ready()
        self.outcomes = {}  # "OK" or the reason, by key
        self.rounds = itertools.count()
        self.quorum.ctl("acl", "create", "--principal=User:broker-1", "--operation=all", "--resource-type=entry",
                        "--name=jobs/", "--pattern=prefixed")

    def connect(self, node, principal):
        folder = self.quorum.certificates / principal
        files = [(folder / name).read_bytes() for name in ("ca.crt", "tls.key", "tls.crt")]
        credentials = grpc.ssl_channel_credentials(*files)
        channel = self.enterContext(grpc.secure_channel(self.quorum.addresses[node], credentials,
                                                        [("grpc.enable_http_proxy", 0), ("grpc.enable_retries", 0)]))
        put = Methods.put_entry
        return channel.unary_unary(put.path, put.request.SerializeToString, put.response.FromString)

    def write(self, node, principal, is_done):
        put = self.connect(node, principal)
        while not is_done.is_set():
            first = next(self.rounds) * IN_FLIGHT
            keys = [f"{principal}/{number}" for number in range(first, first + IN_FLIGHT)]
            calls = [put.future(Methods.put_entry.request(namespace="jobs", key=key), CALL_TIMEOUT_S) for key in keys]
            for key, call in zip(keys, calls):
                error = call.exception()
                self.outcomes[key] = "OK" if error is None else parse_status(error).reason or "UNKNOWN"

    def await_writes(self, outcome="OK"):
        def count():
            return list(self.outcomes.values()).count(outcome)

        wanted = count() + 300
        wait_for(lambda: count() >= wanted, f"more writes end with {outcome}")

    def write_during(self, node, disturb):
        is_done = threading.Event()
        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(self.write, node, principal, is_done) for principal in WRITERS]
            try:
                self.await_writes()
                disturb()
            finally:
                is_done.set()
        for writer in writers:
            writer.result()

    def count_calls(self, node, method):
        return sum(value for name, value in self.quorum.metrics(node).items()
                   if name.startswith("kvorum_requests_total") and f'method="{method}"' in name)

    def check_outcomes(self):
        entries = self.quorum.ctl("entry", "list", "--namespace=jobs", "--limit=1000000")["entries"]
        stored = {entry["key"]: int(entry["stats"]["write_count"]) for entry in entries}
        self.assertEqual(set(stored.values()), {1}, "a write was applied twice")
        for key, outcome in self.outcomes.items():
            if outcome not in ("OUTCOME_UNKNOWN", "UNKNOWN", "REQUEST_TIMED_OUT"):
                self.assertEqual(key in stored, outcome == "OK", f"{key} has ended with {outcome}")
        self.assertEqual({key.split("/")[0] for key in stored}, set(WRITERS[:2]))
        commits = self.quorum.ctl("history", "--kind=entry", "--limit=1000")["commits"]
        callers = {(commit["principal"], change["name"].split("/")[0]) for commit in commits
                   for change in commit["changes"]}
        self.assertEqual(callers, {(f"User:{name}", name) for name in WRITERS[:2]})

    def test_no_write_is_lost_doubled_or_executed_for_another_caller(self):
        leader = self.quorum.leader()
        follower = leader % 3 + 1

        def kill_the_leader():
            batches, puts = (self.count_calls(leader, name) for name in ("RaftService/RelayCalls", "EntryService/Put"))
            self.assertTrue(0 < batches < puts, f"{puts} writes came in {batches} batches")
            self.quorum.nodes[leader].kill()
            self.await_writes()
            self.quorum.start(leader)
            self.quorum.wait_until_ready()

        self.write_during(follower, kill_the_leader)
        self.write_during(leader, self.quorum.nodes[leader].kill)
        self.check_outcomes()

    def test_a_hung_leader_does_not_prevent_a_followers_shutdown(self):
        leader = self.quorum.leader()
        follower = leader % 3 + 1

        def freeze_the_leader():
            self.quorum.nodes[leader].freeze()
            self.assertEqual(self.quorum.nodes[follower].stop(), 0)

        self.write_during(follower, freeze_the_leader)
        self.assertIn("OUTCOME_UNKNOWN", self.outcomes.values())


if __name__ == "__main__":
    unittest.main()
