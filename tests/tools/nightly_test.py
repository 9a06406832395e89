#!/usr/bin/env python3
"""Checks the table of nightly steps, and the scripts that record CI's passes and cache earlier releases."""
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from nightly import PARTS, ROOT, in_order
from nightly_steps import CI, NEW_SEED, RELEASE, SCHEDULED
from step_runner import Passes

STEPS = in_order([check for checks in PARTS.values() for check in checks])
# An earlier release whose build counts its runs, and fails while the variable BROKEN is set.
OLD_RELEASE = {
    "CMakePresets.json": json.dumps({"version": 6, "configurePresets": [{"name": "quick", "generator": "Ninja"}]}),
    "CMakeLists.txt": "cmake_minimum_required(VERSION 4.4)\nproject(old NONE)\n"
                      + "".join(f"add_custom_target({name})\n" for name in ("kvorumctl", "demo_broker", "node_driver"))
                      + "add_custom_target(kvorumd ${CMAKE_SOURCE_DIR}/compile)\n",
    "compile": '#!/bin/sh\necho >>builds\ntest -z "$BROKEN"\n',
    "deploy/install-deps.sh": "#!/bin/sh\n",
    "client/java/build.sh": "#!/bin/sh\n",
}


class TableTest(unittest.TestCase):
    def test_each_step_has_its_own_name_and_a_valid_script(self) -> None:
        self.assertEqual(len({step.name for step in STEPS}), len(STEPS))
        for step in STEPS:
            subprocess.run(["bash", "-n", "-c", step.script], check=True)
            for path in re.findall(r"(?<![\w/])(?:tests|deploy)/[\w/.-]+\.(?:sh|py|txt|xml)\b", step.script):
                self.assertTrue((ROOT / path).exists(), f"{step.name} uses {path}")

    def test_a_release_records_every_pass_and_uses_no_new_seed(self) -> None:
        for check in RELEASE:
            self.assertTrue(check.sources, check.name)
            self.assertNotIn(NEW_SEED, check.script)
            self.assertTrue(check in CI.values() or any(build.outputs for build in check.needs), check.name)

    def test_every_other_part_is_on_a_schedule(self) -> None:
        workflows = "".join(path.read_text(encoding="utf-8") for path in ROOT.glob(".github/workflows/*.yml"))
        named = re.findall(r"[\w-]+", " ".join(re.findall(r"(?:part: \[|run: .*nightly.sh |command: .*nightly.sh )"
                                                          r"([\w, \n-]+[]\n])", workflows)))
        # The job `readme` runs the script of these two directly.
        self.assertEqual(set(SCHEDULED) - set(named), {"debian-12", "debian-13"})


class ScriptsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.folder / "checkout"
        shutil.copytree(ROOT / "tests/tools", self.root / "tests/tools")
        for name, text in (OLD_RELEASE | {".gitignore": "/build/\n__pycache__/\n"}).items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text, encoding="utf-8")
            (self.root / name).chmod(0o755)

    def run_shell(self, command: str, code: int = 0) -> str:
        done = subprocess.run(["bash", "-ec", command], cwd=self.root, capture_output=True, text=True, check=False,
                              env=os.environ | {"XDG_CACHE_HOME": str(self.folder / "cache")})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout.strip()

    def commit(self) -> str:
        return self.run_shell("git init -q; git add -A; git -c user.name=test -c user.email=test@localhost "
                              "-c commit.gpgSign=false commit -qm old; git rev-parse --short HEAD")

    def test_a_pass_of_ci_counts_for_the_files_that_it_has_tested(self) -> None:
        def run_part(part: str, action: str = ":") -> None:
            self.run_shell(f'key=$(tests/tools/ci_pass.py {part}); {action}; tests/tools/ci_pass.py {part} "$key" 7')

        def recorded() -> dict[str, int]:
            passes = Passes(self.root)
            return {part: seconds for part, check in CI.items() if (seconds := passes.find(check, passes.key(check)))}

        run_part("tests")  # an exported tree
        self.commit()
        run_part("unit")
        run_part("lint", "echo >>compile")
        self.assertEqual(recorded(), {})
        run_part("all-tests")
        self.assertEqual(recorded(), {"tests": 7})
        self.run_shell("touch new-file")
        self.assertEqual(recorded(), {})

    def test_an_earlier_release_is_built_once_for_all_checkouts(self) -> None:
        commit = self.commit()
        build = f"tests/tools/build_release.sh {commit}"
        self.run_shell(f"BROKEN=1 {build}", code=1)
        self.run_shell(f"{build}; rm -r build; {build}")
        self.assertEqual(self.run_shell(f"wc -l <build/releases/{commit}/build/release/builds"), "2")
        self.run_shell("tests/tools/build_release.sh 0000000", code=1)


if __name__ == "__main__":
    unittest.main()
