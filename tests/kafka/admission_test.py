#!/usr/bin/env python3
"""Gives the same clients to two KRaft controllers and then to Kvorum, which starts from the same files.

Both must admit and refuse the same clients, and gRPC must allow none of them more than Kafka's protocol does.
"""
import argparse
import base64
import dataclasses
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

import messages
from controllers import CLUSTER_ID, FIRST_ID
from driver import Driver
from harness import run, say, try_run, wait_for
from installation import kafka_bin, sandbox
from security import Authority, jaas, password_of

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "super.users": "User:admin;User:kafka", "ssl.principal.mapping.rules": "RULE:^CN=([^,]*),.*$/$1/"}
ANONYMOUS_RULES = {**AUTHORIZER, "super.users": "User:ANONYMOUS"}
MUTUAL = {"listener.name.controller.ssl.client.auth": "required"}
# Each set-up has a protocol, the type of its stores, and more properties. SASL_SSL ignores a plain ssl.client.auth.
SETUPS = {
    "sasl-ssl": ("SASL_SSL", "JKS", {**AUTHORIZER, "ssl.client.auth": "required"}),
    "sasl-ssl-mutual": ("SASL_SSL", "PKCS12", MUTUAL),
    "sasl-plaintext": ("SASL_PLAINTEXT", "", AUTHORIZER),
    "allow-everyone": ("SASL_PLAINTEXT", "", {**AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}),
    "ssl-required": ("SSL", "JKS", {**AUTHORIZER, **MUTUAL}),
    "ssl-requested": ("SSL", "PKCS12", {**AUTHORIZER, "ssl.client.auth": "requested"}),
    "ssl-none": ("SSL", "PKCS12", {**ANONYMOUS_RULES, "ssl.endpoint.identification.algorithm": ""}),
    "plaintext-acls": ("PLAINTEXT", "", ANONYMOUS_RULES),
    "plaintext": ("PLAINTEXT", "", {}),
}
REQUESTS = {"read": messages.describe_quorum(),
            "write": messages.alter_quotas(([("user", "u")], [("producer_byte_rate", 1000)])),
            "cluster action": ("AllocateProducerIds", {"brokerId": 1, "brokerEpoch": 1})}
COMMANDS = {"read": ["quorum", "describe"], "write": ["quota", "set", "--user", "u", "producer_byte_rate=2000"]}
PEER_METHODS = ("RaftService/Vote", "RaftService/FetchSnapshot", "ClusterService/Birth",
                "ClusterService/DescribeMove", "OverviewService/GetOverview")
# A lost connection, an unknown mechanism, a SASL request out of turn, and a failed login.
NOT_ADMITTED, NOT_AUTHORIZED = {13, 33, 34, 58}, 31
GRPC_REFUSALS = (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.UNAVAILABLE)


@dataclasses.dataclass(frozen=True)
class Client:
    tls: bool
    certificate: str = ""
    mechanism: str = ""
    user: str = ""
    password: str = dataclasses.field(default="", repr=False)
    note: str = ""

    @property
    def protocol(self):
        if self.mechanism:
            return "SASL_SSL" if self.tls else "SASL_PLAINTEXT"
        return "SSL" if self.tls else "PLAINTEXT"


