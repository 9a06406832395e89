#!/usr/bin/env python3
"""Tests the admission rules of `kvorumd kafka check` and `start`. random_admission_test.py compares them with KRaft.

Usage: admission_rules_test.py BIN_DIR [unittest arguments]
"""
import http.client
import shutil
import socket
import ssl
import sys
import tempfile
import unittest
from pathlib import Path

import grpc

from admission.pki import PASSWORD, Pki
from admission.site import PREFIX, SASL, Caller, Site
from harness import TOP, run, try_run, wait_for
from installation import KafkaSandbox
from life.wire import END, array, pack, text
from security import jaas

ADMIN, ANYONE = Caller(certificate="kafka"), Caller(uses_tls=False)
INVALID_CONFIG = 40
TRUST_STORE = PREFIX + "ssl.truststore.location"
ALLOW_LIST = {"max.connections.per.ip": 0, "max.connections.per.ip.overrides": "localhost:100"}


class AdmissionRulesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pki = Pki(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))

    def setUp(self):
        self.box = self.enterContext(KafkaSandbox())

    def site(self, properties):
        return Site(self.box, BIN_DIR, self.pki, properties)

    def status(self, site, *trusted, host="127.0.0.1", timeout="60s"):
        file = self.box.write_properties("client", {"security.protocol": "SSL" if trusted else "PLAINTEXT",
                                                    **self.pki.mutual_tls("kafka", *trusted)})
        return try_run(BIN_DIR / "kvorumctl", "--endpoints", site.address.replace("127.0.0.1", host),
                       "--command-config", file, "--timeout", timeout, "status").stdout

    def grpc_admits(self, site, name):
        keys = [self.pki.keys(name).read_bytes()] * 2 if name else []
        credentials = grpc.ssl_channel_credentials(self.pki.trust("ca").read_bytes(), *keys)
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        with grpc.secure_channel(site.address, credentials, options) as channel:
            return channel.unary_unary("/kvorum.v1.ClusterService/DescribeMove").future(b"", 60).exception() is None

    def handshake(self, site, caller):
        """Offers HTTP/2, and returns the cipher suite and the server's certificate, or None."""
        context = caller.context(self.pki)
        context.set_alpn_protocols(["h2"])
        try:
            with context.wrap_socket(socket.create_connection(site.address.split(":"), 60, (caller.source, 0))) as link:
                return link.cipher()[0], ssl.DER_cert_to_PEM_cert(link.getpeercert(binary_form=True))
        except OSError:
            return None

    def assert_obstacle(self, site, words):
        for verb in "check", "start":
            code, output = site.command(verb)
            self.assertGreater(code, 0, output[:1000])
            self.assertIn(words, output)

    def test_both_protocols_judge_certificates_as_java_does(self):
        site = self.site(self.pki.mutual_tls("kafka", "ca", "renewed-ca", "expired-ca", "pinned", "signer"))
        site.start(ADMIN)
        admitted = ["nameless", "long", "renewed", "plain", "late", "pinned", "chained", "any-usage", "signer",
                    "compliant"]
        for name in [*admitted, "", "stranger", "expired", "orphaned", "forged", "server-only", "agreement",
                     "self-issued", "noncompliant", "qualified", "sha1"]:
            self.assertEqual(site.writes(Caller(certificate=name)), name in admitted, name)
            self.assertEqual(self.grpc_admits(site, name), name in admitted, name)
        status = self.status(site, "ca")
        self.assertIn("a certificate in the trust store expired", status)
        self.assertRegex(status, "Refused connections on node 1: .* too weak")

    def test_kvorumctl_judges_the_server_as_java_does(self):
        site = self.site(self.pki.mutual_tls("late", "ca", "expired-ca"))
        site.start(ADMIN)
        self.assertIn("quorum healthy", self.status(site, "expired-ca"))
        self.assertNotIn("quorum healthy", self.status(site, "ca", timeout="1s"))
        self.assertNotIn("quorum healthy", self.status(site, "expired-ca", host="localhost", timeout="1s"))
        site.properties |= self.pki.key_store("PEM", "localhost")
        site.start(ADMIN)
        self.assertIn("quorum healthy", self.status(site, "ca", host="localhost"))

    def test_the_trusted_key_of_a_store_is_used(self):
        for kind in "JKS", "PKCS12":
            site = self.site(self.pki.mutual_tls("kafka", "ca") | self.pki.key_store(kind, "stranger", "kafka-rsa"))
            site.start(ADMIN)
            self.assertIn(self.handshake(site, ADMIN)[1], self.pki.keys("kafka-rsa").read_text())

    def test_versions_suites_and_addresses_also_limit_grpc(self):
        old = Caller(certificate="kafka", version=ssl.TLSVersion.TLSv1_2)
        site = self.site(self.pki.mutual_tls("kafka", "ca") | ALLOW_LIST | {
            "ssl.cipher.suites": "TLS_CHACHA20_POLY1305_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"})
        site.start(ADMIN)
        self.assertEqual(self.handshake(site, ADMIN)[0], "TLS_CHACHA20_POLY1305_SHA256")
        self.assertEqual(self.handshake(site, old)[0], "ECDHE-ECDSA-AES256-GCM-SHA384")
        for caller in (Caller(certificate="kafka", version=old.version, suites="AES128"),
                       Caller(certificate="kafka", source="127.0.0.2")):
            self.assertEqual((site.outcome(caller), self.handshake(site, caller)), (None, None))
        site.properties["ssl.enabled.protocols"] = "TLSv1.3"
        site.start(ADMIN)
        self.assertEqual((site.outcome(old), self.handshake(site, old)), (None, None))
        self.assertEqual(site.store(ADMIN, "max.connections.per.ip", 10, node=""), 0)
        wait_for(lambda: site.writes(Caller(certificate="kafka", source="127.0.0.2")), "the stored limit")

    def test_stored_stores_apply_at_once_and_from_the_next_start(self):
        retired = Caller(certificate="stranger")
        site = self.site(self.pki.mutual_tls("kafka", "ca", "other-ca"))
        site.start(retired)
        self.assertEqual(site.store(ADMIN, PREFIX + "ssl.keystore.location", self.pki.keys("kafka-rsa")), 0)
        wait_for(lambda: self.handshake(site, ADMIN)[1] in self.pki.keys("kafka-rsa").read_text(), "the new key")
        self.assertEqual(site.store(ADMIN, TRUST_STORE, self.pki.trust("ca")), 0)
        wait_for(lambda: site.outcome(retired) is None, "the CA to be retired")
        self.assertFalse(self.grpc_admits(site, "stranger"))
        site.launch()
        wait_for(lambda: self.assertIsNone(site.outcome(retired)) or site.writes(ADMIN), "the restart")
        for unusable in "/missing", self.pki.trust("other-ca"):
            self.assertEqual(site.store(ADMIN, TRUST_STORE, unusable), INVALID_CONFIG)
        missing = Path(shutil.copy(self.pki.trust("ca"), self.box.folder / "missing"))
        self.assertEqual(site.store(ADMIN, TRUST_STORE, missing), 0)
        missing.unlink()
        wait_for(lambda: "/missing" in self.status(site, "ca"), "a warning")
        self.assertIsNone(site.outcome(retired))
        site.start(ADMIN)
        self.assertIn("/missing", self.status(site, "ca"))

    def test_stored_configs_use_the_files_providers_and_reveal_no_secret(self):
        secrets = self.box.write_properties("secrets", {"store": self.pki.trust("ca"), "password": PASSWORD})
        site = self.site(self.pki.mutual_tls("kafka", "ca", "other-ca") | {
            "config.providers": "file",
            "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"})
        site.start(ADMIN)
        self.assertEqual(site.store(ADMIN, TRUST_STORE, f"${{file:{secrets}:password}}"), INVALID_CONFIG)
        self.assertEqual(site.store(ADMIN, TRUST_STORE, f"${{file:{secrets}:store}}"), 0)
        wait_for(lambda: site.outcome(Caller(certificate="stranger")) is None, "the CA to be retired")
        self.box.write_properties("secrets", {"store": PASSWORD})
        site.start(ADMIN)
        status = self.status(site, "ca")
        self.assertIn("does not resolve to a file", status)
        self.assertNotIn(PASSWORD, status + "".join(site.process.lines))

    def test_address_overrides_are_read_as_in_java(self):
        site = self.site({"max.connections.per.ip.overrides": "127.0.0.2:0,127.0.0.2:50,127.0.0.010:0"})
        site.start(ANYONE)
        self.assertEqual([host for host in (2, 8, 10) if site.writes(Caller(False, source=f"127.0.0.{host}"))], [2, 8])

    def test_check_mentions_name_constraints(self):
        code, report = self.site(self.pki.mutual_tls("kafka", "ca", "constrained-ca")).command("check")
        self.assertEqual(code, 0, report)
        self.assertIn("CN=constrained-ca has name constraints", report)

    def test_a_cluster_of_release_0_2_does_not_start_until_the_operator_decides(self):
        run("tar", "-C", self.box.folder, "-xf", TOP / "tests/released/edc1e13/drop-in/data.tar.xz", "--no-same-owner")
        site = self.site(ALLOW_LIST | {"log.dirs": self.box.folder / "data", "controller.quorum.voters": ""})
        site.properties["controller.quorum.bootstrap.servers"] = site.address
        site.environment = ["KAFKA_OPTS=-Djava.security.policy=file"]
        unlisted = Caller(uses_tls=False, source="127.0.0.2")
        code, output = site.command("start")
        self.assertEqual(code, 1, output)
        self.assertRegex(output, "max.connections.per.ip.*kvorum.enforce-admission=true")
        site.properties["kvorum.enforce-admission"] = "false"
        site.start(unlisted)
        site.process.expect("not enforced: max.connections.per.ip")
        self.assertRegex(self.status(site), "(?s)java.security.policy.*kvorum.enforce-admission=true")
        site.properties["kvorum.enforce-admission"] = "true"
        site.start(ANYONE)
        self.assertIsNone(site.outcome(unlisted))

    def test_javas_revocation_check_needs_a_list(self):
        site = self.site(self.pki.mutual_tls("kafka", "ca"))
        site.environment = ["JAVA_TOOL_OPTIONS=-Dcom.sun.net.ssl.checkRevocation=true"]
        self.assert_obstacle(site, "kvorum.revocation-lists")
        site.properties["kvorum.revocation-lists"] = self.pki.revocation_list("alice", "chained", "stranger")
        site.start(ADMIN)
        for name in "alice", "chained":  # only the client presents the second one's issuer
            self.assertFalse(site.writes(Caller(certificate=name)) or self.grpc_admits(site, name), name)

    def test_check_and_start_both_try_the_own_login(self):
        for properties in (self.pki.mutual_tls("expired", "ca"), self.pki.mutual_tls("plain", "ca"),
                           self.pki.mutual_tls("stranger", "ca") | {"ssl.client.auth": "none"},
                           {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}):
            self.assert_obstacle(self.site(properties), "cannot call its own listener")

    def test_check_tries_a_brokers_login(self):
        sasl = SASL | {"listener.security.protocol.map": "CONTROLLER:SASL_SSL", PREFIX + "ssl.client.auth": "required"}
        site = self.site(self.pki.mutual_tls("late", "ca", "expired-ca") | sasl)
        for change in ({}, self.pki.key_store("PEM", "sha1"), self.pki.key_store("PEM", "stranger"),
                       {"ssl.truststore.location": self.pki.trust("ca")}, {"controller.listener.names": "OTHER"},
                       {PREFIX + "plain.sasl.jaas.config": jaas("PLAIN", "alice", "wrong")}):
            broker = self.box.write_properties("broker", site.properties | self.pki.key_store("PEM", "alice") | change)
            code, report = site.command("check", "--broker-config", broker)
            self.assertEqual((code != 0, "cannot log in" in report), (bool(change),) * 2, report)

    def test_the_http_port_hides_metadata_from_clients_without_a_login(self):
        address = self.box.free_address()
        self.site(self.pki.mutual_tls("kafka", "ca") | {"kvorum.http-listener": address}).start(ADMIN)
        for path, status in ("/metrics", 200), ("/api/topics", 404), ("/api/overview", 404):
            connection = http.client.HTTPConnection(address, timeout=60)
            self.addCleanup(connection.close)
            connection.request("GET", path)
            self.assertEqual(connection.getresponse().status, status, path)

    def test_the_file_is_described_without_secrets(self):
        secrets = {PREFIX + "ssl.key.password": PASSWORD, "unknown.key": PASSWORD, **SASL}
        secrets = {key: value for key, value in secrets.items() if "secret" in value}
        site = self.site(secrets | {"num.partitions": 6, "num.io.threads": 3})
        site.start(ANYONE)
        with site.connect(ANYONE) as client:
            answer = client.ask(site.address, 32, 4, array(pack("b", 4) + text("1") + b"\0" + END) + b"\0\0" + END)
        self.assertEqual((answer.unpack("5xh"), answer.text(), answer.take(1), answer.text()), ((0,), "", b"\4", "1"))
        described = {answer.text(): (answer.text(), *answer.unpack("xb?4x")) for _ in range(answer.count())}
        for key, value in site.properties.items():
            self.assertEqual(described[key], ("", 4, True) if key in secrets else (str(value), 4, False), key)

    def test_a_waiting_controller_sends_no_grpc_to_kraft(self):
        kraft = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        kraft.settimeout(60)
        site = self.site({})
        site.properties["controller.quorum.voters"] += f",2@127.0.0.1:{kraft.getsockname()[1]}"
        site.launch()
        for _ in range(4):
            with kraft.accept()[0] as link:
                self.assertEqual(link.recv(1000)[4:6], pack("h", 18))
                link.sendall(pack("iihihhh", 16, 0, 0, 1, 53, 0, 1))

    def test_check_names_a_voter_that_is_down(self):
        site = self.site({})
        site.properties["controller.quorum.voters"] += f",2@{self.box.free_address()}"
        code, report = site.command("check")
        self.assertEqual(code, 0, report)
        self.assertRegex(report, "Voter 2 at .* accepts no connection.*KAFKA_KVORUM_HTTP___LISTENER")
        site.launch()
        site.process.expect("kvorumd waiting")
        self.assertNotEqual(site.command("check")[0], 0)

    def test_oversized_input_is_refused_with_little_memory(self):
        package, folder = "org.apache.kafka.common.config.provider", self.box.folder
        providers = {"config.providers": "dir,env", "config.providers.dir.class": f"{package}.DirectoryConfigProvider",
                     "config.providers.env.class": f"{package}.EnvVarConfigProvider"}
        (folder / "large").write_text("x" * (1 << 20))
        run("openssl", "pkcs12", "-export", "-in", self.pki.keys("kafka"), "-iter", "2000001", "-nomac", "-certpbe",
            "NONE", "-passout", "pass:", "-out", folder / "slow")
        for words, properties in {
            "longer than 4,096 bytes": {"config.providers.env.param.allowlist.pattern": "(" * 99_999 + ")" * 99_999},
            "exceed 4 MiB": {"a.b": f"${{dir:{folder}:large}}" * 900},
            "more than 1,000 variables": {"a.b": "${env:PATH}" * 50_000},
            "more than 10,000 properties": {f"a.{number}": "" for number in range(50_000)},
            "must be a whole number": {"node.id": "\\\\\\\n" * 200_000},
            "more than 64 items": {"controller.listener.names": "CONTROLLER," * 50_000},
            "patterns are too large": {"ssl.principal.mapping.rules": "RULE:.{1000}/x/," * 4000},
            "too large for certificates": {"ssl.keystore.location": folder / "large"},
            "2,000,000 iterations": {"ssl.keystore.location": folder / "slow"},
        }.items():
            site = self.site(self.pki.mutual_tls("kafka", "ca") | providers | properties)
            if "san_init" not in run("nm", "--dynamic", BIN_DIR / "kvorumd"):  # sanitizers map terabytes
                site.environment = ["prlimit", f"--data={200 << 20}", "--cpu=2"]
            self.assert_obstacle(site, words)


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    unittest.main()
