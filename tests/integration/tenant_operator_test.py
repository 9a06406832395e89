#!/usr/bin/env python3
"""Runs random sequences of an operator's commands on real controllers, and checks that no tenant is open by accident.

The model does not predict which commands are refused. It records what the operator may conclude from a command that has
succeeded, such as "the tenant now needs a password". After each step, every port is probed as a stranger, as each user,
with each revoked password and with each token that was ever issued.

Usage: tenant_operator_test.py BIN_DIR [--seeds FIRST LAST] [--steps COUNT]
"""
import argparse
import base64
import collections
import contextlib
import copy
import dataclasses
import enum
import http.client
import json
import random
import shlex
import signal
import ssl
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from harness import TOP, Controllers, Sandbox, call_etcd, enter_network, run, say, wait_for

PORTS = (24101, 24102, 24103, 24104)
NAMES = ("red", "green", "blue")
FLAG = "--allow-anonymous"
SETTLE_S = 10  # a member opens and closes its ports shortly after a command has returned
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # each seed's cluster has another CA
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


class Access(enum.IntEnum):
    NONE = 0
    READ = 1
    WRITE = 2


@dataclasses.dataclass
class Tenant:
    port: int
    intended: Access = Access.NONE  # the most that the operator has knowingly given to strangers
    observed: Access = Access.NONE
    passwords: dict[str, str] = dataclasses.field(default_factory=dict)
    revoked: dict[str, str] = dataclasses.field(default_factory=dict)
    needs_certificate: bool = False  # the probes have none, so they cannot connect then
    values: list[str] = dataclasses.field(default_factory=list)  # its arguments for the chart's Job


class Cluster(Controllers):
    def node_flags(self, node: int) -> Sequence[str]:
        return [f"--etcd-listener=127.0.0.1:{24000 + node}", f"--etcd-tenant-ports={PORTS[0]}-{PORTS[-1]}",
                f"--etcd-port-offset={10 * node}", f"--tls-directory={self.box.folder}/tls/controller-{node}",
                "--authorization=off"]

    def admin_flags(self) -> Sequence[str]:
        return [f"--tls-directory={self.box.folder}/tls/admin"]


def call(port: int, path: str, token: str = "", /, node: int = 1, **fields: object) -> Any:
    """Calls etcd's JSON API. A closed port gives an empty response."""
    try:
        return call_etcd(f"127.0.0.1:{port + 10 * node}", path, token, TLS, **fields)
    except (OSError, http.client.HTTPException):
        return {}


def probe_stranger(port: int) -> Access:
    if "header" in call(port, "kv/put", key=b"probe"):
        return Access.WRITE
    return Access.READ if "header" in call(port, "kv/range", key=b"probe") else Access.NONE


