#!/usr/bin/env python3
"""Checks the waits that orchestrators rely on: `kvorumd check stop`, and commands that precede their controllers.

Usage: stop_and_wait_test.py BIN_DIR [TEST...]
"""
import signal
import sys
import unittest
from pathlib import Path

from harness import Controllers, Process, Quorum, Sandbox, wait_for

PROGRAMS = Path(sys.argv.pop(1)).resolve()
UNAVAILABLE = 5
NEEDED = "the quorum would fail without this voter"


def check_stop(cluster: Controllers, node: int, *flags: str) -> Process:
    return cluster.box.spawn(PROGRAMS / "kvorumd", "check", "stop", "--http-listener", cluster.listeners["http"][node],
                             *flags)


def start_ctl(cluster: Controllers, *words: str) -> Process:
    return cluster.box.spawn(PROGRAMS / "kvorumctl", "--endpoints", cluster.endpoints, "--timeout=100s", *words)


class StopTest(unittest.TestCase):
    def await_needed(self, quorum: Quorum, node: int) -> None:
        def is_needed() -> bool:
            check = check_stop(quorum, node)
            return check.wait() == 1 and bool(check.find(NEEDED))
        wait_for(is_needed, f"the quorum needs node {node}", interval=0.3)

    def test_a_stop_waits_until_a_paused_voter_returns_or_the_majority_is_lost(self) -> None:
        with Quorum(PROGRAMS, secure=True) as quorum:
            paused = quorum.leader()
            first, second = set(quorum.nodes) - {paused}
            quorum.nodes[paused].freeze()
            for node in (first, second):
                self.await_needed(quorum, node)
            waiting, interrupted = (check_stop(quorum, node, "--wait") for node in (first, second))
            for check in (waiting, interrupted):
                check.expect(f"waiting: {NEEDED}")
            self.assertEqual(interrupted.stop(), 1)
            self.assertTrue(waiting.is_running())
            quorum.nodes[paused].popen.send_signal(signal.SIGCONT)
            self.assertEqual(waiting.wait(), 0, waiting)

            quorum.nodes[paused].kill()
            self.await_needed(quorum, first)
            quorum.nodes[second].kill()
            self.assertEqual(check_stop(quorum, first, "--wait").wait(), 0)
            self.assertEqual(check_stop(quorum, second, "--wait").wait(), 1)

    def test_two_voters_and_other_controllers_never_wait(self) -> None:
        with Quorum(PROGRAMS) as quorum:
            quorum.ctl("quorum", "remove-voter", "3", "--yes")
            quorum.start(4)
            for node in quorum.nodes:
                self.assertEqual(check_stop(quorum, node, "--wait").wait(), 0, node)


class WaitTest(unittest.TestCase):
    def test_init_waits_for_its_controller(self) -> None:
        with Sandbox() as box:
            cluster = Controllers(box, PROGRAMS, [1])
            self.assertEqual(cluster.try_shell("kvorumctl --timeout 1s cluster init").returncode, UNAVAILABLE)
            init = start_ctl(cluster, "cluster", "init")
            init.expect("does not answer yet")
            cluster.start(1)
            self.assertEqual(init.wait(), 0, init)

    def test_a_slow_restore_reports_its_own_failure(self) -> None:
        with Quorum(PROGRAMS, size=1) as quorum, Sandbox() as box:
            quorum.ctl("backup", "save", box.folder / "backup")
            cluster = Controllers(box, PROGRAMS, [1])
            cluster.start(1)
            box.spawn("strace", "-f", "-o", "/dev/null", f"--attach={cluster.nodes[1].popen.pid}", "--trace=/^rename",
                      "--inject=/^rename:error=EIO:delay_enter=4000000:when=1").expect("attached")
            restore = start_ctl(cluster, "cluster", "init", "--from-backup", str(box.folder / "backup"))
            self.assertNotEqual(restore.wait(), 0, restore)
            self.assertTrue(restore.find("Input/output error"), restore)

    def test_status_waits_while_an_observer_may_become_the_missing_voter(self) -> None:
        with Quorum(PROGRAMS) as quorum:
            quorum.ctl("quorum", "remove-voter", "3", "--yes")
            wait_for(lambda: quorum.ctl("quorum", "describe")["observers"], "node 3 is an observer")
            status = start_ctl(quorum, "status", "--until-tolerates=1")
            self.assertEqual(quorum.try_shell("kvorumctl --timeout 3s status --until-tolerates 1").returncode, 4)
            quorum.ctl("quorum", "add-voter", "--node-id", "3", "--at", quorum.addresses[3])
            self.assertEqual(status.wait(), 0, status)

    def test_add_voter_waits_for_a_leader_the_controller_and_its_address(self) -> None:
        with Quorum(PROGRAMS, size=2) as quorum:
            quorum.start(3)
            quorum.nodes[3].stop()
            # A leader that stops gracefully can still elect node 1, which then leads without being ready.
            quorum.nodes[2].kill()
            wait_for(lambda: quorum.metrics(1)["kvorum_raft_leader_id"] == -1, "there is no leader")
            address = quorum.free_address()
            words = f"quorum add-voter 3 --at {quorum.addresses[3]} --controller-endpoint {address}"
            adding = start_ctl(quorum, *words.split())
            adding.expect("waiting: no leader")
            quorum.start(2)
            adding.expect("does not answer yet")
            self.assertEqual(quorum.try_shell(f"kvorumctl --timeout 6s {words}").returncode, UNAVAILABLE)
            quorum.start(3)
            adding.expect("waiting: .*VOTER_UNREACHABLE")
            self.assertEqual(quorum.try_shell(f"kvorumctl --timeout 6s {words}").returncode, UNAVAILABLE)
            quorum.nodes[3].stop()
            quorum.listeners["controller"][3] = address
            quorum.start(3)
            self.assertEqual(adding.wait(), 0, adding)
            self.assertEqual(len(quorum.ctl("quorum", "describe")["voters"]), 3)


if __name__ == "__main__":
    unittest.main()
