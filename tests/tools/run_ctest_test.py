#!/usr/bin/env python3
"""Runs a copy of run_ctest.py, with its own lists, on tiny CMake projects.

Usage: run_ctest_test.py SKIPPING_GTEST_PROGRAM [TEST ...]
"""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

FAILS_ONCE = "test -e ran || { touch ran; exit 1; }"
PYTHON_SKIP = """import unittest
class Case(unittest.TestCase):
    def test_runs(self): pass
    def test_skips(self): self.skipTest("no tool")
unittest.main()"""
NODE_SKIP = 'require("node:test")("case", {skip: true}, () => {})'


class RunCtestTest(unittest.TestCase):
    gtest = ""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(Path(__file__).with_name("run_ctest.py"), self.folder)
        self.lists()

    def lists(self, flaky="", skips=""):
        (self.folder / "flaky_tests.txt").write_text(flaky)
        (self.folder / "expected_skips.txt").write_text(skips)

    def project(self, cmake="", **scripts):
        lines = ["cmake_minimum_required(VERSION 4.4)", "project(tiny NONE)", "enable_testing()"]
        for name, script in scripts.items():
            (self.folder / name).write_text(script)
            lines += [f"add_test(NAME {name} COMMAND sh {self.folder / name})",
                      f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)"]
        (self.folder / "CMakeLists.txt").write_text("\n".join([*lines, cmake, ""]))
        subprocess.run(["cmake", "-GNinja", "-S.", "-Bbuild"], cwd=self.folder, check=True, capture_output=True)

    def ctest(self, code, *arguments, ci="true"):
        environment = {name: value for name, value in os.environ.items() if not name.startswith("GTEST_")}
        done = subprocess.run([sys.executable, "run_ctest.py", "--test-dir", "build", *arguments], cwd=self.folder,
                              env={**environment, "CI": ci}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def test_passes_on_arguments_and_exit_codes(self):
        self.project(good=r"printf '\033\377 3 partitions were skipped: no leader\n'", bad="false")
        self.assertNotIn("SKIPPED", self.ctest(0, "-R", "good"))
        self.assertNotIn("RETRIED", self.ctest(8))
        self.assertIn("Total Tests: 2", self.ctest(0, "--show-only"))
        self.ctest(8, "-R", "absent", "--no-tests=error")
        self.ctest(0, "-R", "good", "--output-junit", "mine.xml")
        self.assertIn('name="good"', (self.folder / "build/mine.xml").read_text())

    def test_ends_with_the_last_lines_of_a_failed_test(self):
        self.project(bad="seq 1000; echo the cause >&2; false", good="echo fine")
        self.assertRegex(self.ctest(8), r"The output of bad ends with:\n(  \d+\n){11}  the cause\n$")

    def test_every_kind_of_skip_fails_only_in_ci(self):
        kinds = {
            "code": ("echo first; echo no tool; exit 77", "no tool"),
            "silent": ("exit 77", "no reason given"),
            "late": ("seq 200000; echo skipped: no tool; seq 200000", "no tool"),
            "python": (f"{sys.executable} -c '{PYTHON_SKIP}'", "OK (skipped=1)"),
            "python_empty": (f"{sys.executable} -m unittest -k absent || true", "Ran 0 tests"),
            "gtest": (f"{self.gtest} --gtest_filter=*.Runs:*.WithReason", "no tool in Skipping.WithReason"),
            "gtest_silent": (f"{self.gtest} --gtest_filter=*.With*", "Skipping.WithoutReason"),
            "gtest_disabled": (f"{self.gtest} --gtest_filter=*Runs", "YOU HAVE 1 DISABLED TEST"),
            "gtest_empty": (f"{self.gtest} --gtest_filter=absent", "0 tests from 0 test suites ran"),
            "maven": ("echo '[WARNING] Tests run: 2, Failures: 0, Errors: 0, Skipped: 1'",
                      "Tests run: 2, Failures: 0, Errors: 0, Skipped: 1"),
            "go": ("echo '    --- SKIP: TestOne/case (0.00s)'; echo PASS", "TestOne/case"),
            "go_empty": ("echo 'testing: warning: no tests to run'; echo PASS", "no tests to run"),
            "disabled": ("true", "Disabled"),
        }
        self.project("set_tests_properties(disabled PROPERTIES DISABLED TRUE)",
                     **{name: script for name, (script, _) in kinds.items()})
        for output in (self.ctest(8), self.ctest(0, ci=""), self.ctest(0, ci="false")):
            self.assertIn("100% tests passed", output)
            for name, (_, description) in kinds.items():
                self.assertIn(f"SKIPPED {name}: {description}\n", output)

    @unittest.skipUnless(shutil.which("node"), "no Node.js")
    def test_a_skip_in_node_fails(self):
        self.project(**{name: f"node --test-reporter={name} -e '{NODE_SKIP}'" for name in ("tap", "spec")})
        self.assertRegex(self.ctest(8), "SKIPPED tap: skipped 1\nSKIPPED spec: skipped 1\n")

    def test_an_expected_skip_covers_one_test_and_one_reason(self):
        self.lists(skips="# comment\none | no loop | cause\ntwo | no loop | cause\nabsent | anything | cause\n")
        self.project(one="echo skipped: no loop device; exit 77", two="echo skipped: no loop; echo skipped: no tool",
                     three="echo skipped: no loop device")
        self.assertIn("SKIPPED (expected) one: no loop device", self.ctest(0, "-R", "one"))
        self.assertIn("SKIPPED two: no tool", self.ctest(8, "-R", "two"))
        self.ctest(8, "-R", "three")

    def test_only_a_listed_test_is_retried(self):
        self.project(flaky=FAILS_ONCE, good="echo >> runs")
        self.ctest(8, "-R", "flaky")
        (self.folder / "build/ran").unlink()
        self.lists(flaky="flaky | a race")
        self.assertIn("RETRIED flaky, which then passed: a race", self.ctest(0))
        self.assertEqual((self.folder / "build/runs").read_text(), "\n")

    def test_a_listed_test_is_retried_only_once(self):
        self.lists(flaky="flaky | a race")
        self.project(flaky="echo >> runs; false")
        self.assertIn("RETRIED flaky, which then failed again", self.ctest(8))
        self.assertEqual((self.folder / "build/runs").read_text(), "\n\n")

    def test_a_retry_hides_nothing_else(self):
        self.lists(flaky="flaky | a race")
        self.project("add_test(NAME missing COMMAND /nonexistent)", flaky=FAILS_ONCE, bad="false", skips="exit 77")
        for arguments in (["-R", "flaky|bad"], ["-R", "flaky|missing"], ["-R", "flaky|skips"],
                          ["-R", "flaky|bad", "--stop-on-failure"]):
            self.ctest(8, *arguments)
            (self.folder / "build/ran").unlink()

    def test_an_entry_needs_a_cause(self):
        self.lists(flaky="\nflaky\n")
        self.assertIn("flaky_tests.txt:2: expected 2 columns", self.ctest(1))


if __name__ == "__main__":
    RunCtestTest.gtest = os.path.abspath(sys.argv.pop(1))
    unittest.main()
