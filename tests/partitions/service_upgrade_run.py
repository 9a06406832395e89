#!/usr/bin/python3
"""Upgrades the controllers of a release one at a time, and then the metadata level, under traffic from its clients.

Usage: service_upgrade_run.py BIN_DIR OLD_CHECKOUT
OLD_CHECKOUT has the sources of one of these releases, and its programs in build/release/bin:

    26a62a8    Level 8. The example service runs, and its nodes are upgraded last.
    e0677a9    Level 9. All four libraries run, and stay old. This also needs demo_broker and node_driver, and the
               output of client/java/build.sh in build/java.
    6ca4fa0    Level 10, in the same way.
"""
import ctypes
import os
import signal
import sys
from pathlib import Path

from example_service import KEYS, ExampleService
from fleet import Fleet
from harness import Process, Quorum, say, wait_for
from old_release import OldRelease, read_level
from old_traffic import upgrade_under_old_clients


def stop_old_node(node: Process) -> None:
    """Signals the main thread, because the client of release 0.3 misses a SIGTERM that another thread receives."""
    assert ctypes.CDLL(None).tgkill(node.popen.pid, node.popen.pid, signal.SIGTERM) == 0, node
    assert node.wait() == 0, node


def upgrade_controllers(quorum: Quorum, bin_dir: Path, level: int | None = None) -> None:
    """Raises the metadata level to `level`, or else to the newest."""
    quorum.bin_dir = bin_dir
    for controller in quorum.addresses:
        assert quorum.nodes[controller].stop() == 0
        quorum.start(controller)
        quorum.wait_until_ready()
    level = level or quorum.ctl("feature", "list")["features"][0]["max_supported_level"]
    wait_for(lambda: quorum.try_ctl("feature", "upgrade", f"metadata.version={level}").returncode == 0, "the new level")
    say(f"the controllers are at level {level}")


def upgrade(quorum: Quorum, service: ExampleService, bin_dir: Path) -> None:
    grants = [service.ask_owner("GET", key) for key in KEYS]
    upgrade_controllers(quorum, bin_dir, 9)
    assert [service.ask_owner("GET", key) for key in KEYS] == grants, "a shard has changed its owner or token"
    for old in (1, 2, 3):
        service.start(old + 3, quorum.endpoints)
        service.await_shares(*range(old, old + 4))
        stop_old_node(service.nodes[old])
        quorum.ctl("broker", "unregister", str(old), "--yes")
    service.await_shares(4, 5, 6)


def upgrade_example_service(quorum: Quorum, bin_dir: Path, old: Path) -> None:
    service = ExampleService(quorum)
    for node in (1, 2, 3):
        service.nodes[node] = quorum.spawn(
            old / "client/examples/sharded_service.py", str(node), service.addresses[node].split(":")[1],
            env={**os.environ, "PYTHONPATH": str(old / "client/python"), "KVORUM_ENDPOINTS": quorum.endpoints})
    wait_for(Fleet(quorum).active_brokers, service.nodes[1])
    service.create_topic()
    service.await_shares(1, 2, 3)
    with service.traffic("GET"):  # the old example stores nothing
        upgrade(quorum, service, bin_dir)
    assert "data plane healthy" in quorum.ctl_text("status")
    say(f"upgraded; the slowest request took {service.longest_wait_s * 1000:.0f} ms")


def main(bin_dir: Path, old: Path) -> None:
    with Quorum(old / "build/release/bin") as quorum:
        if read_level(quorum) == 8:
            upgrade_example_service(quorum, bin_dir, old)
        else:
            upgrade_under_old_clients(quorum, OldRelease(quorum, old), lambda: upgrade_controllers(quorum, bin_dir))


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
