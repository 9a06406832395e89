#!/usr/bin/env python3
"""Runs scenarios.txt, which describes its own format, with the Python client.

Usage: python_scenarios_test.py BIN_DIR [ScenarioTest.test_NAME...]
"""
import collections
import concurrent.futures
import contextlib
import logging.handlers
import queue
import re
import signal
import socket
import threading
import unittest
from pathlib import Path

from from_clone import BIN, kvorum, v1
from harness import CALL_TIMEOUT_S, Quorum, wait_for


def in_background(function, *arguments):
    """Uses a daemon thread, so that a step that hangs cannot keep the test from exiting."""
    future = concurrent.futures.Future()

    def work():
        try:
            future.set_result(function(*arguments))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=work, daemon=True).start()
    return future


class Steps(contextlib.ExitStack):
    """Has one method for each step. A method that returns None has the result "ok"."""

    def __init__(self, quorum):
        super().__init__()
        self.quorum, self.objects, self.decoy_count = quorum, {}, 0
        self.queues = collections.defaultdict(queue.Queue)
        self.admin = self.enter_context(kvorum.Client(quorum.endpoints, timeout=CALL_TIMEOUT_S))
        self.warnings = logging.handlers.BufferingHandler(10_000)
        self.warnings.setLevel(logging.WARNING)
        logging.getLogger("kvorum").addHandler(self.warnings)
        self.callback(logging.getLogger("kvorum").removeHandler, self.warnings)

    def run(self, verb, *words):
        try:
            result = getattr(self, "step_" + verb.replace("-", "_"))(*words)
        except kvorum.ClosedError:
            return "error closed"
        except kvorum.CallError as error:
            is_unanswered = error.code in ("UNAVAILABLE", "DEADLINE_EXCEEDED") or error.outcome == "unknown"
            return "error " + ("unavailable" if is_unanswered else error.reason)
        except ValueError:
            return "error argument"
        return "ok" if result is None else str(result).lower() if isinstance(result, bool) else str(result)

    def states_of(self, name):
        states = self.queues[name]
        return lambda state: states.put(state.value)

    def follow(self, name, feed, describe):
        self.objects[name], items = feed.open(), self.queues[name]
        in_background(lambda: [items.put(describe(item)) for item in feed])

    def start_decoy(self):
        decoy = self.enter_context(socket.create_server(("127.0.0.1", 0)))

        def serve():
            while True:
                decoy.accept()[0].close()
                self.decoy_count += 1

        in_background(serve)
        return f"127.0.0.1:{decoy.getsockname()[1]}"

    def step_start(self, job, *step):
        self.objects[job] = in_background(self.run, *step)

    def step_join(self, job):
        return self.objects[job].result()

    def step_connect(self, name, timeout, decoy=None):
        endpoints = self.start_decoy() if decoy else self.quorum.endpoints
        self.objects[name] = self.enter_context(kvorum.Client(endpoints, timeout=float(timeout)))

    def step_close(self, name):
        self.objects[name].close()

    def step_put(self, client, key, value):
        self.objects[client].put(key, value)

    def step_put_if(self, client, key, value, version):
        expected = self.objects[client].get(key).version if version == "current" else int(version)
        self.objects[client].put(key, value, expected_version=expected)

    def step_put_guarded(self, client, key, value, lock):
        self.objects[client].put(key, value, guard=self.objects[lock].guard)

    def step_get(self, client, key):
        entry = self.objects[client].get(key)
        return entry.text if entry else "none"

    def step_delete(self, client, key):
        return self.objects[client].delete(key)

    def step_delete_prefix(self, client, prefix=""):
        return self.objects[client].delete_prefix(prefix)

    def step_list(self, client, prefix):
        return " ".join(f"{entry.key}={entry.text}" for entry in self.objects[client].list(prefix)) or "none"

    def step_count(self, client, prefix):
        return len(self.objects[client].list(prefix))

    def step_watch(self, name, client, kind, text):
        self.follow(name, self.objects[client].watch(**{kind: text}),
                    lambda event: f"{event.type} {event.key} {event.text}".strip())

    def step_register(self, name, client, key, value, ttl):
        self.objects[name] = kvorum.EphemeralEntry(self.objects[client], key, value, ttl=float(ttl),
                                                   on_state=self.states_of(name)).open()

    def step_set(self, name, value):
        self.objects[name].set_value(value)

    def step_acquire(self, name, client, key, ttl, timeout):
        lock = self.objects[name] = kvorum.Lock(self.objects[client], key, ttl=float(ttl),
                                                on_state=self.states_of(name))
        return "held" if lock.acquire(None if timeout == "forever" else float(timeout)) else "busy"

    def step_campaign(self, name, client, key, value, ttl):
        election = kvorum.Election(self.objects[client], key)
        lock = self.objects[name] = election.campaign(value, ttl=float(ttl), on_state=self.states_of(name))
        return "held" if lock.acquire() else "busy"

    def step_held(self, lock):
        return self.objects[lock].is_held

    def step_release(self, lock):
        self.objects[lock].release()

    def step_observe(self, name, client, key):
        self.follow(name, kvorum.Election(self.objects[client], key), lambda leader: leader.value.decode() or "none")

    def step_next(self, name):
        return self.queues[name].get()

    def step_warned(self, *words):
        return any(" ".join(words) in record.getMessage() for record in self.warnings.buffer)

    def step_freeze(self):
        self.callback(self.step_thaw)
        for node in self.quorum.nodes.values():
            node.freeze()

    def step_thaw(self):
        for node in self.quorum.nodes.values():
            node.popen.send_signal(signal.SIGCONT)

    def step_kill_leader(self):
        self.quorum.nodes[self.quorum.leader()].kill()

    def step_restart(self):
        for node in self.quorum.addresses:
            self.quorum.nodes[node].kill()
            self.quorum.start(node)

    def step_expire(self, key):
        owner = self.admin.get_entry(v1.GetEntryRequest(key=key)).entry.session_id
        self.admin.close_session(v1.CloseSessionRequest(session_id=owner))

    def step_fill(self, prefix, count):
        puts = [{"put_entry": {"key": f"{prefix}{number}"}} for number in range(int(count))]
        for first in range(0, len(puts), 500):
            self.admin.commit(v1.CommitRequest(operations=puts[first:first + 500]))

    def step_sessions(self):
        return len(self.admin.list_sessions(v1.ListSessionsRequest()).sessions)

    def step_waiters(self):
        return sum(session.is_waiting for session in self.admin.list_sessions(v1.ListSessionsRequest()).sessions)

    def step_decoy_attempts(self, least, most):
        return int(least) <= self.decoy_count <= int(most)


