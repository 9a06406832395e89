#!/usr/bin/env python3
"""Runs the tests and examples of client/go against a cluster with TLS. Usage: library_test.py BIN_DIR"""
import os
import sys
from pathlib import Path

from harness import Quorum, run

BIN = Path(sys.argv[1])

with Quorum(BIN, secure=True) as quorum:
    quorum.wait_until_ready()
    output = run(BIN / "go_library_test", "-test.v", env={
        **os.environ, "PATH": f"{BIN}:{os.environ['PATH']}",
        "KVORUM_TEST_ENDPOINTS": quorum.endpoints, "KVORUM_TEST_CERTIFICATES": quorum.certificates})
    print(output)
    assert "PASS: Example" in output and "PASS: TestCluster" in output
