#!/usr/bin/env python3
"""Only a controller that is in sync denies a stream, and a denial ends it. Usage: denied_stream_test.py BIN_DIR"""
import sys
import unittest
from pathlib import Path

from harness import TOP, Quorum, run, wait_for

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402

BIN = Path(sys.argv.pop(1))
RULE = "--principal=User:reader", "--operation=read", "--resource-type=entry", "--name=/job"
EXIT_NOT_ALLOWED = 8


class DeniedStreamTest(unittest.TestCase):
    def start(self, size):
        self.quorum = Quorum(BIN, size=size, secure=True)
        self.quorum.certificate_flags = ["--users=reader"]
        self.enterContext(self.quorum)
        self.quorum.wait_until_ready()

    def test_a_controller_that_restarts_without_a_quorum_denies_no_stream(self):
        self.start(2)
        run(BIN / "kvorumctl", "--endpoints", self.quorum.addresses[1], *self.quorum.admin_flags(), "snapshot", "make")
        self.quorum.ctl("acl", "create", *RULE)
        self.quorum.kill_all()
        self.quorum.start(1)
        tls = kvorum.Tls(str(self.quorum.certificates / "reader"))
        client = self.enterContext(kvorum.Client(self.quorum.addresses[1], tls=tls))
        request = kvorum.v1.SubscribeRequest(filter={"kinds": ["entry"], "entries": [{"prefix": "job", "exact": True}]})
        stream = self.enterContext(kvorum.Subscription(client, request))
        wait_for(lambda: stream.error or "ACLs do not allow" in stream.last_error, "the controller's answer")
        self.assertIsNone(stream.error)
        self.quorum.start(2)
        wait_for(lambda: stream.error or stream.is_live, "the stream")
        self.assertIsNone(stream.error)

    def test_kvorumctl_exits_when_its_stream_is_denied(self):
        self.start(1)
        self.quorum.ctl("acl", "create", *RULE)
        command = [BIN / "kvorumctl", "--endpoints", self.quorum.endpoints, *self.quorum.tls_flags("reader")]
        observer = self.quorum.spawn(*command, "-o", "json", "elect", "job", "--listen")
        observer.expect("job")
        self.quorum.ctl("acl", "delete", *RULE, "--yes")
        for process in (observer, self.quorum.spawn(*command, "watch", "--kind=entry")):
            self.assertEqual(process.wait(), EXIT_NOT_ALLOWED, process)


if __name__ == "__main__":
    unittest.main()