class ScenarioTest(unittest.TestCase):
    def run_scenario(self, size, lines):
        quorum = self.enterContext(Quorum(BIN, size))
        steps = self.enterContext(Steps(quorum))
        steps.step_sessions()  # waits for a leader
        for line in lines:
            step, arrow, expected = re.fullmatch(r"(.*?)(?: ([=~]>) (.*))?", line).groups()

            def result():
                job = in_background(steps.run, *step.split())
                self.assertTrue(concurrent.futures.wait([job], CALL_TIMEOUT_S).done, f"timed out: {line}")
                return job.result()

            if arrow == "~>":
                wait_for(lambda: result() == expected, line, CALL_TIMEOUT_S)
            else:
                self.assertEqual(result(), expected or "ok", line)


def add_scenarios():
    table = Path(__file__).with_name("scenarios.txt").read_text(encoding="utf-8")
    scenarios = re.split("^scenario ", table, flags=re.MULTILINE)[1:]
    assert scenarios
    for scenario in scenarios:
        head, *lines = [line for line in scenario.splitlines() if line and not line.startswith("#")]
        name, size = head.split()
        setattr(ScenarioTest, "test_" + name.replace("-", "_"),
                lambda self, size=int(size), lines=lines: self.run_scenario(size, lines))


if __name__ == "__main__":
    add_scenarios()
    unittest.main()