class Setup:
    def __init__(self, box, bin_dir, name):
        self.box, self.bin_dir = box, bin_dir
        self.protocol, self.store_type, self.more = SETUPS[name]
        self.tls, self.sasl = self.protocol.endswith("SSL"), self.protocol.startswith("SASL")
        self.authority, self.stranger = Authority(box.folder / "acme"), Authority(box.folder / "other")
        self.addresses = {node: box.free_address() for node in (FIRST_ID, FIRST_ID + 1)}
        self.environment, self.driver = dict(os.environ), Driver(box)
        self.admin = Client(self.tls, "admin" if self.tls else "",
                            *(("PLAIN", "admin", password_of("admin")) if self.sasl else ()))

    def clients(self):
        found = [self.admin, Client(False), Client(True), *(Client(True, name) for name in ("alice", "stranger"))]
        if self.sasl:
            logins = [("PLAIN", "alice", password_of("alice")), ("PLAIN", "eve", password_of("eve")),
                      ("PLAIN", "admin", "wrong", "wrong password"), ("PLAIN", "nobody", "x"),
                      ("SCRAM-SHA-512", "bob", password_of("bob")), ("SCRAM-SHA-512", "bob", "x", "wrong password"),
                      ("SCRAM-SHA-256", "carol", password_of("carol"), "disabled mechanism"),
                      ("PLAIN", "bob", password_of("bob"), "other mechanism"),
                      ("SCRAM-SHA-512", "alice", password_of("alice"), "other mechanism")]
            found += [Client(self.tls, self.admin.certificate, *login) for login in logins]
            found += [dataclasses.replace(self.admin, tls=tls, certificate="") for tls in (False, True)]
            found += [Client(True, "admin")]
        return list(dict.fromkeys(found))

    def keys_of(self, name):
        return self.stranger.issue("admin") if name == "stranger" else self.authority.issue(name)

    def properties_of(self, client):
        properties = {"security.protocol": client.protocol}
        if client.tls:
            properties |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.authority.certificate)}
        if client.certificate:
            properties |= {"ssl.keystore.type": "PEM",
                           "ssl.keystore.location": str(self.keys_of(client.certificate) / "keystore.pem")}
        if client.mechanism:
            properties |= {"sasl.mechanism": client.mechanism,
                           "sasl.jaas.config": jaas(client.mechanism, client.user, client.password)}
        if "ssl.endpoint.identification.algorithm" in self.more:
            properties["ssl.endpoint.identification.algorithm"] = ""
        return properties

    def create_stores(self):
        folder, password = self.authority.issue("kafka"), password_of("store")
        run("openssl", "pkcs12", "-export", "-in", "tls.crt", "-inkey", "tls.key", "-passout", f"pass:{password}",
            "-out", "source", cwd=folder)
        run("keytool", "-importkeystore", "-srckeystore", "source", "-srcstorepass", password, "-destkeystore",
            "keystore", "-deststorepass", password, "-deststoretype", self.store_type, cwd=folder)
        run("keytool", "-importcert", "-noprompt", "-file", "ca.crt", "-keystore", "truststore", "-storepass", password,
            "-storetype", self.store_type, cwd=folder)
        return {f"listener.name.controller.ssl.{store}.{key}": value for store in ("keystore", "truststore")
                for key, value in (("location", folder / store), ("password", password), ("type", self.store_type))}

    def create_users(self):
        """With TLS, the PLAIN users are inline. Without it, they are in a JAAS file."""
        users = "".join(f' user_{user}="{password_of(user)}"' for user in ("kafka", "admin", "alice", "eve"))
        properties = {"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512", "sasl.mechanism.controller.protocol": "PLAIN",
                      "listener.name.controller.scram-sha-512.sasl.jaas.config": jaas("SCRAM-SHA-512")}
        if self.tls:
            return properties | {"listener.name.controller.plain.sasl.jaas.config": jaas("PLAIN", "kafka", "", users)}
        file = self.box.folder / "jaas.conf"
        file.write_text(f"KafkaServer {{ {jaas('PLAIN', options=' user_nobody=x')} }};\n"
                        f"controller.KafkaServer {{\n  {jaas('PLAIN', 'kafka', '', users)}\n}};\n")
        self.environment["KAFKA_OPTS"] = f"-Djava.security.auth.login.config={file}"
        return properties

    def format(self):
        """Returns the properties files of the formatted controllers."""
        shared = {"process.roles": "controller", "controller.listener.names": "CONTROLLER",
                  "listener.security.protocol.map": f"CONTROLLER:{self.protocol}",
                  "controller.quorum.voters": ",".join(f"{node}@{at}" for node, at in self.addresses.items()),
                  **(self.create_stores() if self.tls else {}), **(self.create_users() if self.sasl else {}),
                  **self.more}
        files = [self.box.write_properties(f"controller-{node}", {
            **shared, "node.id": node, "log.dirs": self.box.folder / f"controller-{node}",
            "listeners": f"CONTROLLER://{address}"}) for node, address in self.addresses.items()]
        for file in files:
            run(kafka_bin() / "kafka-storage", "format", "--config", file, "--cluster-id", CLUSTER_ID,
                f"--add-scram=SCRAM-SHA-512=[name=bob,password={password_of('bob')}]",
                f"--add-scram=SCRAM-SHA-256=[name=carol,password={password_of('carol')}]")
        return files

    def errors(self, address, client, request):
        properties = self.properties_of(client)
        try:
            return messages.error_codes(self.driver.wire(address, *request, client=properties))
        finally:
            self.driver.execute("disconnect", address=address, client=properties)

    def await_leader(self):
        return wait_for(lambda: next((address for address in self.addresses.values()
                                      if not self.errors(address, self.admin, REQUESTS["write"])), None),
                        "a leader", interval=0.25)

    def allow_reads(self, leader):
        """Gives some users an ACL. With allow.everyone.if.no.acl.found, the cluster stays without one."""
        if "authorizer.class.name" in self.more and "allow.everyone.if.no.acl.found" not in self.more:
            acls = [messages.acl(f"User:{user}", "describe", "cluster") for user in ("alice", "bob")]
            assert not self.errors(leader, self.admin, ("CreateAcls", {"creations": acls}))

    def outcomes(self, leader):
        """Returns the requests that each client may send with Kafka's protocol, or None if it is not admitted."""
        found = {}
        for client in self.clients():
            found[client] = set()
            for name, request in REQUESTS.items():
                errors = self.errors(leader, client, request)
                if errors & NOT_ADMITTED:
                    found[client] = None
                    break
                found[client] |= set() if NOT_AUTHORIZED in errors else {name}
        return found

    def ctl(self, address, client, *arguments, timeout="60s"):
        file = self.box.write_properties(f"client-{self.clients().index(client)}", self.properties_of(client))
        return try_run(self.bin_dir / "kvorumctl", "--endpoints", address, "--command-config", file,
                       "--timeout", timeout, *arguments)

    def is_peer(self, address, client, method):
        """Sends an empty request as a controller would, and returns true unless the caller is refused."""
        keys = [(self.keys_of(client.certificate) / name).read_bytes() for name in ("tls.key", "tls.crt")
                if client.certificate]
        credentials = grpc.ssl_channel_credentials(self.authority.certificate.read_bytes(), *keys)
        login = "Basic " + base64.b64encode(f"{client.user}:{client.password}".encode()).decode()
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        with (grpc.secure_channel(address, credentials, options) if client.tls
              else grpc.insecure_channel(address, options)) as channel:
            try:
                channel.unary_unary(f"/kvorum.v1.{method}")(
                    b"", timeout=60, metadata=[("authorization", login)] if client.mechanism else [])
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.UNIMPLEMENTED:
                    assert method == "ClusterService/Birth", method  # a shared port does not serve it
                    return False
                return error.code() not in GRPC_REFUSALS
        return True

    def check_grpc(self, leader, client, allowed):
        # gRPC always sends its certificate, where Java withholds one from an unknown CA. It has no SCRAM exchange.
        is_stricter = client.certificate == "stranger" or (client.mechanism.startswith("SCRAM") and not client.tls)
        for name, command in COMMANDS.items():
            if name not in allowed or not is_stricter:
                done = self.ctl(leader, client, *command, timeout="60s" if name in allowed else "1s")
                assert (done.returncode == 0) == (name in allowed), (client, name, done.stderr)
        if "cluster action" not in allowed:
            assert not [method for method in PEER_METHODS if self.is_peer(leader, client, method)], client


