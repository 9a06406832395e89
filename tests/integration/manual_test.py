#!/usr/bin/env python3
"""Runs the Debian runbooks of docs/operations, each after causing the failure that it repairs.

A client writes throughout, and no acknowledged write may be missing at the end.
Usage: manual_test.py BIN_DIR. Exits with 77 if it may not make networks.
"""

import json
import re
import subprocess
import sys

import machines
import steady_writer
import typed_manual
from harness import wait_for

CONTROLLERS = ("host-a", "host-b", "host-c")
SPARES = ("host-d", "host-e", "host-f")
BROKERS = ("broker-1", "broker-2", "broker-3")
ENDPOINTS = ",".join(f"{host}:7400" for host in CONTROLLERS + SPARES)
ENVIRONMENT = typed_manual.SANITIZERS | {"PATH": machines.PATH, "KVORUM_ENDPOINTS": ENDPOINTS}
LOST_AFTER_MS = 10_000  # a disk with more recent contact is not considered lost

CONTROLLER_UNIT = typed_manual.read_file("deploy/systemd/kvorum.service")
[BACKUP_DIRECTORY] = re.findall(r"^ExecStart=\S+/backup.sh (\S+)$",
                                typed_manual.read_file("deploy/systemd/kvorum-backup.service"), re.MULTILINE)
BROKER_UNIT = """[Service]
ExecStart=/usr/bin/demo_broker --id {number} --endpoints {endpoints} --print-updates 0
User=kvorum
StateDirectory=broker
"""
# The runbooks must match the data-dir that the package configures.
[DATA_DIR] = re.findall(r"^data-dir.*", typed_manual.read_file("deploy/debian/kvorumd.toml"), re.MULTILINE)
SETTINGS = DATA_DIR + """
node-id = "{number}"
client-listener = "{host}:7400"
controller-listener = "{host}:7401"
controller-advertised = "{host}:7401"
http-listener = "{host}:7402"
"""


def ctl(*words: str) -> str:
    return subprocess.run(["kvorumctl", "--timeout", "30s", *words], check=True, text=True, stdout=subprocess.PIPE,
                          env=ENVIRONMENT).stdout


def poll(*words: str) -> str:
    """Like `ctl`, but returns nothing if the command fails, as it does when a controller is slow to answer."""
    try:
        return ctl(*words)
    except subprocess.CalledProcessError:
        return ""


class Night:
    """Prepares the machines for each runbook, usually by causing a failure."""

    def __init__(self, programs: str) -> None:
        self.machines = machines.Machines(programs, [*CONTROLLERS, *SPARES, *BROKERS])
        for number, host in enumerate(CONTROLLERS + SPARES, 1):
            self.machines.write(host, "systemd/system/kvorum.service", CONTROLLER_UNIT)
            self.machines.write(host, "kvorum/kvorumd.toml", SETTINGS.format(number=number, host=host))
        for host in CONTROLLERS:
            self.machines.on(host, "systemctl start kvorum")
        (machines.HOME / "deploy").symlink_to(typed_manual.TOP / "deploy")
        subprocess.run(["kvorumctl", "cluster", "init", "--cluster-id", "prod"], check=True,
                       env=ENVIRONMENT | {"KVORUM_ENDPOINTS": ",".join(f"{host}:7400" for host in CONTROLLERS)})
        for number, host in enumerate(BROKERS, 1):
            self.machines.write(host, "systemd/system/broker.service",
                                BROKER_UNIT.format(number=number, endpoints=ENDPOINTS))
            self.machines.on(host, "systemctl start broker")
        wait_for(lambda: poll("broker", "list").count(" active ") == len(BROKERS), "all brokers are active")
        self.make_topic()
        self.writer = steady_writer.Writer(ENVIRONMENT)
        self.writer.start()

    def make_topic(self) -> None:
        ctl("topic", "create", "orders", "--partitions", "3", "--replication-factor", "3")

    def kill(self, host: str) -> None:
        """Simulates a power loss on the machine."""
        self.machines.on(host, "kill -9 $(cat /run/kvorum.pid); until [ -e /run/kvorum.code ]; do sleep 0.05; done")

    def run_backup_timer(self, host: str) -> None:
        self.machines.on(host, f"KVORUM_ENDPOINTS={host}:7400 {typed_manual.TOP}/deploy/backup.sh {BACKUP_DIRECTORY}")

    def silence_of(self, node_id: int) -> int:
        voters = json.loads(poll("-o", "json", "quorum", "describe") or "{}").get("voters", [])
        ages = [int(voter.get("last_heard_age_ms", 0)) for voter in voters if voter["node_id"] == node_id]
        return max(ages, default=0)

    def unmount_disk(self) -> None:
        """All hosts save a backup, which soon becomes outdated. Then host-b restarts without its disk."""
        for host in CONTROLLERS:
            self.run_backup_timer(host)
        self.kill("host-b")
        self.machines.on("host-b", "umount /var/lib && systemctl start kvorum")

    def lose_one_disk(self) -> None:
        """The disk of host-b is lost."""
        self.kill("host-b")
        self.machines.on("host-b", "rm -rf /var/lib/kvorum/*")
        wait_for(lambda: self.silence_of(2) > LOST_AFTER_MS, "the leader misses node 2")

    def fill_two_disks(self) -> None:
        """Fills two of the three disks with unrelated files."""
        for host in ("host-b", "host-c"):
            self.machines.on(host, "mkdir -p /var/lib/cores; cat /dev/zero >/var/lib/cores/core.4711 || true")
        wait_for(lambda: "Only deletions work" in poll("status"), "the leader knows of the full disks")

    def lose_two_disks(self) -> None:
        """Two of three disks are lost. Node 1 is the leader, so it has every acknowledged write."""
        ctl("quorum", "transfer-leadership", "--node-id", "1")
        for host in ("host-b", "host-c"):
            self.kill(host)
            self.machines.on(host, "rm -rf /var/lib/kvorum/*")

    def lose_all_disks(self) -> None:
        """All data directories are lost. Only the timer's latest backup on host-b has every write."""
        (machines.HOME / "restore.backup").write_bytes((machines.HOME / "prod.backup").read_bytes())
        ctl("entry", "put", "latest", "kept")
        self.writer.pause()
        self.run_backup_timer("host-b")
        for host in CONTROLLERS:
            self.kill(host)
            self.machines.on(host, "rm -rf /var/lib/kvorum/*")

    def provide_packages(self) -> None:
        """Provides the packages of a new release."""
        self.writer.resume()
        for version in ("0.7.0", "0.8.0"):
            (machines.HOME / f"kvorum_{version}_amd64.deb").write_text(f"kvorum ({version})", encoding="utf-8")

    def recreate_topic(self) -> None:
        """Recreates the topic. These brokers copy no data, so after the restore none catches up with its leader."""
        ctl("topic", "delete", "orders")
        self.make_topic()

    def empty_broker(self) -> None:
        """These brokers report no sizes, so their replicas move only by count."""
        ctl("topic", "set-replicas", "orders", "2", "--wait", "finished")
        ctl("broker", "remove", "3", "--by-count", "--wait", "finished")


