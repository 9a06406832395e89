#!/usr/bin/env python3
"""Upgrades a cluster of level 10 under traffic from that release's clients, and then serves a tenant beside them.

Usage: tenant_upgrade_run.py BIN_DIR OLD_CHECKOUT
OLD_CHECKOUT has the sources of 6ca4fa0, and its kvorumd and kvorumctl in build/release/bin.
"""
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from fleet import Fleet
from harness import Quorum, call_etcd, run, say, wait_for
from old_release import OldPython, SharedMember
from old_traffic import LEASE_S, SHARDS, TRAITS, entry_traffic, lock_traffic

CREATE = ("tenant", "create", "shop", "--principal=User:ANONYMOUS")
UPGRADE = ("feature", "upgrade", "metadata.version=11")
PUTS = 100  # through each controller
VALUE = b"tenant's value " * 10_000


def lead(quorum: Quorum, node: int) -> None:
    def leads() -> bool:
        quorum.try_ctl("quorum", "transfer-leadership", f"--node-id={node}")
        return quorum.leader() == node

    wait_for(leads, f"controller {node} leads")


def await_old_write(old: OldPython) -> None:
    before = old.get("entry-1")
    wait_for(lambda: old.get("entry-1") != before, "the old node writes")


def upgrade_controller(quorum: Quorum, node: int, etcd: dict[int, str]) -> None:
    assert quorum.nodes[node].stop() == 0
    quorum.start(node, f"--etcd-listener={etcd[node]}")
    quorum.wait_until_ready()


def check_mixed_cluster(quorum: Quorum, old: OldPython, etcd: dict[int, str]) -> None:
    """Controller 1 is new. Under either kind of leader, writes must work and tenants must be refused."""
    for leader in (1, 2):
        lead(quorum, leader)
        await_old_write(old)
        assert quorum.ctl("status")["tenants"] == []
        assert quorum.try_ctl(*UPGRADE).returncode != 0
        refusal = quorum.try_ctl(*CREATE)
        assert refusal.returncode != 0 and (leader != 1 or "metadata.version" in refusal.stderr), refusal
        wait_for(lambda: "kvorumctl" in call_etcd(etcd[1], "kv/put", key=b"early")["message"], "an error with advice")
    say("the mixed cluster works at level 10")


def serve_tenant(quorum: Quorum, old: OldPython, etcd: dict[int, str]) -> None:
    def write(address: str) -> list[int]:
        wait_for(lambda: "header" in call_etcd(address, "kv/range", key=b"a"), "the member knows the tenant")
        return [int(call_etcd(address, "kv/put", key=address.encode(), value=VALUE)["header"]["revision"])
                for _ in range(PUTS)]

    watch = quorum.spawn(*old.ctl_command("watch"))
    quorum.ctl(*CREATE)
    with ThreadPoolExecutor(len(etcd)) as pool:
        revisions = sorted(revision for own in pool.map(write, etcd.values()) for revision in own)
    assert revisions == list(range(2, 2 + len(etcd) * PUTS)), revisions
    await_old_write(old)
    run(*old.ctl_command("entry", "put", "after-the-tenant"))
    watch.expect("after-the-tenant")
    assert not watch.find("tenant's value|shop|unknown"), watch
    for command in (["status"], ["history"]):
        run(*old.ctl_command(*command))
    assert quorum.try_ctl("feature", "downgrade", "metadata.version=10").returncode != 0
    say("the tenant is served beside the old clients")


def main(bin_dir: Path, checkout: Path) -> None:
    with Quorum(checkout / "build/release/bin") as quorum:
        old, fleet = OldPython(quorum, checkout), Fleet(quorum)
        node = SharedMember(quorum, 1, old.drivers["python"], LEASE_S, quorum.endpoints, False, TRAITS)
        fleet.members.append(node)
        fleet.create_shards(SHARDS)
        fleet.await_shares(node, count=SHARDS)
        etcd = {controller: quorum.free_address() for controller in quorum.addresses}
        with entry_traffic([node], old), lock_traffic(old):
            grants = node.owned(count=SHARDS)
            quorum.bin_dir = bin_dir
            upgrade_controller(quorum, 1, etcd)
            check_mixed_cluster(quorum, old, etcd)
            for controller in (2, 3):
                upgrade_controller(quorum, controller, etcd)
            wait_for(lambda: quorum.try_ctl(*UPGRADE).returncode == 0, "level 11")
            serve_tenant(quorum, old, etcd)
            assert node.owned(count=SHARDS) == grants, f"a shard has a new token: {fleet}"
        node.stop()


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
