#!/usr/bin/env python3
"""The Python client's environment variables and test fixture. Usage: python_setup_test.py BIN_DIR"""
import importlib
import os
import socket
import unittest
from unittest import mock

from from_clone import BIN, kvorum
from harness import CALL_TIMEOUT_S, Quorum

dev_cluster = importlib.import_module("kvorum.testing").dev_cluster


class SetupTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{BIN}:{os.environ['PATH']}"))

    def test_the_environment_names_a_cluster_with_tls(self):
        quorum = self.enterContext(Quorum(BIN, size=1, secure=True))
        os.environ.update(KVORUM_ENDPOINTS=quorum.endpoints, KVORUM_TLS_DIRECTORY=str(quorum.certificates / "admin"))
        with kvorum.Client.from_environment(timeout=CALL_TIMEOUT_S) as client:
            client.put("key", "value")
        os.environ.update(KVORUM_ENDPOINTS="http://invalid", KVORUM_TLS_DIRECTORY=str(quorum.folder / "missing"))
        with kvorum.Client.from_environment(endpoints=quorum.endpoints, tls=kvorum.Tls(quorum.certificates / "admin"),
                                            timeout=CALL_TIMEOUT_S) as client:
            self.assertEqual(client.get("key").text, "value")

    def test_empty_variables_leave_the_defaults(self):
        os.environ.update(KVORUM_ENDPOINTS="", KVORUM_TLS_DIRECTORY="")
        with kvorum.Client.from_environment() as client:
            self.assertEqual(client._endpoints.configured, ["localhost:7400"])

    def test_fixtures_are_separate_and_end_with_their_block(self):
        os.environ["KVORUM_TLS_DIRECTORY"] = "missing"  # kvorumd would fail if it read this
        with dev_cluster() as one, dev_cluster("--controllers=3") as three:
            for endpoints in (one, three):
                with kvorum.Client(endpoints, timeout=CALL_TIMEOUT_S) as client:
                    client.put("new", "value", expected_version=0)
        self.assertEqual(three.count(","), 2)
        self.assertRaises(ConnectionRefusedError, socket.create_connection, one.split(":"))

    def test_the_fixture_tells_why_it_cannot_start(self):
        self.assertRaisesRegex(kvorum.Error, "--no-such-flag", self.enterContext, dev_cluster("--no-such-flag"))
        os.environ["PATH"] = str(BIN / "missing")
        self.assertRaisesRegex(kvorum.Error, "install Kvorum", self.enterContext, dev_cluster())


if __name__ == "__main__":
    unittest.main()
