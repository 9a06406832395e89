#!/usr/bin/env python3
"""Runs the step runner as a process, on a small Git repository whose programs Ninja builds."""
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

FILES = {
    ".gitignore": "/build/\n",
    "build.ninja": "builddir = build\nrule compile\n  command = sh -n $in && cp $in $out\n"
                   "build build/one: compile one.src\nbuild build/two: compile two.src\n",
    "one.src": "true\n",
    "two.src": "true\n",
    "scripts/first": "",
    "scripts/second": "",
    "scripts/third": "",
    "notes": "",
}
# The checks `first` and `second` run the program `one`, and `third` runs `two`. Each then runs its own script.
DRIVER = """
import sys
from pathlib import Path
from step_runner import Build, Check, Runner

def check(name, program):
    build = Build(program, f"ninja build/{program}", outputs=(f"build/{program}",))
    script = f"echo {name} >>build/ran; sh build/{program}; sh scripts/{name}"
    return Check(name, script, (build,), (f"scripts/{name}",))

checks = [check("first", "one"), check("second", "one"), check("third", "two")]
runner = Runner(Path.cwd(), [["first", "TestListed", "a cause"]], allow_skips="--allow-skips" in sys.argv)
with runner.exclusive():
    results = [*map(runner.run, checks), runner.verify(checks)]
print(*runner.summary(), sep="\\n")
sys.exit(not all(results))
"""
ALL = ["first", "second", "third"]


class StepRunnerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "scripts").mkdir()
        (self.root / "build").mkdir()
        self.git("init")
        self.commit(FILES)
        self.output = ""

    def git(self, *arguments: str) -> str:
        settings = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgSign=false"]
        return subprocess.run(["git", *settings, *arguments], cwd=self.root, check=True, capture_output=True,
                              text=True).stdout.strip()

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).write_text(text, encoding="utf-8")

    def commit(self, files: dict[str, str]) -> None:
        self.write(files)
        self.git("add", "--all")
        self.git("commit", "--message=change")

    def start(self, *flags: str) -> subprocess.Popen[str]:
        return subprocess.Popen([sys.executable, "-c", DRIVER, *flags], cwd=self.root, text=True, process_group=0,
                                env=os.environ | {"PYTHONPATH": str(Path(__file__).resolve().parent)},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def release(self, code: int = 0, *flags: str) -> list[str]:
        """Returns the checks that have run."""
        self.write({"build/ran": ""})
        with self.start(*flags) as process:
            self.output = process.communicate()[0]
        self.assertEqual(process.returncode, code, self.output)
        return (self.root / "build/ran").read_text(encoding="utf-8").split()

    def test_a_second_run_repeats_nothing_and_shows_the_earlier_durations(self) -> None:
        self.commit({"scripts/second": "sleep 1"})
        self.assertEqual(self.release(), ALL)
        self.assertEqual(self.release(), [])
        self.assertRegex(self.output, r"\nsecond  (?!0:00:00)[\d:]+  passed earlier\n")
        self.assertRegex(self.output, r"\nTotal: [\d:]+, and [\d:]+ in earlier runs\n")
        self.assertIn(f"all passes belong to {self.git('rev-parse', 'HEAD')}", self.output)

    def test_a_killed_run_continues_at_the_unfinished_step(self) -> None:
        self.commit({"scripts/second": "test -e build/resumed || { echo half way; sleep 1000; }"})
        with self.start() as process:
            try:
                self.assertIn("half way\n", process.stdout)
                self.assertEqual(self.release(1), [])
                self.assertIn("another run is using", self.output)
            finally:
                os.killpg(process.pid, signal.SIGKILL)
        self.write({"build/resumed": ""})
        self.assertEqual(self.release(), ["second", "third"])

    def test_a_change_repeats_only_the_steps_that_use_it(self) -> None:
        self.release()
        for name, repeated in (("one.src", ["first", "second"]), ("two.src", ["third"]), ("scripts/first", ["first"]),
                               ("notes", [])):
            self.commit({name: ": changed\n"})
            self.assertEqual(self.release(), repeated)

    def test_a_failed_step_is_repeated_and_does_not_stop_the_others(self) -> None:
        self.commit({"scripts/first": "test -e build/repaired"})
        self.assertEqual(self.release(1), ALL)
        self.assertIn("FAILED: exit code 1, see build/nightly/logs/first.log", self.output)
        self.assertEqual(self.release(1), ["first"])
        self.write({"build/repaired": ""})
        self.assertEqual(self.release(), ["first"])

    def test_a_stale_program_never_passes(self) -> None:
        self.release()
        self.commit({"one.src": "false\n"})
        self.assertEqual(self.release(1), ["first", "second"])
        self.commit({"one.src": "true\n"})
        self.assertEqual(self.release(), [])
        # This does not compile, so the program that has passed stays in place.
        self.commit({"one.src": "(\n"})
        self.assertEqual(self.release(1), [])
        self.assertEqual((self.root / "build/one").read_text(encoding="utf-8"), "true\n")
        self.assertRegex(self.output, "first .* NOT RUN: it needs one")

    def test_a_program_that_is_replaced_during_a_step_gets_no_pass(self) -> None:
        self.commit({"scripts/third": "echo : >>build/two"})
        self.release(1)
        self.assertRegex(self.output, "third .* FAILED: its sources or programs changed while it ran")

    def test_the_last_step_notices_a_commit_after_a_pass(self) -> None:
        commit = "git -c user.name=test -c user.email=test@localhost -c commit.gpgSign=false commit -am late"
        self.commit({"scripts/third": f"sleep 0.1; echo : >>one.src; {commit}"})
        self.assertEqual(self.release(1), ALL)
        self.assertRegex(self.output, "verify .* FAILED: no pass for the current files: first, second")
        self.assertEqual(self.release(), ["first", "second"])

    def test_uncommitted_files_fail_only_the_last_step(self) -> None:
        self.write({"scripts/first": ": edited"})
        self.assertEqual(self.release(1), ALL)
        self.assertIn("uncommitted changes", self.output)
        self.commit({})
        self.assertEqual(self.release(), [])

    def test_a_source_that_does_not_exist_is_an_error(self) -> None:
        self.git("mv", "scripts/third", "scripts/renamed")
        self.assertEqual(self.release(1), ["first", "second"])
        self.assertRegex(self.output, "third .* FAILED: .*scripts/third")

    def test_a_skip_fails_unless_it_is_listed(self) -> None:
        for script in ("echo '--- SKIP: TestOther (0.00s)'", "echo 'testing: warning: no tests to run'", "exit 77"):
            self.commit({"scripts/first": script})
            self.release(1)
            self.assertRegex(self.output, "first .* FAILED: it skipped a test")
        self.commit({"scripts/first": "echo '--- SKIP: TestListed (0.00s)'"})
        self.assertEqual(self.release(), ["first"])

    def test_an_allowed_skip_records_no_pass(self) -> None:
        self.commit({"scripts/first": "exit 77"})
        self.release(1, "--allow-skips")
        self.assertRegex(self.output, "(?s)first +[0-9:]+  passed\n.*no pass for the current files: first, second")

    def test_a_leaked_process_does_not_hold_up_the_run(self) -> None:
        self.commit({"scripts/first": "sleep 1000 & echo $! >build/leaked"})
        try:
            self.assertEqual(self.release(), ALL)
        finally:
            os.kill(int((self.root / "build/leaked").read_text(encoding="utf-8")), signal.SIGKILL)


if __name__ == "__main__":
    unittest.main()
