#!/usr/bin/env python3
"""Replaces the CA of three controllers and forwards calls between them, with each kind of settings file.

Usage: listener_policy_test.py BIN_DIR [unittest arguments]
"""
import base64
import contextlib
import os
import shutil
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

from admission.pki import Pki
from admission.site import PREFIX, SASL
from controllers import KafkaStart, Kvorum
from harness import CALL_TIMEOUT_S, TOP, wait_for
from installation import KafkaSandbox
from security import jaas, password_of

sys.path.insert(0, str(TOP / "client/python"))
from kvorum.methods import Methods  # noqa: E402

OLD_CA, NEW_CA = "ca", "other-ca"
OLD_CLIENT, NEW_CLIENT, REVOKED_CLIENT = "alice", "stranger", "stranger-rsa"
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def replace_file(path, *sources):
    path.parent.mkdir(exist_ok=True)
    path.with_suffix(".new").write_text("".join(source.read_text() for source in sources))
    os.replace(path.with_suffix(".new"), path)
    return path


class OwnSettings(Kvorum):
    """Each controller has a TLS directory, whose files are replaced."""

    def configure(self, node, keys, trusted, lists):
        folder = self.box.folder / f"tls-{node}"
        replace_file(folder / "ca.crt", trusted, lists)
        for name in "tls.crt", "tls.key":
            replace_file(folder / name, keys)

    def node_flags(self, node):
        return [*self.flags, f"--tls-directory={self.box.folder}/tls-{node}", "--controller-principal=User:controller",
                "--principal-map=kafka=User:controller;successor=User:controller", "--authorization=off"]


class KafkasFiles(KafkaStart):
    """The file names the first stores. Later ones become stored configs, and the first ones are deleted."""

    def configure(self, node, keys, trusted, lists):
        folder = self.box.folder / f"tls-{node}"
        replace_file(self.box.folder / f"lists-{node}", lists)
        if node not in self.nodes:
            replace_file(folder / "keys", keys), replace_file(folder / "trusted", trusted)
        else:
            self.ctl("config", "set", "--broker", str(node), f"{PREFIX}ssl.keystore.location={keys}",
                     f"{PREFIX}ssl.truststore.location={trusted}")
            shutil.rmtree(folder, ignore_errors=True)

    def file(self, node):
        folder = self.box.folder / f"tls-{node}"
        return self.write_controller_file(node, {
            "listener.security.protocol.map": "CONTROLLER:SSL", "ssl.client.auth": "required",
            "ssl.keystore.location": folder / "keys", "ssl.truststore.location": folder / "trusted",
            "kvorum.revocation-lists": self.box.folder / f"lists-{node}", **self.settings})


class ListenerPolicyTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pki = Pki(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.both_cas = cls.pki.trust(OLD_CA, NEW_CA)

    def start(self, kind, login=None, **options):
        self.box = self.enterContext(KafkaSandbox())
        # A busy machine must not cause an election.
        self.quorum = kind(self.box, 3, BIN_DIR, ["--quorum-fetch-timeout-ms=8000"], **options)
        self.quorum.admin_flags = lambda: ["--command-config", self.box.write_properties("admin", {
            "security.protocol": "SSL", "ssl.keystore.location": self.pki.keys(self.client),
            "ssl.truststore.location": self.both_cas, **(login or {})})]
        self.client = OLD_CLIENT
        lists = self.pki.revocation_list("long")
        for node in self.quorum.addresses:
            self.quorum.configure(node, self.pki.keys("kafka"), self.pki.trust(OLD_CA), lists)
        self.quorum.bootstrap("4.0", 1)
        self.quorum.wait_until_ready()

    def put(self, node, client, key="k", headers=(), package="kvorum.v1"):
        """Writes through one controller, on a new connection. Returns the error's text, or an empty string."""
        keys, method = self.pki.keys(client).read_bytes(), Methods.put_entry
        credentials = grpc.ssl_channel_credentials(self.both_cas.read_bytes(), keys, keys)
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        with grpc.secure_channel(self.quorum.addresses[node], credentials, options) as channel:
            stub = channel.unary_unary(method.path.replace("kvorum.v1", package), method.request.SerializeToString)
            return str(stub.future(method.request(key=key), CALL_TIMEOUT_S, headers).exception() or "")

    @contextlib.contextmanager
    def traffic(self):
        acknowledged, is_over = [], threading.Event()

        def write():
            while not is_over.wait(0.1):
                key = f"written/{len(acknowledged)}"
                wait_for(lambda: any(not self.put(node, self.client, key) for node in self.quorum.addresses), key)
                acknowledged.append(key)
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                yield acknowledged
            finally:
                is_over.set()
        writer.result()

    def reconfigure(self, nodes, *files):
        counts = {node: len(self.quorum.nodes[node].find("in use, until")) for node in nodes}
        for node in nodes:
            self.quorum.configure(node, *files)
        for node, count in counts.items():
            self.quorum.nodes[node].expect("in use, until", count + 1)

    def check_ca_replacement(self):
        nodes = list(self.quorum.addresses)
        lists = self.pki.revocation_list("long", REVOKED_CLIENT)  # the old CA's list stays to the end
        steps = [("kafka", self.both_cas), ("successor", self.both_cas), ("successor", self.pki.trust(NEW_CA))]
        with self.traffic() as acknowledged:
            for restarted, (keys, trusted) in zip(nodes, steps):
                self.reconfigure(nodes, self.pki.keys(keys), trusted, lists)
                wait_for(lambda: not any(self.put(node, NEW_CLIENT) for node in nodes), "the new CA's client writes")
                self.client, written = NEW_CLIENT, len(acknowledged)
                self.assertEqual(self.quorum.nodes[restarted].stop(), 0)
                self.quorum.start(restarted)
                self.quorum.ctl_text("status", "--until-tolerates", "1")
                wait_for(lambda: len(acknowledged) > written, "more writes")
        stored = self.quorum.ctl_text("entry", "list", "--keys-only", "--limit", "100000").split()
        self.assertLessEqual(set(acknowledged), set(stored))
        for node in nodes:
            self.assertEqual([client for client in (OLD_CLIENT, NEW_CLIENT, REVOKED_CLIENT)
                              if not self.put(node, client)], [NEW_CLIENT])

    def leader_and_follower(self):
        leader = self.quorum.leader()
        return leader, min(set(self.quorum.addresses) - {leader})

    def check_the_leader_admits_forwarded_callers(self):
        leader, follower = self.leader_and_follower()
        self.assertEqual(self.put(follower, "chained", "audited"), "")  # the leader has never seen its issuer
        self.assertRegex(self.quorum.ctl_text("history"), "User:(CN=)?chained.*audited")
        self.reconfigure([leader], self.pki.keys("kafka"), self.pki.trust(OLD_CA), self.pki.revocation_list("chained"))
        self.assertRegex(self.put(follower, "chained"), f"the active controller is node {leader}")
        self.assertEqual(self.put(follower, OLD_CLIENT), "")

    def test_own_settings(self):
        self.start(OwnSettings)
        self.check_the_leader_admits_forwarded_callers()
        self.check_ca_replacement()

    def test_kafkas_files(self):
        self.start(KafkasFiles)
        self.check_the_leader_admits_forwarded_callers()
        self.check_ca_replacement()

    def test_a_forwarded_login_keeps_its_permissions_and_only_voters_forward(self):
        def login(user, password=""):
            return "Basic " + base64.b64encode(f"{user}:{password or password_of(user)}".encode()).decode()

        def forward(sender, origin, address="127.0.0.1"):
            headers = [("authorization", sender), ("kvorum-origin-address", address),
                       ("kvorum-origin-login-bin", origin.encode())]
            return self.put(leader, OLD_CLIENT, headers=headers, package="kvorum.forwarded.v1")
        self.start(KafkasFiles, {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
                                 "sasl.jaas.config": jaas("PLAIN", "kafka")},
                   settings={**SASL, **AUTHORIZER, "listener.security.protocol.map": "CONTROLLER:SASL_SSL",
                             "super.users": "User:kafka", "max.connections.per.ip.overrides": "127.0.0.3:0"})
        leader, follower = self.leader_and_follower()
        self.assertEqual(self.put(follower, OLD_CLIENT, headers=[("authorization", login("kafka"))]), "")
        self.assertIn("User:alice", self.put(follower, OLD_CLIENT, headers=[("authorization", login("alice"))]))
        self.assertEqual(forward(login("kafka"), login("kafka")), "")
        self.assertIn("not in super.users", forward(login("alice"), login("kafka")))
        self.assertIn("address", forward(login("kafka"), login("kafka"), "127.0.0.3"))
        self.assertIn("authentication failed", forward(login("kafka"), login("kafka", "wrong")))


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    unittest.main()
