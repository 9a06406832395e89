#!/usr/bin/env python3
"""Types every block of deploy/manual.md, in order, on machines to which just that has happened what each
procedure is for, while somebody writes all the time. Afterwards nothing acknowledged may be missing.

Usage: manual_test.py BIN_DIR. Exits with 77 if it may not make networks.
"""

import json
import re
import subprocess
import sys

import machines
import steady_writer
import typed_manual
from typed_manual import wait_until

CONTROLLERS = ("host-a", "host-b", "host-c")
SPARES = ("host-d", "host-e", "host-f")
BROKERS = ("broker-1", "broker-2", "broker-3")
ENDPOINTS = ",".join(f"{host}:7400" for host in CONTROLLERS + SPARES)
ENVIRONMENT = typed_manual.SANITIZERS | {"PATH": machines.PATH, "KVORUM_ENDPOINTS": ENDPOINTS}
LOST_AFTER_MS = 10_000  # a disk that was heard since is not taken for lost

CONTROLLER_UNIT = typed_manual.read_file("deploy/systemd/kvorum.service")
BROKER_UNIT = """[Service]
ExecStart=/usr/bin/demo_broker --id {number} --endpoints {endpoints} --print-updates 0
User=kvorum
StateDirectory=broker
"""
# The manual must fit the data-dir that the package comes with.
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


class Night:
    """What happens to the machines before each procedure."""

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
        wait_until(lambda: ctl("broker", "list").count(" active ") == len(BROKERS), "all brokers are active")
        self.make_topic()
        self.writer = steady_writer.Writer(ENVIRONMENT)
        self.writer.start()

    def make_topic(self) -> None:
        ctl("topic", "create", "orders", "--partitions", "3", "--replication-factor", "3")

    def kill(self, host: str) -> None:
        """The machine has no power any more."""
        self.machines.on(host, "kill -9 $(cat /run/kvorum.pid); until [ -e /run/kvorum.code ]; do sleep 0.05; done")

    def silence_of(self, node_id: int) -> int:
        quorum = json.loads(ctl("-o", "json", "quorum", "describe"))
        return max(int(voter.get("last_heard_age_ms", 0)) for voter in quorum["voters"] if voter["node_id"] == node_id)

    def before_p2(self) -> None:
        """host-b has started again without its disk."""
        self.kill("host-b")
        self.machines.on("host-b", "umount /var/lib && systemctl start kvorum")

    def before_p3(self) -> None:
        """The disk of host-b is lost."""
        self.kill("host-b")
        self.machines.on("host-b", "rm -rf /var/lib/kvorum/*")
        wait_until(lambda: self.silence_of(2) > LOST_AFTER_MS, "the leader misses node 2")

    def before_p4(self) -> None:
        """Somebody else has filled two of three disks."""
        for host in ("host-b", "host-c"):
            self.machines.on(host, "mkdir -p /var/lib/cores; cat /dev/zero >/var/lib/cores/core.4711 || true")
        wait_until(lambda: "ONLY DELETIONS WORK" in ctl("status"), "the leader knows of the full disks")

    def before_p5(self) -> None:
        """Two of three disks are lost. Node 1 leads, so it has whatever was acknowledged."""
        ctl("quorum", "transfer-leadership", "--node-id", "1")
        for host in ("host-b", "host-c"):
            self.kill(host)
            self.machines.on(host, "rm -rf /var/lib/kvorum/*")

    def before_p7(self) -> None:
        """All disks are lost, and just before somebody had saved a backup again."""
        self.writer.pause()
        for backup in machines.HOME.glob("*.backup"):
            ctl("backup", "save", str(backup))
        for host in CONTROLLERS:
            self.kill(host)
            self.machines.on(host, "rm -rf /var/lib/kvorum/*")

    def before_p8(self) -> None:
        """There is a new release."""
        self.writer.resume()
        (machines.HOME / "kvorum_1.1_amd64.deb").write_text("kvorum (1.1)", encoding="utf-8")

    def before_p11(self) -> None:
        """These brokers copy no data, so since the restore none is in sync with the leader it got."""
        ctl("topic", "delete", "orders")
        self.make_topic()


def check_links(manual: str) -> None:
    """Alerts and other pages name procedures."""
    for page in (typed_manual.TOP / "deploy").rglob("*.*"):
        for anchor in re.findall(r"manual\.md#(\w+)", page.read_text(encoding="utf-8", errors="replace")):
            if f'<a id="{anchor}"></a>' not in manual:
                sys.exit(f"{page}: the manual has no {anchor}")


def main() -> None:
    typed_manual.enter_namespaces()
    manual = typed_manual.read_file("deploy/manual.md")
    check_links(manual)
    night = Night(sys.argv[1])
    shell = typed_manual.Shell(str(machines.HOME), machines.PATH)
    for section in manual.split("\n## ")[1:]:
        title = section.splitlines()[0]
        if title == "With Compose":  # tests/deploy/compose_manual_test.py types it
            continue
        print(f"\n== {title}", flush=True)
        procedure = re.match(r"P\d+", title)
        if procedure is not None:
            getattr(night, f"before_{procedure[0].lower()}", lambda: None)()
        for block in typed_manual.read_blocks(section):
            shell.type_block(block)
    night.writer.pause()
    night.writer.check()
    if "writes work; 1 more controller may fail" not in (verdict := ctl("status")):
        sys.exit(f"at the end it does not stand as it stood: {verdict}")


if __name__ == "__main__":
    main()