def compare(bin_dir, name):
    with sandbox(f"admission/{name}") as box:
        setup = Setup(box, bin_dir, name)
        files = setup.format()
        nodes = [box.spawn(kafka_bin() / "kafka-server-start", file, name=f"kraft-{file.stem}", env=setup.environment)
                 for file in files]
        leader = setup.await_leader()
        setup.allow_reads(leader)
        reader = next((client for client in setup.clients() if "alice" in (client.user, client.certificate)
                       and client.protocol == setup.protocol), setup.admin)
        wait_for(lambda: not setup.errors(leader, reader, REQUESTS["read"]), "KRaft to apply the ACLs")
        expected = setup.outcomes(leader)
        assert expected[setup.admin] == set(REQUESTS) and None in expected.values(), expected
        for node in nodes:
            node.kill()

        nodes = [box.spawn(bin_dir / "kvorumd", "kafka", "start", file, name=f"kvorum-{file.stem}",
                           env=setup.environment) for file in files]
        leader = setup.await_leader()
        found = setup.outcomes(leader)
        assert found == expected, {client: (expected[client], found[client]) for client in expected
                                   if expected[client] != found[client]}
        # gRPC has a user and a password, but no mechanism.
        clients = [client for client in expected if client.note != "other mechanism"]
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda client: setup.check_grpc(leader, client, expected[client] or set()), clients))
        assert setup.is_peer(leader, setup.admin, PEER_METHODS[0])
        status = setup.ctl(leader, setup.admin, "status").stdout
        assert setup.protocol.lower() in status, status
        assert ("WARNING" not in status) == (name in ("sasl-ssl", "ssl-required", "ssl-requested")), status
        assert not any(node.find("-secret") for node in nodes)
        say(f"{name}: both refuse {list(expected.values()).count(None)} of {len(expected)} clients")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("setups", nargs="+", choices=SETUPS)
    arguments = parser.parse_args()
    for name in arguments.setups:
        compare(arguments.bin_dir.resolve(), name)


if __name__ == "__main__":
    main()
