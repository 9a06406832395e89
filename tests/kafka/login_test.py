#!/usr/bin/env python3
"""Tests authentication, revocation and limits on a secured Kafka listener. It starts no JVM.

Usage: login_test.py BIN_DIR [unittest arguments]
"""
import base64
import contextlib
import hashlib
import hmac
import re
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from controllers import FIRST_ID, Kvorum
from harness import run, wait_for
from installation import sandbox
from listener_test import API_VERSIONS, exchange, fetch, request
from security import Authority, Security, password_of

ALL_METHODS = "--kafka-authentication=mtls,plain,scram-sha-256,scram-sha-512"
NOT_AUTHORIZED, UNSUPPORTED_MECHANISM, ILLEGAL_STATE, SECURITY_DISABLED, FAILED, BAD_PRINCIPAL = 31, 33, 34, 54, 58, 97
DESCRIBE_ACLS = request(29, 1, struct.pack(">bhbhhbb", 1, -1, 1, -1, -1, 1, 1))
SET_QUOTA = request(49, 0, struct.pack(">iih4sh1sih18sd??", 1, 1, 4, b"user", 1, b"u", 1, 18, b"producer_byte_rate",
                                       5.0, False, False))


def compact(data):
    size, prefix = len(data) + 1, b""
    while size > 127:
        size, prefix = size >> 7, prefix + bytes([size & 127 | 128])
    return prefix + bytes([size]) + data


def principal(name):
    return b"\0\0" + compact(b"User") + compact(name.encode()) + b"\0\0"


def envelope(inner, who, address=bytes([192, 0, 2, 7])):
    return request(58, 0, compact(inner[4:]) + compact(who) + compact(address) + b"\0", True)


def error_at(offset, response):
    """Returns None if the connection was closed."""
    return struct.unpack_from(">h", response, offset)[0] if response else None


class Client:
    def __init__(self, connection):
        self.connection = connection

    def send(self, data):
        # Python 3.13 leaves a broken pipe in the thread's OpenSSL error queue, and reports it for the next connection.
        with contextlib.suppress(ssl.SSLError), ThreadPoolExecutor(1) as thread:
            return thread.submit(exchange, self.connection, data).result()
        return b""

    def is_open(self):
        return bool(self.send(request(API_VERSIONS, 0)))

    def describe_acls(self):
        return error_at(8, self.send(DESCRIBE_ACLS))

    def fetch(self, replica=1):
        return error_at(9, self.send(fetch(replica=replica)))

    def forward(self, inner, who, **options):
        """Returns the Envelope's own error."""
        return error_at(-3, self.send(envelope(inner, who, **options)))

    def handshake(self, mechanism):
        return error_at(4, self.send(request(17, 1, struct.pack(">h", len(mechanism)) + mechanism.encode())))

    def token(self, text):
        """Returns the error code and the server's token."""
        response = self.send(request(36, 0, struct.pack(">i", len(text.encode())) + text.encode()))
        return error_at(4, response), response[12:].decode(errors="replace")

    def log_in(self, mechanism, user, password, change=lambda final: final):
        """Returns the error code. `change` alters the final SCRAM token before it is signed."""
        assert self.handshake(mechanism) == 0
        if mechanism == "PLAIN":
            return self.token(f"\0{user}\0{password}")[0]
        first = f"n={user.replace('=', '=3D').replace(',', '=2C')},r=abc"
        error, challenge = self.token("n,," + first)
        if error != 0:
            return error
        fields, digest = dict(field.split("=", 1) for field in challenge.split(",")), "sha" + mechanism[-3:]
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        key, final = hmac.digest(salted, b"Client Key", digest), change(f"c=biws,r={fields['r']}")
        signature = hmac.digest(hashlib.new(digest, key).digest(), f"{first},{challenge},{final}".encode(), digest)
        return self.token(f"{final},p={base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))).decode()}")[0]


