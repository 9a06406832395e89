#!/usr/bin/env python3
"""Checks what tests/run.sh and tests/quick.sh install, build and run, in a small project with the same layout."""
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPIED = ("tests/run.sh", "tests/quick.sh", "deploy/build.sh", "tests/tools/phases.sh", "tests/tools/needed_targets.py",
          "tests/tools/run_ctest.py", "tests/tools/flaky_tests.txt", "tests/tools/expected_skips.txt",
          "tests/tools/tiers.py")
# Each program is a copy of this script. It has the one case Suite.Case.
PROGRAM = """#!/bin/sh
case "$*" in
    *--gtest_filter=Suite.Case:*--gtest_list_tests) echo "  Case" ;;
    *--gtest_list_tests) ;;
    *) echo "ran ${0##*/} $*" ;;
esac
"""
FILES = {
    "CMakePresets.json": json.dumps({
        "version": 6,
        "configurePresets": [{"name": "quick", "generator": "Ninja", "binaryDir": "build/quick"}],
        "buildPresets": [{"name": "quick", "configurePreset": "quick"}],
        "testPresets": [{"name": "quick", "configurePreset": "quick"}]}),
    "CMakeLists.txt": """
        cmake_minimum_required(VERSION 4.4)
        project(small NONE)
        enable_testing()
        set(bin ${CMAKE_BINARY_DIR}/bin)
        function(program name)
          add_custom_target(${name} ALL ${CMAKE_COMMAND} -E copy ${CMAKE_SOURCE_DIR}/program ${bin}/${name})
        endfunction()
        function(kvorum_test name)
          program(${name})
          add_test(NAME ${name} COMMAND ${bin}/${name})
        endfunction()
        add_custom_target(kvorum_protos)
        foreach(folder server client tests/unit/raft tests/unit/text tests/page tests/locks)
          add_subdirectory(${folder})
        endforeach()
        add_custom_target(first_tier DEPENDS raft_test)""",
    "tests/tiers.txt": "first raft_*  # a comment\nci text_test\nall page_test\n",
    "server/CMakeLists.txt": "program(kvorumd)",
    "client/CMakeLists.txt": "program(kvorumctl)",
    "tests/unit/raft/CMakeLists.txt": "kvorum_test(raft_test)",
    "tests/unit/raft/vote_test.cc": "TEST_F(Suite, Case) {}",
    "tests/unit/text/CMakeLists.txt": "kvorum_test(text_test)",
    "tests/page/CMakeLists.txt": "add_test(NAME page_test COMMAND ls ${bin})",
    "tests/locks/CMakeLists.txt": "program(locks PER_CASE)",
    "tests/locks/locks_test.cc": "TEST(LockTest,\n     IsFair) {}",
    "program": PROGRAM,
    "deploy/install-deps.sh": '#!/bin/sh\necho "install $*"\n',
    "deploy/kafka/fetch.sh": "#!/bin/sh\n",
    "deploy/kafka/newest-version": "",
}


class RunScriptsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in (FILES | {name: (ROOT / name).read_text(encoding="utf-8") for name in COPIED}).items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text, encoding="utf-8")
            (self.root / name).chmod(0o755)

    def run_script(self, command: str, code: int = 0) -> tuple[str, set[str]]:
        """Returns the output, and the programs that the command has built."""
        shutil.rmtree(self.root / "build/quick/bin", ignore_errors=True)
        done = subprocess.run(command.split(), cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout, {path.name for path in self.root.glob("build/quick/bin/*")}

    def test_a_name_builds_only_what_its_tests_need(self) -> None:
        for name, programs in (("raft", {"raft_test"}), ("page_test", {"kvorumd", "kvorumctl"}),
                               ("LockTest.IsFair|text", {"locks", "text_test"})):
            output, built = self.run_script(f"tests/run.sh -R {name}")
            self.assertEqual(built, programs)
            self.assertRegex(output, r"100% tests passed.* out of 1\n")
            self.assertNotIn("install --test", output)

    def test_a_tier_includes_the_earlier_ones(self) -> None:
        for flags, tests in (("", "raft"), ("--ci", "raft text"), ("--all --quick", "page raft text"),
                             ("--extended --quick", "page text")):
            output, built = self.run_script(f"tests/run.sh {flags}")
            self.assertEqual(sorted(re.findall(r"(\w+)_test \.+ +Passed", output)), tests.split())
            self.assertEqual(built == {"raft_test"} and "install --core" in output, not flags)

    def test_an_unknown_name_fails_and_builds_nothing(self) -> None:
        output, built = self.run_script("tests/run.sh -R absent", code=2)
        self.assertIn("no test matches", output)
        self.assertEqual(built, set())

    def test_a_folder_builds_the_programs_that_its_scripts_run(self) -> None:
        self.assertEqual(self.run_script("tests/quick.sh page")[1], {"kvorumd", "kvorumctl"})
        self.assertEqual(self.run_script("tests/quick.sh unit/text")[1], {"text_test"})

    def test_a_case_builds_and_runs_only_its_program(self) -> None:
        output, built = self.run_script("tests/quick.sh Suite.Case --gtest_repeat=2")
        self.assertRegex(output, "ran raft_test --gtest_filter=Suite.Case:.* --gtest_repeat=2")
        self.assertEqual(built, {"raft_test"})
        for name in ("Suite.Absent", "Absent.Case"):
            self.assertIn(f"no case matches {name}", self.run_script(f"tests/quick.sh {name}", code=2)[0])


if __name__ == "__main__":
    unittest.main()