# Page, section, and the method that prepares the machines, in the order in which they run.
RUNBOOKS = (
    ("troubleshooting", "First steps", None),
    ("troubleshooting", "A controller is down", Night.unmount_disk),
    ("membership", "Replace a lost disk", Night.lose_one_disk),
    ("troubleshooting", "A disk is full", Night.fill_two_disks),
    ("disaster-recovery", "Recover from a lost majority", Night.lose_two_disks),
    ("backup", "Save a backup", None),
    ("backup", "Restore a backup", Night.lose_all_disks),
    ("upgrade", "Upgrade the controllers", Night.provide_packages),
    ("upgrade", "Roll back", None),
    ("upgrade", "Raise the metadata level", None),
    ("membership", "Grow to five controllers", None),
    ("membership", "Shrink to three controllers", None),
    ("membership", "Move a controller", None),
    ("brokers", "Restart a broker", Night.recreate_topic),
    ("brokers", "Remove a broker", Night.empty_broker),
    ("backup", "Test a backup", None),
)
# These are run in tests/{deploy,kubernetes,manual} and by secured_manual_test.py.
TESTED_ELSEWHERE = ("docker", "kubernetes", "production", "security")


def read_all_runbooks() -> dict[tuple[str, str], list[typed_manual.Block]]:
    pages = [path.stem for path in (typed_manual.TOP / "docs/operations").glob("*.md")]
    runbooks = {(page, title): blocks for page in pages if page not in TESTED_ELSEWHERE
                for title, blocks in typed_manual.read_runbooks(page).items()}
    if mismatched := set(runbooks) ^ {(page, title) for page, title, _ in RUNBOOKS}:
        sys.exit(f"RUNBOOKS must list exactly the sections that have sh blocks; check {sorted(mismatched)}")
    return runbooks


def run_all(night: Night, runbooks: dict[tuple[str, str], list[typed_manual.Block]]) -> None:
    shell = typed_manual.Shell(str(machines.HOME), machines.PATH)
    for page, title, prepare in RUNBOOKS:
        if (page, title) not in runbooks:
            continue
        print(f"\n== {page}: {title}", flush=True)
        if prepare is not None:
            getattr(night, prepare.__name__)()
        for block in runbooks[page, title]:
            shell.type_block(block)
    night.writer.pause()
    night.writer.check()
    if "kept" not in ctl("entry", "get", "latest"):
        sys.exit("the restore did not use the newest backup")
    if "quorum healthy, fault tolerance 1" not in (verdict := ctl("status")):
        sys.exit(f"at the end it does not stand as it stood: {verdict}")


if __name__ == "__main__":
    typed_manual.enter_namespaces()
    run_all(Night(sys.argv[1]), read_all_runbooks())
