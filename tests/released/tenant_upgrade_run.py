#!/usr/bin/env python3
"""Sets up tenants with release 0.7.0 as its manual does, and upgrades the cluster step by step.

After each step, every client keeps its access. A command whose default has changed must work, or name the next step.

Usage: tenant_upgrade_run.py BIN_DIR OLD_BIN_DIR     OLD_BIN_DIR has the programs of b18b0da
"""
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from harness import Controllers, Sandbox, call_etcd, enter_network, say, wait_for

PORTS = {"mixed": 24101, "private": 24102, "authority": 24103, "readable": 24104}
FLAG = "--allow-anonymous"


class Cluster(Controllers):
    def node_flags(self, node: int) -> Sequence[str]:
        return [f"--etcd-listener=127.0.0.1:{24000 + node}", "--etcd-tenant-ports=24101-24109",
                f"--etcd-port-offset={10 * node}"]

    def roll(self, programs: Path, node: int) -> None:
        self.bin_dir = programs
        assert self.nodes[node].stop() == 0
        self.start(node)
        self.wait_until_ready()

    def refuses(self, step: str, *words: str | Path) -> None:
        result = self.try_ctl(*words)
        assert result.returncode != 0 and step in result.stderr, result

    def open_tenants(self) -> list[str]:
        status = self.try_ctl("status").stdout
        return [name for name in PORTS if f"Tenant {name} has a password" in status]


def call(tenant: str, path: str, token: str = "", /, node: int = 1, **fields: object) -> Any:
    def attempt() -> Any:
        try:
            response = call_etcd(f"127.0.0.1:{PORTS[tenant] + 10 * node}", path, token, **fields)
        except OSError:
            return None
        return None if "no leader" in response.get("message", "") else response

    return wait_for(attempt, f"the port of {tenant} serves")


def set_up(cluster: Cluster, password: str) -> dict[str, str]:
    """Returns a token for each tenant that has a password."""
    folder = cluster.box.folder
    cluster.ctl_text("tls", "dev-certificates", folder / "tls", "--controllers=1")
    for name, port in PORTS.items():
        flags = ["--principal=User:app", password] if name == "private" else ["--principal=User:ANONYMOUS"]
        cluster.ctl("tenant", "create", name, f"--port={port}", *flags)
    cluster.ctl("tenant", "alter", "authority", f"--client-ca={folder}/tls/admin/ca.crt")
    cluster.ctl("tenant", "bind", "readable", "--principal=User:ANONYMOUS", "--read-only")
    for name in "mixed", "readable":
        cluster.ctl("tenant", "bind", name, "--principal=User:app", password)
    return {name: call(name, "auth/authenticate", name="app", password="secret")["token"]
            for name in ("mixed", "private", "readable")}


def assert_access_is_kept(tokens: dict[str, str]) -> None:
    for node in 1, 2, 3:
        for name, token in tokens.items():
            assert "header" in call(name, "kv/put", token, node, key=b"key"), (name, node)
        strangers = {name: ["header" in call(name, path, node=node, key=b"key") for path in ("kv/range", "kv/put")]
                     for name in PORTS}
        assert strangers == {"mixed": [True, True], "private": [False, False], "authority": [True, True],
                             "readable": [True, False]}, (strangers, node)
    lists = [call("mixed", "cluster/member/list", node=node)["members"] for node in (1, 2, 3)]
    ids = [[member["ID"] for member in members] for members in lists]
    assert ids[0] == ids[1] == ids[2], ids


def check_changed_defaults(cluster: Cluster, password: str, export: Path) -> None:
    cluster.ctl("tenant", "bind", "mixed", "--principal=User:app", password)  # as a deployment repeats it
    cluster.refuses(FLAG, "tenant", "bind", "mixed", "--principal=User:new", password)
    cluster.refuses(FLAG, "tenant", "bind", "private", "--principal=User:ANONYMOUS")
    cluster.ctl("tenant", "export", "private", export)
    cluster.refuses(FLAG, "tenant", "import", "mixed", export, "--replace", "--yes")
    assert cluster.open_tenants() == ["mixed", "authority"]


def check_new_level(cluster: Cluster, password: str) -> None:
    for name in "mixed", "authority":
        cluster.ctl("tenant", "alter", name, FLAG)
    assert not cluster.open_tenants()
    assert "lacks the passwords of User:app" in cluster.ctl_text("tenant", "describe", "private")
    cluster.ctl("tenant", "bind", "private", "--principal=User:app", password)
    assert "lacks the passwords" not in cluster.ctl_text("tenant", "describe", "private")


def main(new: Path, old: Path) -> None:
    enter_network()
    with Sandbox() as box:
        (box.folder / "password").write_text("secret", encoding="utf-8")
        password = f"--password-file={box.folder}/password"
        export, backup = box.folder / "export", box.folder / "backup"
        cluster = Cluster(box, old)
        cluster.init()
        tokens = set_up(cluster, password)
        cluster.ctl("backup", "save", backup)
        cluster.ctl("tenant", "export", "mixed", export)

        cluster.roll(new, 3)
        for leader in 3, 1:
            cluster.ctl("quorum", "transfer-leadership", f"--node-id={leader}")
            cluster.ctl("tenant", "bind", "private", "--principal=User:later", password)
            assert_access_is_kept(tokens)
        cluster.refuses("Upgrade all controllers", "tenant", "import", "mixed", export, "--replace", "--yes")
        cluster.ctl("tenant", "unbind", "private", "--principal=User:later")
        say("a mixed cluster keeps all access")

        for node in 2, 1:
            cluster.roll(new, node)
        check_changed_defaults(cluster, password, export)
        cluster.refuses("metadata.version=13", "tenant", "alter", "mixed", FLAG)
        assert_access_is_kept(tokens)
        cluster.ctl("feature", "upgrade", "metadata.version=13")
        check_new_level(cluster, password)
        assert_access_is_kept(tokens)
        say("level 13 keeps all access")

        cluster.restore(backup)
        assert "cluster resume" in cluster.try_ctl("status").stdout
        cluster.ctl("cluster", "resume")
        assert_access_is_kept(tokens)
        say("a backup of 0.7.0 keeps all access")


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
