#!/usr/bin/env python3
"""Signals, child commands, bulk deletion, hints and the JSON log."""
import json
import os
import pty
import signal
import subprocess
import unittest
from pathlib import Path

from harness import Controllers, Sandbox, wait_for
from shell_case import BIN, ShellCase


def default_interrupt():
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class ScriptingTest(ShellCase):
    def test_ctrl_c_ends_the_calling_script(self):
        holder = self.quorum.spawn("kvorumctl", "lock", "held")
        holder.expect("is held")
        for command, is_ready in (("lock free -- sh -c 'touch a; exec sleep 99'", Path("a").exists),
                                  ("session keep -- sh -c 'touch b; exec sleep 99'", Path("b").exists),
                                  ("lock held -- true", lambda: " yes " in self.ctl("session list"))):
            script = subprocess.Popen(["bash", "-c", f"kvorumctl {command}; touch continued"],
                                      start_new_session=True, preexec_fn=default_interrupt)
            self.addCleanup(script.kill)
            wait_for(is_ready)
            os.killpg(script.pid, signal.SIGINT)
            self.assertEqual(script.wait(40), -signal.SIGINT, command)
        self.ctl("lock free --try -- true")
        self.sh("kvorumctl lock free -- sh -c 'exit 130' || test $? = 130")

    def test_ctrl_c_ends_the_script_while_the_command_owns_the_terminal(self):
        pid, terminal = pty.fork()
        if pid == 0:
            default_interrupt()
            os.execvp("bash", ["bash", "-c", "kvorumctl lock tty -- sh -c 'read x; touch c; exec sleep 99'; true"])
        os.write(terminal, b"line\n")
        wait_for(Path("c").exists)
        os.write(terminal, b"\x03")
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGINT)
        os.close(terminal)

    def test_a_command_under_a_lock_uses_the_same_cluster(self):
        self.ctl(f"context set here --endpoints {self.quorum.endpoints}")
        elsewhere = f"KVORUM_ENDPOINTS={self.quorum.free_address()} KVORUM_TIMEOUT=5s"
        for flag in ("--context here", f"--endpoints {self.quorum.endpoints}"):
            self.sh(f"{elsewhere} kvorumctl {flag} lock inner -- kvorumctl entry get inner")

    def test_a_deletion_by_prefix_lists_its_keys_and_needs_yes(self):
        for key in ("p/1", "p/2", "q"):
            self.ctl(f"entry put --namespace d {key} v")
        delete = "entry delete --namespace d"
        self.assertIn("would delete p/1\nwould delete p/2\n", self.ctl(f"{delete} --prefix p/", 2))
        for wrong in ("--prefix '' --yes", "--prefix= --yes", "q --prefix p/ --yes", ""):
            self.ctl(f"{delete} {wrong}", 2)
        self.ctl(f"lock --namespace d p/lock -- kvorumctl {delete} --prefix p/ --yes", 4)
        self.assertEqual(self.ask(f"{delete} --prefix p/ --yes"), {"keys": ["p/1", "p/2"], "deleted": 2})
        self.assertEqual([entry["key"] for entry in self.ask("entry list --namespace d")["entries"]], ["q"])
        self.ctl(f"{delete} --prefix p/ --yes", 3)
        self.ctl(f"{delete} --prefix p/ --yes --if-exists")

    def test_messages_name_the_real_cause(self):
        self.assertNotIn("hint:", self.ctl("feature upgrade metadata.version=99", 4))
        level = self.ask("feature list")["features"][0]["finalized_level"]
        self.assertIn("already at that level", self.ctl(f"feature upgrade metadata.version={level}"))
        peer_address = self.quorum.listeners["controller"][1]
        self.assertIn("not a client listener", self.ctl(f"status --endpoints {peer_address}", 5))

    def start_empty(self, name, address, *flags):
        return self.quorum.spawn(BIN / "kvorumd", "run", "--node-id", "1", "--data-dir", name, "--client-listener",
                                 address, "--controller-listener", self.quorum.free_address(),
                                 "--http-listener", "off", *flags)

    def test_a_restore_waits_for_its_controllers(self):
        self.ctl("backup save saved")
        address = self.quorum.free_address()
        restore = self.quorum.spawn("kvorumctl", "cluster", "init", "--from-backup", "saved", "--endpoints", address)
        self.ctl(f"cluster init --from-backup saved --endpoints {address} --timeout 1s", 5)
        restore.expect("does not answer yet")
        self.start_empty("restored", address)
        self.assertEqual(restore.wait(), 0, restore)

    def test_init_and_restore_wait_for_a_controller_that_starts_late(self):
        self.ctl("backup save for-three")
        for flags in ((), ("--from-backup", "for-three")):
            with self.subTest(flags), Sandbox() as box:
                new = Controllers(box, BIN)
                for node in new.addresses:
                    new.start(node)
                init = box.spawn("kvorumctl", "cluster", "init", "--endpoints", new.endpoints, "--timeout=16s", *flags)
                # A controller opens its storage after it has answered the command, and before it joins.
                new.nodes[1].expect("recovered log_start")
                new.nodes[1].kill()
                self.assertEqual(init.wait(), 0, init)
                fetch_age = int(new.ctl("quorum", "describe")["voters"][0]["last_fetch_age_ms"])
                self.assertEqual(bool(init.find("controller 1 has not contacted")), fetch_age < 0, init)

    def test_the_log_can_be_json(self):
        address = self.quorum.free_address()
        node = self.start_empty("json", address, "--log-format", "json")
        self.ctl(f"cluster init --if-needed --endpoints {address}")
        node.popen.terminate()
        self.assertEqual(node.wait(), 0)
        lines = [json.loads(line) for line in node.lines if not line.startswith("kvorumd ")]  # these are on stdout
        self.assertEqual({tuple(line) for line in lines}, {("time", "level", "component", "message")})
        self.assertIn(["INFO", "node", "stopped"], [list(line.values())[1:] for line in lines])
        self.assertEqual(json.loads(self.sh("kvorumd run --log-format json", 1).splitlines()[-1])["level"], "ERROR")
        self.assertIn("text, json", self.sh("kvorumd config --log-format xml", 1))


class RejectedCertificateTest(ShellCase):
    secure = True

    def test_the_cause_is_printed_once(self):
        self.ctl("tls dev-certificates stranger")
        said = self.ctl("--tls-directory certificates/admin --tls-ca stranger/admin/ca.crt --timeout 2s topic list", 5)
        self.assertEqual([line.split(":")[0] for line in said.splitlines()], ["error", "hint"])
        self.assertIn("certificate", said)


if __name__ == "__main__":
    unittest.main()
