#!/usr/bin/env python3
"""Follows one use's path to production in one shell, on emulated hosts that each have their own network.

The test runs the `sh` blocks as they are. It does what the text asks the reader to do on other hosts, with the
variables and the `bash` blocks that the page shows.
Usage: production_test.py BIN_DIR brokers|etcd|services|kafka. Exits with 77 if it lacks root or a program.
"""
import os
import re
import shutil
import sys
from pathlib import Path

from harness import TOP, enter_network, run
from pages import read_page

sys.path.append(str(TOP / "tests/integration"))
import machines  # noqa: E402
import typed_manual  # noqa: E402

BIN = Path(sys.argv[1]).resolve()
CONTROLLERS = ["host-a", "host-b", "host-c"]
BROKERS = ["broker-1", "broker-2", "broker-3"]
NODES = ["node-a", "node-b"]
CLUSTER = "docs/operations/production.md"


class Hosts(machines.Machines):
    """Hosts on a bridge, so that all can listen on the same ports as real ones do."""

    def __init__(self, names: list[str]) -> None:
        self.addresses = {name: f"10.77.0.{number}" for number, name in enumerate(names, 1)}
        run("ip", "link", "add", "name", "switch", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", "10.77.0.100/24", "dev", "switch")
        super().__init__(str(BIN), names)
        for host in CONTROLLERS:  # the part of the archive's installation that is not emulated already
            self.write(host, "systemd/system/kvorum.service", typed_manual.read_file("deploy/systemd/kvorum.service"))
            self.on(host, "mkdir /etc/kvorum")

    def begin(self, name: str) -> None:
        lines = [f"{address} {host}\n" for host, address in self.addresses.items()]
        (machines.ROOT / "etc/hosts").write_text("".join(["127.0.0.1 localhost\n", *lines]), encoding="utf-8")
        with open("/proc/self/ns/net", "rb") as outside:
            enter_network()
            super().begin(name)
            os.setns(outside, os.CLONE_NEWNET)
        pid = (machines.ROOT / name / "pid").read_text(encoding="utf-8")
        run("ip", *f"link add name {name} up master switch type veth peer name eth0 netns {pid}".split())
        self.on(name, f"ip address add {self.addresses[name]}/24 dev eth0 && ip link set eth0 up")


def section_of(page: str, title: str) -> str:
    [section] = [text for text in read_page(page).split("\n## ") if text.startswith(f"{title}\n")]
    return section


def block_of(section: str, language: str) -> str:
    [block] = re.findall(rf"```{language}\n(.*?)\n```", section, re.DOTALL)
    return block


class Reader:
    def __init__(self, other_hosts: list[str]) -> None:
        self.hosts = Hosts(CONTROLLERS + other_hosts)
        self.shell = typed_manual.Shell(str(machines.HOME), machines.PATH)

    def type(self, text: str) -> None:
        blocks = typed_manual.read_blocks(text)
        assert blocks, text
        for block in blocks:
            self.shell.type_block(block)

    def start(self, host: str, folder: str, target: str, script: str) -> None:
        """Copies a folder of `pki` to the host, and runs a script there in the background."""
        self.hosts.on(host, f"mkdir -p {target} && cp {machines.HOME}/pki/{folder}/* {target}")
        self.hosts.write(host, "start.sh", f"set -ae\n{script}\n")
        self.hosts.on(host, "setsid bash /etc/start.sh >&2 &")

    def save_backup(self) -> None:
        """Runs the command of the backup service, with its user and its variables."""
        self.hosts.on("host-b", "install -d -o kvorum /var/lib/kvorum-backup && sudo -u kvorum env"
                      f" $(cat /etc/default/kvorum-backup) {TOP}/deploy/backup.sh /var/lib/kvorum-backup")
        self.shell.type_command("curl --silent --fail host-c:7402/metrics | grep ^kvorum_raft_epoch")


def follow_etcd() -> Reader:
    reader = Reader([])
    reader.type(read_page(CLUSTER) + read_page("docs/etcd/production.md"))
    return reader


def follow_brokers() -> Reader:
    page = "docs/development/production.md"
    reader, starting = Reader(BROKERS), section_of(page, "Start the brokers")
    (machines.ROOT / "tools/broker").symlink_to(BIN / "go_example_broker")
    before, after = read_page(page).split(starting)
    reader.type(read_page(CLUSTER) + before)
    for number, host in enumerate(BROKERS, 1):
        command = block_of(starting, "bash").replace("--id 1", f"--id {number}").replace("broker-1", host)
        reader.start(host, host, "/etc/broker/tls", f"{block_of(starting, 'ini')}\n{command}")
    reader.type(starting + after)
    reader.shell.type_command("export BROKER_ADDRESSES=broker-1:9000 && echo hello | broker produce orders")
    reader.shell.type_command("broker consume --group readers orders | grep hello")
    return reader


def follow_services() -> Reader:
    page = "docs/services/production.md"
    reader, starting = Reader(NODES), section_of(page, "Start the nodes")
    reader.type(read_page(CLUSTER) + read_page(page).split(starting)[0])
    installed = f"cd {TOP}/client/examples\nPATH={Path(sys.executable).parent}:$PATH\nPYTHONPATH={TOP}/client/python"
    for host in NODES:
        command = block_of(starting, "bash").replace("node-a", host)
        reader.start(host, "visits", "/etc/visits/tls", f"{installed}\n{block_of(starting, 'ini')}\n{command}")
    reader.type(starting)
    reader.shell.type_command("kvorumctl entry list --namespace shards | grep -e -of-60", patience_s=60)
    return reader


def follow_kafka() -> Reader:
    page = "docs/kafka/production.md"
    reader, starting = Reader(BROKERS), section_of(page, "Start the brokers")
    (machines.ROOT / "tools/java").symlink_to(os.path.realpath(shutil.which("java") or "java"))
    for tool in ("kafka-storage", "kafka-server-start"):
        (machines.ROOT / f"tools/{tool}.sh").symlink_to(Path(os.environ["KAFKA_TOOLS"], tool))
    controllers = section_of(page, "Start the controllers")
    reader.type(section_of(CLUSTER, "Issue certificates"))
    reader.shell.type_command(block_of(controllers, "bash"))
    before, after = starting.split(block_of(starting, "bash"))
    reader.type(controllers + before)
    cluster_id = reader.shell.type_command("echo $CLUSTER_ID").strip()
    for host in BROKERS:
        reader.start(host, host, "/etc/kafka", f"CLUSTER_ID={cluster_id}\n{block_of(starting, 'bash')}")
    reader.type(after.removeprefix("\n```") + section_of(CLUSTER, "Schedule backups"))
    return reader


def main(use: str) -> None:
    needed = {"brokers": str(BIN / "go_example_broker"), "etcd": "etcdctl", "kafka": "mvn"}.get(use)
    if needed and not shutil.which(needed):
        print(f"skipped: this test needs {needed}")
        sys.exit(typed_manual.SKIPPED)
    if use == "kafka" and "KAFKA_TOOLS" not in os.environ:  # the namespaces have no network for the download
        os.environ["KAFKA_TOOLS"] = run(TOP / "deploy/kafka/fetch.sh").strip()
    typed_manual.enter_namespaces()
    uses = {"brokers": follow_brokers, "etcd": follow_etcd, "services": follow_services, "kafka": follow_kafka}
    uses[use]().save_backup()


if __name__ == "__main__":
    main(sys.argv[2])
