#!/usr/bin/env python3
"""Installs the Python client with pip and without a system protoc, on the newest and the oldest dependencies.

Usage: python_pypi_test.py BIN_DIR WORK_DIR     WORK_DIR keeps pip's cache between runs
Exits with 77 (skipped) if PyPI is unreachable.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

from harness import TOP, Quorum, run

BIN, WORK = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
PIP_OPTIONS = ["--quiet", "--cache-dir", WORK]
DEPENDENCIES = re.findall(r"^dependencies = (.*)", (TOP / "client/python/pyproject.toml").read_text(), re.MULTILINE)[0]
MINIMUM = dict(re.findall(r'"(\w+)>=([\d.]+)"', DEPENDENCIES))
# These depend on how gRPC handles threads, fork and failed connections.
SENSITIVE_TESTS = {
    "python_client_test.py": ["-k", "connect_timeout"],
    "python_lifecycle_test.py": ["-k", "fork", "-k", "workers", "-k", "dropped", "-k", "any_point"],
    "python_scenarios_test.py": ["-k", "entries", "-k", "watches", "-k", "close_releases"],
}
TRACED_WATCH = """
import sys, kvorum
from opentelemetry import trace
from opentelemetry.instrumentation.grpc import GrpcInstrumentorClient
from opentelemetry.sdk.trace import TracerProvider
trace.set_tracer_provider(TracerProvider())
GrpcInstrumentorClient().instrument()
for event in kvorum.Client(sys.argv[1]).watch("key"):
    print(event.text, flush=True)
"""


class PypiTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clone = self.folder / "a clone"
        for part in ("client/python", "protos"):
            shutil.copytree(TOP / part, self.clone / part, ignore=shutil.ignore_patterns("build", "__pycache__"))
        shutil.copy(TOP / "CMakeLists.txt", self.clone)
        run(sys.executable, "-m", "venv", self.folder / "venv")
        self.python = self.folder / "venv/bin/python"
        (self.folder / "path").mkdir()
        for program in ("git", "git-upload-pack", "uname"):
            (self.folder / "path" / program).symlink_to(shutil.which(program))
        self.environment = {**os.environ, "PATH": str(self.folder / "path"), "PYTHONPATH": "",
                            "USE_INSTALLED_KVORUM": "1"}

    def pip(self, *arguments):
        run(self.python, "-m", "pip", *arguments, *PIP_OPTIONS, env=self.environment)

    def assert_works(self):
        shutil.rmtree(self.clone)
        with Quorum(BIN, size=1, secure=True) as quorum:
            run(self.python, TOP / "tests/released/6d3d5cd/consumer.py", quorum.endpoints,
                quorum.certificates / "admin", env=self.environment)
        for script, selection in SENSITIVE_TESTS.items():
            run(self.python, Path(__file__).with_name(script), BIN, *selection, env=self.environment)

    def test_from_a_git_url_on_the_newest_dependencies(self):
        for command in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "--no-verify", "-m", "all"]):
            run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *command, cwd=self.clone)
        self.pip("install", f"git+{self.clone.as_uri()}#subdirectory=client/python")
        self.assert_works()

    def test_from_a_source_archive_with_its_licence_and_under_opentelemetry(self):
        self.pip("install", "build", "opentelemetry-sdk", "opentelemetry-instrumentation-grpc")
        run(self.python, "-m", "build", "--outdir", self.folder, self.clone / "client/python",
            env={**self.environment, "PYTHONWARNINGS": "error::UserWarning:setuptools.config._apply_pyprojecttoml"})
        wheel, = self.folder.glob("kvorum-*.whl")  # built from the archive
        with zipfile.ZipFile(wheel) as files:
            licence, = (name for name in files.namelist() if name.endswith("/LICENSE"))
            self.assertEqual(files.read(licence), (TOP / "LICENSE").read_bytes())
        self.pip("install", wheel)
        with Quorum(BIN, size=1) as quorum:
            watcher = quorum.spawn(self.python, "-c", TRACED_WATCH, quorum.endpoints, env=self.environment)
            quorum.ctl("entry", "put", "key", "before")
            watcher.expect("^before")
            quorum.nodes[1].kill()
            quorum.start(1)
            quorum.wait_until_ready()
            quorum.ctl("entry", "put", "key", "after")
            watcher.expect("^after")

    def test_from_a_wheel_of_the_newest_protoc_on_the_oldest_dependencies(self):
        self.assertCountEqual(MINIMUM, ["grpcio", "protobuf"])
        self.pip("wheel", "--no-deps", "--wheel-dir", self.folder, self.clone / "client/python")
        self.pip("install", "--only-binary=:all:", *self.folder.glob("kvorum-*.whl"),
                 *(f"{name}=={version}" for name, version in MINIMUM.items()))
        self.assert_works()


if __name__ == "__main__":
    probe = [sys.executable, "-m", "pip", "download", "--no-deps", "--retries=1", "--dest", WORK / "probe", "wheel"]
    if subprocess.run([*probe, *PIP_OPTIONS], check=False).returncode:
        print("skipped: pip cannot reach PyPI")
        sys.exit(77)
    unittest.main()