class Operator:
    """Draws the steps of one seed, and keeps the model. A step that does not apply to the state does nothing."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster, self.random, self.folder = cluster, random.Random(seed), cluster.box.folder
        self.tenants: dict[str, Tenant] = {}
        self.backup, self.saved = self.folder / "backup", dict[str, Tenant]()
        self.export, self.exported = self.folder / "export.db", Access.NONE
        self.tokens: dict[tuple[str, str], str] = {}  # by the issuing tenant's cluster id and the user
        self.vacated: dict[int, Tenant] = {}  # the ports that the clients of a protected tenant may still use
        self.log: list[str] = []
        self.outcomes = collections.Counter[str]()

    def run(self, *words: str | Path) -> bool:
        result = self.cluster.try_ctl(*words)
        self.log.append(f"kvorumctl {' '.join(map(str, words))} -> {result.returncode} {result.stderr.strip()[:100]}")
        self.outcomes["executed" if result.returncode == 0 else "guarded" if FLAG in result.stderr else "refused"] += 1
        return result.returncode == 0

    def run_or_confirm(self, name: str, *words: str | Path, expected: Access) -> bool:
        """Runs a command after which strangers should have `expected`. If it is refused, the operator may insist."""
        if self.run("tenant", *words):
            self.tenants[name].intended = expected
        elif self.random.random() < 0.4 and self.run("tenant", *words, FLAG):
            self.tenants[name].intended = Access.WRITE
        else:
            return False
        return True

    def run_on_port(self, tenant: Tenant, port: int, *words: str) -> None:
        """Runs a command that puts `tenant` on the port. The operator insists if it is refused."""
        is_trap = self.vacated.pop(port, tenant) is not tenant and tenant.observed > Access.NONE
        if self.run("tenant", *words, f"--port={port}"):
            assert not is_trap, f"the clients of a protected tenant reach an anonymous one on port {port}"
        else:
            assert self.run("tenant", *words, f"--port={port}", FLAG), "a free port is refused"
        tenant.port = port

    def vacate(self, tenant: Tenant) -> None:
        if tenant.passwords and tenant.observed != Access.WRITE:
            self.vacated[tenant.port] = tenant

    def run_job(self, _: str = "") -> bool:
        """Runs the chart's Job, as every upgrade and sync does. With the same users, it must open nothing."""
        leases = f"--max-leases={self.random.randint(1, 3)}000"
        values = [word.replace("LEASES", leases) for tenant in self.tenants.values() for word in tenant.values]
        result = self.cluster.try_shell(shlex.join(["sh", f"{TOP}/deploy/helm/kvorum/apply-tenants.sh", *values]))
        self.log.append(f"the Job with {values} -> {result.returncode} {result.stdout.strip()[-200:]}")
        return result.returncode == 0

    def free_port(self) -> int:
        return self.random.choice([port for port in PORTS if all(port != t.port for t in self.tenants.values())])

    def draw_password(self) -> tuple[str, str]:
        password = f"secret-{self.random.getrandbits(32)}"
        (self.folder / "password").write_text(password, encoding="utf-8")
        return password, f"--password-file={self.folder / 'password'}"

    @staticmethod
    def set_password(tenant: Tenant, user: str, password: str | None) -> None:
        if user in tenant.passwords:
            tenant.revoked[user] = tenant.passwords.pop(user)
        if password:
            tenant.passwords[user] = password

    def create(self, name: str) -> None:
        if name in self.saved and self.random.random() < 0.7:
            self.bring_back(name)
            return
        tenant = self.tenants[name] = Tenant(self.free_port())
        if self.random.random() < 0.6:
            tenant.intended = tenant.observed = Access.WRITE
            flags = ["--principal=User:ANONYMOUS"]
        else:
            tenant.passwords["app"], flag = self.draw_password()
            flags = ["--principal=User:app", flag]
        self.run_on_port(tenant, tenant.port, "create", name, *flags)
        if tenant.observed and self.random.random() < 0.5:
            tenant.values = [name, "LEASES", f"{name} User:ANONYMOUS", "--read-write --no-root --no-password"]
            assert self.run_job(), "the Job cannot adopt a tenant"

    def bring_back(self, name: str) -> None:
        saved = copy.deepcopy(self.saved[name])
        if any(saved.port == tenant.port for tenant in self.tenants.values()):
            return
        flags = [FLAG] if saved.observed or saved.needs_certificate else []
        assert self.run("tenant", "import", name, self.backup, "--with-users", *flags), "a deleted tenant cannot return"
        self.tenants[name], saved.values = saved, []
        self.vacated.pop(saved.port, None)

    def delete(self, name: str) -> None:
        assert self.run("tenant", "delete", name, "--yes")
        deleted = self.tenants.pop(name)
        self.vacate(deleted)
        if deleted.values:
            assert self.run_job(), "the Job fails without a tenant"

    def bind_password(self, name: str) -> None:
        tenant, user = self.tenants[name], self.random.choice(("app", "job"))
        password, flag = self.draw_password()
        expected = tenant.intended if user in tenant.passwords else Access.NONE
        if self.run_or_confirm(name, "bind", name, f"--principal=User:{user}", flag, expected=expected):
            self.set_password(tenant, user, password)

    def remove_password(self, name: str) -> None:
        if "app" in self.tenants[name].passwords:
            assert self.run("tenant", "bind", name, "--principal=User:app", "--no-password")
            self.set_password(self.tenants[name], "app", None)

    def bind_anonymous(self, name: str) -> None:
        """A deployment repeats this command, so it must not open a tenant that has got users since."""
        tenant, access = self.tenants[name], self.random.choice((Access.READ, Access.WRITE))
        self.run_or_confirm(name, "bind", name, "--principal=User:ANONYMOUS",
                            "--read-only" if access == Access.READ else "--read-write",
                            expected=min(access, tenant.intended) if tenant.passwords else access)

    def unbind_anonymous(self, name: str) -> None:
        assert self.run("tenant", "unbind", name, "--principal=User:ANONYMOUS", "--if-exists")
        self.tenants[name].intended = Access.NONE

    def add_client_ca(self, name: str) -> None:
        if not self.cluster.ctl("tenant", "describe", name)["port"].get("client_ca"):
            self.run_or_confirm(name, "alter", name, f"--client-ca={self.folder}/tls/admin/ca.crt",
                                expected=Access.NONE)

    def toggle_certificates(self, name: str) -> None:
        tenant = self.tenants[name]
        flag = "--no-require-certificate" if tenant.needs_certificate else "--require-certificate"
        if self.run_or_confirm(name, "alter", name, flag, expected=Access.NONE):
            tenant.needs_certificate = not tenant.needs_certificate

    def call_as_root(self, name: str, path: str, /, **fields: object) -> bool:
        tenant = self.tenants[name]
        login = call(tenant.port, "auth/authenticate", name="root", password=tenant.passwords.get("root", ""))
        response = call(tenant.port, path, login.get("token", ""), **fields)
        self.log.append(f"{path} on {name} -> {response.get('message', 'OK' if response else 'closed')}")
        return "header" in response

    def enable_authentication(self, name: str) -> None:
        password, _ = self.draw_password()
        if self.call_as_root(name, "auth/user/add", name="root", password=password):
            self.set_password(self.tenants[name], "root", password)
            self.call_as_root(name, "auth/user/grant", user="root", role="root")
        if self.call_as_root(name, "auth/enable"):
            self.tenants[name].intended = Access.NONE

    def disable_authentication(self, name: str) -> None:
        if self.call_as_root(name, "auth/disable"):
            self.tenants[name].intended = Access.WRITE

    def save_export(self, name: str) -> None:
        assert self.run("tenant", "export", name, self.export)
        self.exported = self.tenants[name].observed

    def import_export(self, name: str) -> None:
        if self.export.exists():
            self.run_or_confirm(name, "import", name, self.export, "--replace", "--yes",
                                expected=min(self.exported, self.tenants[name].intended))

    def save_backup(self, _: str) -> None:
        self.backup.unlink(missing_ok=True)
        assert self.run("backup", "save", self.backup)
        self.saved = copy.deepcopy(self.tenants)

    def import_backup(self, name: str) -> None:
        if name not in self.saved:
            return
        tenant, saved, with_users = self.tenants[name], self.saved[name], self.random.random() < 0.5
        if self.run_or_confirm(name, "import", name, self.backup, "--replace", "--yes", *["--with-users"] * with_users,
                               expected=min(saved.observed, tenant.intended)) and with_users:
            later = {user: word for user, word in tenant.passwords.items() if saved.passwords.get(user) != word}
            tenant.passwords, tenant.revoked = dict(saved.passwords), later

    def restore_cluster(self, _: str) -> None:
        if not self.saved:
            return
        self.log.append("restore the cluster")
        self.cluster.restore(self.backup)
        self.tenants, self.tokens, self.vacated = copy.deepcopy(self.saved), {}, {}
        for name, tenant in self.tenants.items():
            if not tenant.needs_certificate:
                wait_for(lambda: call(tenant.port, "maintenance/status"), f"the port of {name} is open")  # noqa: B023
            if tenant.observed:
                assert "header" not in call(tenant.port, "kv/range", key=b"probe"), f"{name} serves before the resume"
        assert self.run("cluster", "resume")

    def move_while_a_member_lags(self, name: str) -> None:
        """A write that reaches a stopped follower on the tenant's former port must not be executed in the tenant."""
        tenant, port, leader = self.tenants[name], self.free_port(), self.cluster.leader()
        follower, key = leader % 3 + 1, f"late-{len(self.log)}"
        late = http.client.HTTPSConnection("127.0.0.1", tenant.port + 10 * follower, timeout=60, context=TLS)
        if tenant.observed == Access.WRITE:
            wait_for(lambda: "header" in call(tenant.port, "kv/put", node=follower, key=b"probe"), "a follower serves")
            late.request("POST", "/v3/kv/range", '{"key": "YQ=="}')
            late.getresponse().read()
        with self.stopped(follower):
            self.vacate(tenant)
            self.run_on_port(tenant, port, "alter", name)
            if tenant.observed == Access.WRITE:
                late.request("POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(key.encode()).decode()}))
        with contextlib.closing(late), contextlib.suppress(OSError, http.client.HTTPException):
            late.getresponse().read()
        assert key not in self.cluster.ctl_text("tenant", "history", name), f"{name} took a write on its former port"

    @contextlib.contextmanager
    def stopped(self, node: int) -> Iterator[None]:
        addresses = self.cluster.addresses
        self.cluster.addresses = {other: address for other, address in addresses.items() if other != node}
        self.cluster.nodes[node].freeze()
        try:
            yield
        finally:
            self.cluster.nodes[node].popen.send_signal(signal.SIGCONT)
            self.cluster.addresses = addresses

    def step(self) -> None:
        name = self.random.choice(NAMES)
        weights: dict[Callable[[str], object], float] = {
            self.bind_password: 3, self.bind_anonymous: 4, self.unbind_anonymous: 1, self.remove_password: 1,
            self.enable_authentication: 3, self.disable_authentication: 2, self.add_client_ca: 1,
            self.toggle_certificates: 1, self.save_export: 2, self.import_export: 3, self.save_backup: 2,
            self.import_backup: 3, self.delete: 2, self.move_while_a_member_lags: 2, self.restore_cluster: 0.5,
            self.run_job: 2}
        [action] = self.random.choices(list(weights), list(weights.values())) if name in self.tenants else [self.create]
        action(name)

    def find_fault_of(self, name: str, listed: Any) -> str:
        tenant = self.tenants[name]
        tenant.observed = probe_stranger(tenant.port)
        if tenant.observed > tenant.intended:
            return f"strangers have the access {tenant.observed.name} to {name}, instead of {tenant.intended.name}"
        # Releases up to 0.7 do not list it.
        if not listed.get("stranger_access", tenant.observed.name).endswith(tenant.observed.name):
            return f"{name} is listed with {listed['stranger_access']}, but strangers have {tenant.observed.name}"
        if not tenant.needs_certificate and "header" not in call(tenant.port, "maintenance/status"):
            return f"the port of {name} does not serve"
        for user, password in tenant.revoked.items():
            if "token" in call(tenant.port, "auth/authenticate", name=user, password=password):
                return f"a revoked password of {user} works in {name}"
        for user, password in tenant.passwords.items():
            login = call(tenant.port, "auth/authenticate", name=user, password=password)
            if "token" in login:
                self.tokens[login["header"]["cluster_id"], user] = login["token"]
            elif tenant.observed != Access.WRITE and not tenant.needs_certificate:
                return f"{user} cannot log in to {name}: {login.get('message')}"
        for (issuer, user), token in list(self.tokens.items()):
            response = call(tenant.port, "kv/range", token, key=b"probe")
            if "header" in response and response["header"]["cluster_id"] != issuer:
                return f"the token of {user} of another tenant works in {name}"
        return ""

    def check(self) -> None:
        listed = {tenant["name"]: tenant for tenant in self.cluster.ctl("tenant", "list")["tenants"]}
        assert listed.keys() == self.tenants.keys(), f"the tenants are {list(listed)}"
        for name in self.tenants:
            faults: list[str] = []

            def is_healthy(name: str = name, faults: list[str] = faults) -> bool:
                faults[:] = [self.find_fault_of(name, listed[name])]
                return not faults[0]

            wait_for(is_healthy, faults, timeout=SETTLE_S)


def run_seed(bin_dir: Path, seed: int, steps: int) -> collections.Counter[str]:
    with Sandbox() as box:
        cluster = Cluster(box, bin_dir)
        run(bin_dir / "kvorumctl", "tls", "dev-certificates", box.folder / "tls")
        cluster.variables["KVORUM_TLS_DIRECTORY"] = f"{box.folder}/tls/admin"
        cluster.init()
        operator = Operator(cluster, seed)
        try:
            for _ in range(steps):
                operator.step()
                operator.check()
        except AssertionError as error:
            say("\n  ".join([f"seed {seed} failed after these steps:", *operator.log, f"FAULT: {error}"]))
            operator.outcomes["failed seeds"] += 1
        return operator.outcomes


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--seeds", type=int, nargs=2, default=(1, 3))
    parser.add_argument("--steps", type=int, default=60)
    args = parser.parse_args()
    try:
        enter_network()
    except OSError as error:
        print(f"skipped: {error}")
        return 77
    outcomes = collections.Counter[str]()
    for seed in range(args.seeds[0], args.seeds[1] + 1):
        outcomes += run_seed(args.bin_dir, seed, args.steps)
        say(f"after seed {seed}: {dict(outcomes)}")
    return 1 if outcomes["failed seeds"] or not outcomes["guarded"] else 0


if __name__ == "__main__":
    sys.exit(main())
