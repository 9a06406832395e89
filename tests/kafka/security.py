"""The certificates, passwords and settings of a secured cluster."""
from pathlib import Path

from harness import run

MECHANISMS = ("SSL", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
SCRAM = ("SCRAM-SHA-256", "SCRAM-SHA-512")
# Brokers and controllers with these ids are super-users.
NODES = (*range(1, 10), *range(9001, 9010))
Properties = dict[str, str]


def password_of(user: str) -> str:
    return f"{user}-secret"


def jaas(mechanism: str, user: str = "", password: str = "", options: str = "") -> str:
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    login = f' username="{user}" password="{password or password_of(user)}"' if user else ""
    return f"org.apache.kafka.common.security.{module} required{login}{options};"


class Authority:
    """A CA whose certificates have subjects such as CN=kafka-1,O=Acme."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.certificate = folder, folder / "ca.crt"
        folder.mkdir()
        self._request("-subj", f"/O=Acme/CN={folder.name}", "-keyout", folder / "ca.key", "-out", self.certificate,
                      "-addext", "keyUsage=critical,keyCertSign,cRLSign")

    @staticmethod
    def _request(*arguments: str | Path) -> None:
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "30",
            "-utf8", *arguments)

    def issue(self, name: str, subject: str = "") -> Path:
        """Returns a TLS directory for 127.0.0.1, which also has a keystore.pem for Java. Issues it only once."""
        directory = self.folder / name
        if not directory.exists():
            directory.mkdir()
            key, certificate = directory / "tls.key", directory / "tls.crt"
            self._request("-subj", subject or f"/O=Acme/CN={name}", "-keyout", key, "-out", certificate,
                          "-CA", self.certificate, "-CAkey", self.folder / "ca.key",
                          "-addext", "basicConstraints=critical,CA:FALSE", "-addext", "subjectAltName=IP:127.0.0.1")
            (directory / "ca.crt").write_bytes(self.certificate.read_bytes())
            (directory / "keystore.pem").write_bytes(key.read_bytes() + certificate.read_bytes())
        return directory

    def ca(self, *arguments: str | Path) -> str:
        """Runs `openssl ca`, which can revoke a certificate or give it a short life."""
        (self.folder / "index").touch()
        (self.folder / "ca.cnf").write_text(
            "[ca]\ndefault_ca=a\n[a]\ndatabase=index\ncertificate=ca.crt\nprivate_key=ca.key\ndefault_md=sha256\n"
            "default_crl_days=30\nnew_certs_dir=.\nrand_serial=yes\npolicy=p\n[p]\ncommonName=supplied\n")
        return str(run("openssl", "ca", "-config", "ca.cnf", "-batch", "-notext", *arguments, cwd=self.folder))


class Security:
    """Secures the controller listener and the brokers' own listener with one mechanism, and turns ACLs on.

    Kafka's processes get their certificates from a CA of their own, as in a cluster that has moved from KRaft. The
    super-users are `admin` and the nodes, which log in as `kafka` if the mechanism is SASL.
    """

    def __init__(self, folder: Path, mechanism: str) -> None:
        assert mechanism in MECHANISMS, mechanism
        self.mechanism, self.is_sasl = mechanism, mechanism != "SSL"
        self.protocol = "SASL_SSL" if self.is_sasl else "SSL"
        self.authority = Authority(folder / "acme")
        self._kvorum_certificates = folder / "certificates"
        # A test can change these before the controllers start.
        self.users = ["admin", "kafka"] if self.is_sasl else []  # they get passwords when the cluster is created
        self.allows_everyone = False
        self.mapping_rules = "DEFAULT"
        nodes = ["kafka"] if self.is_sasl else [f"kafka-{node}" for node in NODES]
        self.super_users = [self.principal(user) for user in ("admin", *nodes)]

    def principal(self, user: str) -> str:
        return f"User:{user}" if self.is_sasl else f"User:CN={user},O=Acme"

    def _stores(self, name: str = "") -> Properties:
        stores = {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.authority.certificate)}
        if name:
            stores |= {"ssl.keystore.type": "PEM",
                       "ssl.keystore.location": str(self.authority.issue(name) / "keystore.pem")}
        return stores

    def client(self, user: str = "admin", mechanism: str = "", password: str = "") -> Properties:
        """Returns the properties of a Kafka client."""
        mechanism = mechanism or self.mechanism
        if mechanism == "SSL":
            return {"security.protocol": "SSL", **self._stores(user)}
        return {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism,
                "sasl.jaas.config": jaas(mechanism, user, password), **self._stores()}

    def _sasl_listener(self, listener: str) -> Properties:
        passwords = "".join(f' user_{user}="{password_of(user)}"' for user in self.users)
        return {f"listener.name.{listener}.{mechanism.lower()}.sasl.jaas.config":
                jaas(mechanism, "kafka", options=passwords if mechanism == "PLAIN" else "")
                for mechanism in MECHANISMS[1:]}

    def _node(self, node: int) -> Properties:
        return {**self._stores(f"kafka-{node}"), "ssl.client.auth": "required",
                "ssl.principal.mapping.rules": self.mapping_rules.replace("\\", "\\\\"),
                "sasl.enabled.mechanisms": ",".join(MECHANISMS[1:]),
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "allow.everyone.if.no.acl.found": str(self.allows_everyone).lower(),
                "super.users": ";".join(self.super_users), **self._sasl_listener("controller")}

    def broker(self, node: int, address: str, users_address: str) -> Properties:
        """The listener at `users_address` takes SASL, whatever the cluster's mechanism is."""
        properties = {
            **{f"listener.name.controller.{key}": value for key, value in self._stores(f"kafka-{node}").items()},
            **self._node(node), **self._sasl_listener("internal"), **self._sasl_listener("users"),
            "listeners": f"INTERNAL://{address},USERS://{users_address}", "inter.broker.listener.name": "INTERNAL",
            "listener.security.protocol.map": f"CONTROLLER:{self.protocol},INTERNAL:{self.protocol},USERS:SASL_SSL"}
        if self.is_sasl:
            properties |= {f"sasl.mechanism.{peer}.protocol": self.mechanism for peer in ("controller", "inter.broker")}
        return properties

    def kraft_controller(self, node: int) -> Properties:
        """KRaft controllers use PLAIN with each other, because they load SCRAM credentials only after an election."""
        return {**self._node(node), "listener.security.protocol.map": f"CONTROLLER:{self.protocol}",
                "sasl.mechanism.controller.protocol": "PLAIN"}

    def kraft_format_flags(self) -> list[str]:
        return [f"--add-scram={mechanism}=[name={user},password={password_of(user)}]"
                for user in self.users for mechanism in SCRAM]

    def kvorum_directory(self, bin_dir: Path, name: str) -> Path:
        """Returns a TLS directory from Kvorum's own CA: `controller-1`, `admin`, or `broker-1` to `broker-3`."""
        if not self._kvorum_certificates.exists():
            run(bin_dir / "kvorumctl", "tls", "dev-certificates", self._kvorum_certificates, "--controllers", "1")
        return self._kvorum_certificates / name

    def kvorumd_flags(self, bin_dir: Path, node: int) -> dict[str, object]:
        """All controllers share one certificate for gRPC."""
        return {"tls-directory": self.kvorum_directory(bin_dir, "controller-1"),
                "controller-principal": "User:controller-1", "authorization": "on", "super-users": "User:admin",
                "kafka-tls-directory": self.authority.issue(f"kafka-{node}"),
                "kafka-authentication": self.mechanism if self.is_sasl else "mtls",
                "kafka-principal-mapping-rules": self.mapping_rules, "kafka-super-users": ";".join(self.super_users),
                "kafka-allow-everyone-if-no-acl": str(self.allows_everyone).lower()}
