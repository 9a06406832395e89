#!/usr/bin/env python3
"""Runs scenarios.txt with the C++ or the Go client.

PROGRAM, in BIN_DIR, executes the steps of a client, and the Python runner controls the cluster.
Usage: compiled_scenarios_test.py BIN_DIR PROGRAM [ScenarioTest.test_NAME...]
"""
import itertools
import sys
import threading
import unittest

import python_scenarios_test as runner
from from_clone import BIN
from harness import CALL_TIMEOUT_S

PROGRAM = BIN / sys.argv.pop(1)
RUNNER_VERBS = {"start", "join", "warned", "freeze", "thaw", "kill-leader", "restart", "expire", "fill", "sessions",
                "waiters", "decoy-attempts"}


class CompiledSteps(runner.Steps):
    def __init__(self, quorum):
        super().__init__(quorum)
        self.program = quorum.spawn(PROGRAM)
        self.ids, self.sending = itertools.count(), threading.Lock()

    def run(self, verb, *words):
        if verb in RUNNER_VERBS:
            return super().run(verb, *words)
        if verb == "connect":
            words += (self.start_decoy() if words[2:] == ("decoy",) else self.quorum.endpoints,)
        with self.sending:
            number = next(self.ids)
            print(number, verb, *words, file=self.program.popen.stdin, flush=True)
        return self.program.expect(f"^{number} (.*)$", timeout=CALL_TIMEOUT_S)

    def step_warned(self, *words):
        return any(" ".join(words) in warning for warning in self.program.find("^kvorum: (.*)$"))


if __name__ == "__main__":
    runner.Steps = CompiledSteps
    runner.add_scenarios()
    unittest.main(runner)
