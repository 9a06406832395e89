#!/usr/bin/env python3
"""Combines listeners, addresses, stores, certificates and logins at random, and switches each set-up from KRaft.

Either `kafka check` names an obstacle and the start refuses too, or both controllers admit the same clients.
"""
import argparse
import ssl
import tempfile
from dataclasses import replace
from pathlib import Path
from random import Random

from admission.pki import CERTIFICATES, Pki
from admission.site import PREFIX, SASL, Caller, Site
from harness import say, wait_for
from installation import sandbox

# Kvorum refuses SHA-1 on purpose. admission_rules_test.py covers that.
LEAVES = [name for name in CERTIFICATES if not name.endswith(("ca", "middle", "sha1"))]
LISTS = [{"max.connections.per.ip.overrides": "localhost:100,127.0.0.2:50", "max.connections.per.ip": 0},
         {"max.connections.per.ip.overrides": "127.0.0.3:0"},
         {"max.connections.per.ip.overrides": "127.0.0.2:0,127.0.0.2:50,127.0.0.010:0"}]
GCM = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
LIMITS = [{}, {}, {"ssl.enabled.protocols": "TLSv1.3"}, {"ssl.enabled.protocols": "TLSv1.2"},
          {"ssl.cipher.suites": "TLS_AES_128_GCM_SHA256"}, {"ssl.cipher.suites": GCM},
          {"ssl.cipher.suites": f"TLS_AES_256_GCM_SHA384,{GCM}"}]


def choose_tls(random, pki):
    keys = random.choice([("kafka",), ("kafka-rsa",), ("late",), ("nameless",), ("stranger-rsa", "kafka")])
    trusted = ["ca", *random.sample(["renewed-ca", "other-ca", "pinned", "signer"], random.randint(0, 4))]
    trusted += ["expired-ca"] if keys == ("late",) or random.random() < 0.3 else []
    random.shuffle(trusted)
    chosen = {**pki.key_store(random.choice(["PEM", "JKS", "PKCS12"]), *keys), **random.choice(LIMITS),
              "ssl.truststore.type": "PEM", "ssl.truststore.location": pki.trust(*trusted),
              "ssl.client.auth": random.choice(["required", "required", "requested", "none"])}
    prefix = random.choice(["", PREFIX])
    return {prefix + key: value for key, value in chosen.items()}


def choose(random, pki):
    """Returns the properties, the configs to store under KRaft, and a super-user."""
    protocol = random.choice(["PLAINTEXT", "SASL_PLAINTEXT", "SASL_SSL", "SASL_SSL", "SSL", "SSL", "SSL"])
    uses_tls, uses_sasl = protocol.endswith("SSL"), protocol.startswith("SASL")
    properties = {"listener.security.protocol.map": f"CONTROLLER:{protocol}",
                  **(choose_tls(random, pki) if uses_tls else {}), **(SASL if uses_sasl else {})}
    stored = {}
    random.choice([properties, stored, {}]).update(random.choice(LISTS))
    if uses_tls and random.random() < 0.3:
        third = random.choice(["other-ca", "pinned"])
        stored[PREFIX + "ssl.truststore.location"] = pki.trust("ca", "expired-ca", third)
    if random.random() < 0.4:
        properties |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                       **({"allow.everyone.if.no.acl.found": "true"} if random.random() < 0.15 else
                          {"super.users": "User:kafka;User:CN=kafka;User:CN=late;User:;User:ANONYMOUS"})}
    if random.random() < 0.03:
        stored["max.connections.per.ip.overrides"] = "localhost:+100,127.0.0.3:0"
    if random.random() < 0.1:
        properties["socket.request.max.bytes"] = 2**31 - 1
    return properties, stored, Caller(uses_tls, "kafka" if uses_tls else "", "kafka" if uses_sasl else "")


def callers_like(admin):
    found = [admin, *(replace(admin, source=f"127.0.0.{host}") for host in (2, 3, 8, 10))]
    found += [replace(admin, user=user) for user in ("", "alice", "unknown") if admin.user]
    if admin.uses_tls:
        found += [replace(admin, certificate=name) for name in ("", *LEAVES)]
        found += [replace(admin, uses_tls=False), replace(admin, version=ssl.TLSVersion.TLSv1_3)]
        found += [replace(admin, version=ssl.TLSVersion.TLSv1_2, suites=suites)
                  for suites in ("ECDHE+AES256+AESGCM", "ECDHE+AES128+AESGCM", "ECDHE+CHACHA20")]
    return found


def switches(seed, bin_dir, pki):
    properties, stored, admin = choose(Random(seed), pki)
    with sandbox(f"admission/seed-{seed}") as box:
        site = Site(box, bin_dir, pki, properties)
        site.start(admin, as_kraft=True)
        for key, value in stored.items():
            wait_for(lambda: site.store(admin, key, value) == 0, f"KRaft to store {key}", interval=0.2)
        rounds = [None]

        def is_stable():  # KRaft applies a stored config after it has answered
            rounds.append({caller: site.outcome(caller) for caller in callers_like(admin)})
            return not stored or rounds[-1] == rounds[-2]
        wait_for(is_stable, rounds, interval=0.5)
        code, report = site.command("check")
        if code:
            site.process.kill()
            code, refusal = site.command("start")
            assert code > 0 and "cannot start as Kvorum" in report, (report, refusal)
            say(f"seed {seed}: obstacle: {refusal[-200:]}")
            return False
        site.start(admin)
        differences = {caller: (expected, found) for caller, expected in rounds[-1].items()
                       if (found := site.outcome(caller)) != expected}
        assert not differences, f"seed {seed}: (KRaft, Kvorum) differ in {differences}, with {properties} and {stored}"
        say(f"seed {seed}: both refuse {list(rounds[-1].values()).count(None)} of {len(rounds[-1])} clients")
        return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--seeds", type=int, default=100)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        pki = Pki(Path(folder))
        switched = sum(switches(arguments.first_seed + i, arguments.bin_dir.resolve(), pki)
                       for i in range(arguments.seeds))
    say(f"{switched} of {arguments.seeds} set-ups switched")
    assert switched >= 0.85 * arguments.seeds


if __name__ == "__main__":
    main()
