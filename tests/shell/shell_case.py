"""A base test case with a cluster and a shell environment that is configured for it."""
import json
import os
import subprocess
import unittest
from pathlib import Path
from typing import Any

from harness import Quorum

BIN = Path(os.environ["BIN_DIR"]).resolve()


class ShellCase(unittest.TestCase):
    size = 1
    secure = False
    quorum: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.quorum = cls.enterClassContext(Quorum(BIN, cls.size, cls.secure))
        for name in [name for name in os.environ if name.startswith(("XDG_", "ETCD"))]:
            del os.environ[name]
        os.environ.update(HOME=str(cls.quorum.folder), PATH=f"{BIN}:{os.environ['PATH']}", LC_ALL="C.UTF-8",
                          KVORUM_ENDPOINTS=cls.quorum.endpoints, KVORUM_TIMEOUT="40s")
        os.chdir(cls.quorum.folder)
        cls.addClassCleanup(os.chdir, BIN)

    def sh(self, line: str, code: int = 0, stdin: str = "") -> str:
        """Runs a line of bash and returns its stdout, followed by its stderr if `code` is not zero."""
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", line], input=stdin, capture_output=True, text=True,
                              timeout=120, check=False)
        self.assertEqual(done.returncode, code, f"{line}\n{done.stdout[-2000:]}{done.stderr}")
        return done.stdout + (done.stderr if code else "")

    def ctl(self, words: str, code: int = 0, stdin: str = "") -> str:
        return self.sh(f"kvorumctl {words}", code, stdin)

    def ask(self, words: str) -> Any:
        return json.loads(self.ctl(f"-o json {words}"))