class LoginTest(unittest.TestCase):
    def setUp(self):
        self.box = self.enterContext(sandbox(f"login/{self._testMethodName}"))
        self.security = self.box.security = Security(self.box.folder, "SSL")
        self.own_directory = self.security.authority.issue(f"kafka-{FIRST_ID}")

    def start(self, *flags):
        self.kvorum = Kvorum(self.box, 1, BIN_DIR, flags)
        self.kvorum.bootstrap("4.0", 1)
        self.node = self.kvorum.nodes[FIRST_ID]
        self.kvorum.ctl("status", "--wait")

    def dial(self):
        host, port = self.kvorum.kafka_addresses[FIRST_ID].split(":")
        return self.enterContext(socket.create_connection((host, int(port)), timeout=30))

    def connect(self, user=None, authority=None):
        context = ssl.create_default_context(cafile=self.security.authority.certificate)
        if user:
            context.load_cert_chain((authority or self.security.authority).issue(user) / "keystore.pem")
        return Client(self.enterContext(context.wrap_socket(self.dial(), server_hostname="127.0.0.1")))

    def allow(self, who, operation):
        self.kvorum.ctl("acl", "create", "--principal", who, "--operation", operation, "--resource-type", "cluster",
                        "--name", "kafka-cluster")

    def metric(self, name):
        return self.kvorum.metrics(FIRST_ID).get(name, 0)

    def test_only_trusted_certificates_connect_whatever_the_tls_mode(self):
        self.start("--tls-mode=allow", "--authorization=off")
        self.assertTrue(self.connect("alice").is_open())
        self.assertFalse(Client(self.dial()).is_open())
        self.node.expect(" kafka .*127.0.0.1.*plaintext")
        self.assertFalse(self.connect().is_open())
        self.node.expect(" kafka .*sent no certificate")
        self.assertFalse(self.connect("admin", Authority(self.box.folder / "other")).is_open())
        self.node.expect(" kafka .*certificate is refused")
        wait_for(lambda: self.metric("kvorum_kafka_tls_handshake_failures_total") == 3, "three failures")
        self.assertEqual(self.connect("alice").handshake("PLAIN"), UNSUPPORTED_MECHANISM)

    def test_log_and_envelope_are_for_brokers_even_without_authorization(self):
        self.start("--authorization=off")
        self.assertEqual(self.connect("kafka-1").fetch(), 0)
        alice = self.connect("alice")
        self.assertEqual(alice.describe_acls(), SECURITY_DISABLED)
        self.assertEqual(alice.forward(SET_QUOTA, principal("admin")), NOT_AUTHORIZED)
        self.assertEqual(alice.fetch(), -1)
        self.assertFalse(alice.is_open())
        self.node.expect(r' audit refused principal="User:CN=alice,O=Acme" method=Kafka/Fetch operation=CLUSTER_ACTION')

    def test_log_mode_reports_once_and_permits(self):
        self.start("--authorization=log")
        self.assertEqual(error_at(12, self.connect("alice").send(SET_QUOTA)), 0)
        self.assertEqual(self.connect("alice").describe_acls(), 0)
        self.node.expect("would refuse .*method=Kafka/DescribeAcls")
        self.assertEqual(self.node.find("would refuse .*method=(.*Quotas)"), ["Kafka/AlterClientQuotas"])

    def test_roles_come_only_from_certificates_and_kafka_settings(self):
        self.start(ALL_METHODS, "--kafka-principal-mapping-rules=")
        self.kvorum.set_password("broker-1", "secret")
        self.assertEqual(self.connect("broker-1").fetch(replica=1), 0)
        self.assertEqual(self.connect("broker-1").fetch(replica=2), -1)
        self.assertEqual(self.connect("broker-1").describe_acls(), NOT_AUTHORIZED)
        self.assertEqual(self.connect("admin").describe_acls(), NOT_AUTHORIZED)  # a super-user of gRPC
        client = self.connect("broker-1")
        self.assertEqual(client.log_in("PLAIN", "broker-1", "secret"), 0)
        self.assertEqual(client.fetch(replica=1), -1)

    def test_passwords(self):
        self.start("--kafka-authentication=plain,scram-sha-256,scram-sha-512", "--kafka-super-users=User:a=b,c")
        self.kvorum.set_password("a=b,c", "pässword")
        self.kvorum.set_password("half", "secret", ["SHA-512"])
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            for user, password, error in (("a=b,c", "pässword", 0), ("a=b,c", "guess", FAILED), ("eve", "x", FAILED)):
                with self.subTest(mechanism=mechanism, user=user, password=password):
                    client = self.connect()
                    self.assertEqual(client.log_in(mechanism, user, password), error)
                    self.assertEqual(client.describe_acls(), None if error else 0)
            self.assertEqual(self.connect().log_in(mechanism, "half", "secret"),
                             FAILED if mechanism == "SCRAM-SHA-256" else 0)
        self.node.expect("authentication of .a=b,c. failed: the password is wrong")
        self.node.expect("authentication of .eve. failed: the user has no such SCRAM credential")
        self.assertEqual(self.node.find("pässword|guess"), [])

    def test_sasl_cannot_be_skipped_or_bent(self):
        self.start("--kafka-authentication=plain,scram-sha-256", "--kafka-super-users=User:bob;User:CN=admin,O=Acme")
        self.kvorum.set_password("bob", "secret")
        self.assertIsNone(self.connect("admin").describe_acls())
        self.node.expect("sent DescribeAcls without authenticating")
        self.assertEqual(self.connect().handshake("SCRAM-SHA-512"), UNSUPPORTED_MECHANISM)
        self.assertEqual(self.connect().token("\0bob\0secret")[0], ILLEGAL_STATE)
        for mechanism, tokens in {"PLAIN": ["", "admin\0bob\0secret", "\0bob\0secret\0", "\0bob\0"], "SCRAM-SHA-256": [
                ",,,", "n,a=admin,n=bob,r=x", "p=tls-unique,,n=bob,r=x", "n,,n=bob,r=x,tokenauth=true"]}.items():
            for token in tokens:
                client = self.connect()
                self.assertEqual((client.handshake(mechanism), client.token(token)[0]), (0, FAILED), token)
        for change in (lambda final: final + "0", lambda final: final.replace("biws", "eSws")):
            self.assertEqual(self.connect().log_in("SCRAM-SHA-256", "bob", "secret", change), FAILED)
        halfway = self.connect()
        self.assertEqual((halfway.handshake("SCRAM-SHA-256"), halfway.token("n,,n=bob,r=x")[0]), (0, 0))
        self.assertIsNone(halfway.describe_acls())
        twice = self.connect()
        self.assertEqual((twice.log_in("PLAIN", "bob", "secret"), twice.handshake("PLAIN")), (0, ILLEGAL_STATE))

    def test_history_has_the_forwarded_principal(self):
        self.start("--kafka-super-users=User:CN=kafka-1,O=Acme;User:carol")
        broker = self.connect("kafka-1")
        for who, options in ((b"", {}), (b"\0\1" + principal("carol")[2:], {}), (principal("carol") + b"x", {}),
                             (principal("car\nol"), {}), (principal("carol"), {"address": b"12345"})):
            self.assertEqual(broker.forward(SET_QUOTA, who, **options), BAD_PRINCIPAL, who)
        self.assertEqual(broker.forward(SET_QUOTA, principal("dave")), 0)
        self.node.expect('audit refused principal="User:dave" method=Kafka/AlterClientQuotas .*address="192.0.2.7"')
        self.assertNotIn("AlterClientQuotas", self.kvorum.ctl_text("history"))
        self.assertEqual(broker.forward(SET_QUOTA, principal("carol")), 0)
        self.assertRegex(self.kvorum.ctl_text("-o", "json", "history"), r'(?s)(?=.*"User:carol")(?=.*"192\.0\.2\.7")')

    def test_open_connections_lose_revoked_access(self):
        self.start(ALL_METHODS)
        self.kvorum.set_password("bob", password_of("bob"))
        self.allow("User:CN=replica,O=Acme", "cluster-action")
        bob, replica = self.connect(), self.connect("replica")
        self.assertEqual((bob.log_in("SCRAM-SHA-512", "bob", password_of("bob")), replica.fetch()), (0, 0))
        self.kvorum.set_password("bob", "changed")
        self.assertEqual(self.connect().log_in("PLAIN", "bob", "changed"), 0)
        self.assertTrue(bob.is_open() and replica.is_open())
        self.kvorum.ctl("credential", "delete", "bob", "--mechanism", "SHA-512")
        self.node.expect("the SCRAM credential of User:bob was deleted")
        self.kvorum.ctl("acl", "create", "--principal", "User:CN=replica,O=Acme", "--operation", "all",
                        "--resource-type", "cluster", "--name", "kafka-cluster", "--deny")
        self.node.expect("User:CN=replica,O=Acme may no longer act as a broker")
        self.assertFalse(bob.is_open() or replica.is_open())

    def test_a_block_applies_to_open_connections_logins_and_forwarded_requests(self):
        self.security.allows_everyone = True
        self.start(ALL_METHODS)
        self.kvorum.set_password("bob", password_of("bob"))
        bob, other, admin, broker = (self.connect(user) for user in (None, "Jürgen", "admin", "kafka-1"))
        self.assertEqual(bob.log_in("PLAIN", "bob", password_of("bob")), 0)
        self.assertEqual((bob.describe_acls(), other.describe_acls(), broker.fetch()), (0, 0, 0))
        self.assertIn("only the controllers", str(self.kvorum.ctl("acl", "block", "User:bob")["warnings"]))
        wait_for(lambda: bob.describe_acls() == NOT_AUTHORIZED, "the block")
        self.assertEqual(other.describe_acls(), 0)
        self.assertEqual(admin.forward(SET_QUOTA, principal("bob")), 0)
        self.node.expect('refused principal="User:bob" method=Kafka/AlterClientQuotas')

        self.kvorum.ctl("acl", "block", self.security.principal("Jürgen"))
        wait_for(lambda: other.describe_acls() == NOT_AUTHORIZED, "the block")
        self.kvorum.ctl("acl", "block", self.security.principal("kafka-1"))  # in kafka-super-users
        self.node.expect("may no longer act as a broker")
        self.assertFalse(broker.is_open())
        self.kvorum.ctl("acl", "unblock", "User:bob")
        wait_for(lambda: bob.describe_acls() == 0, "the end of the block")

    def reload(self):
        count = len(self.node.find(" tls reload"))
        self.node.popen.send_signal(signal.SIGHUP)
        return self.node.expect(" tls (reload.*)", count + 1)

    def test_certificates_are_renewed_without_a_restart(self):
        self.start()
        old, other = self.security.authority, Authority(self.box.folder / "other")
        before = self.connect("alice")
        (self.own_directory / "tls.key").write_text("damaged")
        self.assertIn("failed", self.reload())
        self.assertEqual(self.metric("kvorum_tls_files_valid"), 0)
        self.assertTrue(self.connect("alice").is_open())
        shutil.copytree(other.issue("renewed"), self.own_directory, dirs_exist_ok=True)
        (self.own_directory / "ca.crt").write_bytes(old.certificate.read_bytes() + other.certificate.read_bytes())
        self.reload()
        self.security.authority = other
        after = self.connect("alice")
        self.assertIn((("commonName", "renewed"),), after.connection.getpeercert()["subject"])
        self.assertTrue(before.is_open() and after.is_open())
        shutil.copy(other.certificate, self.own_directory / "ca.crt")
        self.reload()
        wait_for(lambda: not before.is_open(), "the connection of the removed CA to close")
        self.assertTrue(after.is_open())
        self.assertGreater(self.metric('kvorum_tls_certificate_expiry_seconds{listener="kafka",of="own"}'), 0)

    def test_revoked_and_expired_certificates_lose_their_connections(self):
        self.start()
        authority = self.security.authority
        brief, end = authority.issue("brief"), time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 8))
        run("openssl", "req", "-new", "-key", brief / "tls.key", "-subj", "/CN=brief", "-out", brief / "request")
        (brief / "keystore.pem").write_text(
            (brief / "tls.key").read_text() + authority.ca("-in", brief / "request", "-enddate", end))
        clients = {user: self.connect(user) for user in ("brief", "stolen", "alice")}
        self.assertTrue(all(client.is_open() for client in clients.values()))
        expiry = 'kvorum_tls_certificate_expiry_seconds{listener="kafka",of="client"}'
        wait_for(lambda: 0 < self.metric(expiry) < 10, "the expiry metric")
        authority.ca("-revoke", authority.issue("stolen") / "tls.crt")
        (self.own_directory / "ca.crt").write_text(authority.certificate.read_text() + authority.ca("-gencrl"))
        self.reload()
        self.node.expect(" kafka closed .*CN=stolen.*revoked")
        self.node.expect(" kafka closed .*CN=brief.*expired")
        for user, client in clients.items():
            self.assertEqual((client.is_open(), self.connect(user).is_open()), (user == "alice",) * 2, user)

    def test_files_converted_from_a_keystore_work(self):
        store, password = self.box.folder / "keystore.p12", "pass:secret"
        run("openssl", "pkcs12", "-export", "-in", "keystore.pem", "-certfile", "ca.crt", "-out", store,
            "-passout", password, cwd=self.own_directory)
        for name, *flags in (("tls.key", "-nocerts", "-noenc"), ("tls.crt", "-nokeys")):
            run("openssl", "pkcs12", "-in", store, *flags, "-out", self.own_directory / name, "-passin", password)
        self.start()
        self.assertEqual(self.connect("kafka-1").fetch(), 0)

    def test_request_sizes_depend_on_the_principal(self):
        self.start(ALL_METHODS)
        for user, size, limit in ((None, 65 << 10, "before authentication"), ("alice", 3 << 20, "for this principal")):
            self.assertEqual(self.connect(user).send(struct.pack(">i", size)), b"")
            self.node.expect(f"the limit {limit} is")
        large = request(API_VERSIONS, 99, bytes(3 << 20), True)
        self.assertTrue(self.connect("admin").send(large))
        broker = self.connect("kafka-1")
        self.assertEqual(broker.forward(SET_QUOTA + bytes(3 << 20), principal("alice")), 42)
        self.node.expect("User:alice sent .* bytes, and its limit is")

    def test_one_user_cannot_take_all_connections(self):
        self.start("--kafka-max-connections=16")
        held = [client for client in (self.connect("greedy") for _ in range(24)) if client.is_open()]
        self.assertEqual(len(held), 16)
        self.node.expect("kafka-max-connections")
        self.assertTrue(self.connect("alice").is_open())
        for number in range(4):
            self.connect(f"user-{number}").is_open()
        self.assertFalse(self.connect("late").is_open())
        self.assertEqual(self.connect("kafka-1").fetch(), 0)
        for client in held:
            client.connection.close()
        wait_for(lambda: self.connect("late").is_open(), "the connections to be released")

    def test_one_user_cannot_take_all_buffers(self):
        self.start("--authorization=off")
        for _ in range(5):
            with contextlib.suppress(OSError):
                self.connect("greedy").connection.sendall(struct.pack(">i", 64 << 20) + bytes(33 << 20))
        self.node.expect("closed the connection.*Kafka requests and responses in transit")
        for user in ("alice", "kafka-1"):
            self.assertTrue(self.connect(user).send(request(API_VERSIONS, 99, bytes(1 << 20), True)))

    def test_large_requests_take_turns_by_principal(self):
        self.start()
        clients = [self.connect("greedy") for _ in range(60)] + [self.connect("alice")]
        self.assertTrue(all(client.is_open() for client in clients))
        self.node.freeze()
        for number, client in enumerate(clients):
            # Nagle's algorithm would hold back the end of the last request for 40 ms.
            client.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # Only the first name is authorized, and so logged, because the others are duplicates.
            names = [b"t%02d" % number] + [b"dup"] * 2000
            topics = b"".join(struct.pack(">h3sihii", 3, name, 1, 1, 0, 0) for name in names)
            client.connection.sendall(request(19, 2, struct.pack(">i", len(names)) + topics + bytes(5)))
        self.node.popen.send_signal(signal.SIGCONT)
        self.node.expect("audit refused .*alice")
        self.assertLess(self.node.find('audit refused principal="User:CN=(\\w+)').index("alice"), 30)

    def test_login_times_out(self):
        self.start(ALL_METHODS)
        silent, anonymous, alice = self.dial(), self.connect(), self.connect("alice")
        self.assertTrue(anonymous.is_open())
        self.node.expect("did not authenticate within", 2)
        self.assertEqual((silent.recv(1), anonymous.is_open(), alice.is_open()), (b"", False, True))

    def test_unusable_settings_stop_the_start(self):
        tls = f"--tls-directory={self.security.kvorum_directory(BIN_DIR, 'controller-1')}"
        for *flags, message in (
                ("--kafka-authentication=plain", "needs tls-directory"),
                ("--kafka-super-users=User:a", "needs tls-directory"),
                (f"--kafka-tls-directory={self.own_directory}", "needs tls-directory"),
                (tls, "--kafka-authentication=gssapi", "SCRAM-SHA-256"), (tls, "--kafka-authentication=,", "mtls"),
                (tls, "--kafka-super-users=User:*", "wildcard"),
                (tls, "--authorization=off", "--kafka-tls-directory=/absent", "/absent"),
                (tls, "--kafka-principal-mapping-rules=RULE:(?=a)/b/", "look-around")):
            listeners = [f"--{kind}-listener={self.box.free_address()}"
                         for kind in ("client", "controller", "http", "kafka")]
            done = subprocess.run([BIN_DIR / "kvorumd", "run", "--node-id", "1", "--data-dir", self.box.folder / "data",
                                   *listeners, *flags], capture_output=True, text=True, timeout=60, check=False)
            self.assertNotEqual(done.returncode, 0, flags)
            self.assertRegex(done.stderr, re.escape(message))
            self.assertFalse((self.box.folder / "data").exists())


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1))
    unittest.main()
