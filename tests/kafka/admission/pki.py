"""Certificates and stores of the kinds on which Java and OpenSSL disagree."""
import functools
from pathlib import Path

from harness import run

PASSWORD = "store-secret"
PAST = ("-startdate", "20200101000000Z", "-enddate", "20210101000000Z")
LONG_SUBJECT = "/CN=long" + f"/OU={'unit ' * 11}x" * 5
CA_FILE = ("[ca]\ndefault_ca=a\n[a]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\n"
           "default_md=sha256\ndefault_days=30\ndefault_crl_days=30\npolicy=p\n[p]\ncommonName=optional\n")
# A certificate's issuer, extensions and options for `openssl ca`. One without an issuer is self-signed.
AUTHORITY, HOST = "basicConstraints=critical,CA:TRUE", "subjectAltName=critical,IP:127.0.0.1"
CERTIFICATES: dict[str, tuple[str, str, tuple[str, ...]]] = {
    "ca": ("", AUTHORITY, ()), "renewed-ca": ("", AUTHORITY, ()), "other-ca": ("", AUTHORITY, ()),
    "expired-ca": ("", AUTHORITY, PAST), "middle": ("ca", AUTHORITY, ()), "expired-middle": ("ca", AUTHORITY, PAST),
    "kafka": ("ca", HOST, ()), "kafka-rsa": ("ca", HOST, ()), "late": ("expired-ca", HOST, ()),
    "alice": ("ca", HOST, ()), "nameless": ("ca", HOST, ()), "long": ("ca", HOST, ()), "localhost": ("ca", HOST, ()),
    "renewed": ("renewed-ca", "authorityKeyIdentifier=none", ()), "plain": ("ca", "authorityKeyIdentifier=none", ()),
    "stranger": ("other-ca", HOST, ()), "stranger-rsa": ("other-ca", HOST, ()), "expired": ("ca", HOST, PAST),
    "pinned": ("", "extendedKeyUsage=serverAuth", PAST), "chained": ("middle", HOST, ()),
    "orphaned": ("expired-middle", HOST, ()), "forged": ("alice", HOST, ()), "sha1": ("ca", HOST, ("-md", "sha1")),
    "server-only": ("ca", "extendedKeyUsage=serverAuth", ()), "agreement": ("ca", "keyUsage=keyAgreement", ()),
    "any-usage": ("ca", "extendedKeyUsage=anyExtendedKeyUsage", ()),
    "successor": ("other-ca", HOST, ()),
    "signer": ("", "keyUsage=digitalSignature,keyCertSign", ()), "self-issued": ("signer", HOST, ()),
    "policy-middle": ("ca", f"{AUTHORITY}\ncertificatePolicies=1.2.3\npolicyConstraints=requireExplicitPolicy:0", ()),
    "compliant": ("policy-middle", "certificatePolicies=1.2.3", ()),
    "noncompliant": ("policy-middle", "certificatePolicies=1.2.4", ()),
    "qualified": ("ca", "certificatePolicies=critical,@p\n[p]\npolicyIdentifier=1.2.3\nCPS=http://cps.invalid", ()),
    "constrained-ca": ("", f"{AUTHORITY}\nnameConstraints=permitted;DNS:inside.invalid", ()),
}
SUBJECTS = {"renewed-ca": "/CN=ca", "nameless": "/", "long": LONG_SUBJECT, "kafka-rsa": "/CN=kafka"}


class Pki:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        (folder / "ca.cnf").write_text(CA_FILE)
        (folder / "index").touch()
        for name in CERTIFICATES:
            self._issue(name)

    def _sign(self, issuer: str, *options: str) -> None:
        run("openssl", "ca", "-config", "ca.cnf", "-batch", "-keyfile", f"{issuer}.key", *options, cwd=self.folder)

    def _join(self, name: str, *parts: str) -> Path:
        (self.folder / name).write_text("".join((self.folder / part).read_text() for part in parts))
        return self.folder / name

    def _issue(self, name: str) -> None:
        issuer, extensions, options = CERTIFICATES[name]
        key = ["rsa:2048"] if name.endswith("-rsa") else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        run("openssl", "req", "-newkey", *key, "-noenc", "-subj", SUBJECTS.get(name, f"/CN={name}"),
            "-keyout", f"{name}.key", "-out", "request", cwd=self.folder)
        (self.folder / "extensions").write_text(extensions)
        self._sign(issuer or name, *(["-cert", f"{issuer}.crt"] if issuer else ["-selfsign"]), "-in", "request",
                   "-preserveDN", "-notext", "-extfile", "extensions", "-out", f"{name}.crt", *options)
        intermediates = [f"{issuer}.crt"] if issuer and CERTIFICATES[issuer][0] else []
        self._join(f"{name}.pem", f"{name}.key", f"{name}.crt", *intermediates)

    def keys(self, name: str) -> Path:
        return self.folder / f"{name}.pem"

    def trust(self, *names: str) -> Path:
        return self._join("+".join(names) + ".trust", *(f"{name}.crt" for name in names))

    def revocation_list(self, *names: str) -> Path:
        """Revokes these certificates, and returns a file with the lists of their issuers."""
        for name in names:
            issuer = CERTIFICATES[name][0]
            (self.folder / "index").write_text("")
            self._sign(issuer, "-cert", f"{issuer}.crt", "-revoke", f"{name}.crt")
            self._sign(issuer, "-cert", f"{issuer}.crt", "-gencrl", "-out", f"{name}.crl")
        return self._join("+".join(names) + ".revoked", *(f"{name}.crl" for name in names))

    @functools.cache
    def key_store(self, kind: str, *names: str) -> dict[str, object]:
        """Returns the properties of a store with these keys. A PEM store has only the last."""
        if kind == "PEM":
            return {"ssl.keystore.type": kind, "ssl.keystore.location": self.keys(names[-1])}
        store = self.folder / ".".join([*names, kind])
        for name in names:
            run("openssl", "pkcs12", "-export", "-in", self.keys(name), "-name", name, "-passout", f"pass:{PASSWORD}",
                "-out", "source", cwd=self.folder)
            run("keytool", "-importkeystore", "-srckeystore", "source", "-srcstorepass", PASSWORD, "-destkeystore",
                store, "-deststorepass", PASSWORD, "-deststoretype", kind, cwd=self.folder)
        return {"ssl.keystore.type": kind, "ssl.keystore.location": store, "ssl.keystore.password": PASSWORD}

    def mutual_tls(self, name: str, *trusted: str) -> dict[str, object]:
        return {"listener.security.protocol.map": "CONTROLLER:SSL", "ssl.client.auth": "required",
                "ssl.truststore.type": "PEM", "ssl.truststore.location": self.trust(*trusted),
                **self.key_store("PEM", name)}
