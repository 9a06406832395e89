#!/usr/bin/env python3
"""A Python node stops on a signal, whichever thread receives it. Usage: node_signal_test.py BIN_DIR"""
import importlib
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import TOP, Quorum, wait_for

BIN = Path(sys.argv.pop(1))
sys.path.insert(0, str(TOP / "client/python"))
kvorum = importlib.import_module("kvorum")


class NodeSignalTest(unittest.TestCase):
    def test_run_stops_if_another_thread_receives_sigterm(self):
        """The kernel can deliver a process's signal to any thread, such as one that is starting another."""
        quorum = self.enterContext(Quorum(BIN, size=1))
        quorum.ctl("topic", "create", "shards", "--exclusive", "-p1")
        lost = threading.Event()
        node = kvorum.Node(self.enterContext(kvorum.Client(quorum.endpoints)), address="localhost:1",
                           topics=["shards"], on_lost=lambda _: lost.set())

        def terminate():
            try:
                wait_for(lambda: callable(signal.getsignal(signal.SIGTERM)) and node.grant_of("shards", 0))
                signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
                return lost.wait(30)
            finally:
                node.stop()

        with ThreadPoolExecutor() as pool:
            has_handed_over = pool.submit(terminate)
            node.run()
        self.assertTrue(has_handed_over.result())


if __name__ == "__main__":
    unittest.main()
