#!/usr/bin/env python3
"""Checks that deploy/compose.yaml forms a cluster, whose brokers keep their messages through failures and restarts.

Usage: compose_test.py BIN_DIR
It runs the image's entry point for each service in a separate network namespace, which needs root but no engine.
BIN_DIR must also have the programs of tests/go/build.sh. Exits with 77 if a prerequisite is missing.
"""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml
from containers import ROOT, SKIPPED
from harness import run, try_run, wait_for

FILE = ROOT / "deploy/compose.yaml"
BROKER = "go_example_broker"
BRIDGE = "services"
# A private mount namespace makes the service names resolve only inside the services.
ENTER = 'mount --bind "$1" /etc/hosts && hostname "$2" && shift 2 && exec "$@"'


def skip(why: str) -> None:
    print(f"skipped: {why}")
    sys.exit(SKIPPED)


class Networks:
    """Runs each service in its own network namespace, attached to a bridge in this process's namespace."""

    def __init__(self, programs: Path, work: Path, services: dict[str, Any]) -> None:
        self.services = services
        self.addresses = {service: f"10.7.40.{number}" for number, service in enumerate(self.services, 2)}
        self.programs, self.work = programs, work
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.ports: list[subprocess.Popen[bytes]] = []
        (work / "hosts").write_text("".join(
            f"{address} {name}\n" for service, address in self.addresses.items()
            for name in (service, *services[service].get("networks", {}).get("default", {}).get("aliases", []))),
            encoding="utf-8")
        ip("link set lo up")
        ip(f"link add {BRIDGE} type bridge")
        ip(f"addr add 10.7.40.1/24 dev {BRIDGE}")
        ip(f"link set {BRIDGE} up")
        for service, address in self.addresses.items():
            ip(f"netns add {service}")
            ip(f"link add {service} type veth peer name eth0 netns {service}")
            ip(f"link set {service} master {BRIDGE} up")
            ip(f"-n {service} addr add {address}/24 dev eth0")
            ip(f"-n {service} link set eth0 up")
            ip(f"-n {service} link set lo up")

    def up(self) -> None:
        for service, settings in self.services.items():
            if "profiles" not in settings:
                self.running[service] = self.start(service)
            for published in settings.get("ports", []):
                host, port, inside = published.split(":")
                self.ports.append(subprocess.Popen(["socat", f"TCP-LISTEN:{port},bind={host},fork,reuseaddr",
                                                    f"TCP:{self.addresses[service]}:{inside}"],
                                                   stderr=subprocess.DEVNULL))

    def start(self, service: str, *command: str, **variables: str) -> subprocess.Popen[bytes]:
        settings, data = self.services[service], str(self.work / service)
        is_broker = settings.get("image", "").startswith("kvorum-example-broker:")
        entrypoint = settings.get("entrypoint", [BROKER if is_broker else ROOT / "deploy/container-entrypoint.sh"])
        words = command or settings.get("command", ["controller"])
        for volume in settings.get("volumes", []):
            words = [word.replace(volume.split(":")[1], data) for word in words]
        environment = {**settings.get("environment", {}), "PATH": f"{self.programs}:/usr/bin:/bin:/usr/sbin:/sbin",
                       "KVORUM_DATA_DIR": data, **variables}
        with open(self.work / f"{service}.log", "wb") as log:
            return subprocess.Popen(
                ["ip", "netns", "exec", service, "unshare", "--uts", "--mount", "sh", "-c", ENTER, "sh",
                 self.work / "hosts", service, *entrypoint, *words],
                env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log)

    def log(self, service: str) -> str:
        return (self.work / f"{service}.log").read_text(encoding="utf-8")

    def run(self, service: str, *command: str, stdin: str = "") -> str:
        process = self.start(service, *command)
        process.communicate(stdin.encode(), timeout=90)
        print(f"{service}: {self.log(service)}")
        assert process.returncode == 0, f"{service} ended with {process.returncode}"
        return self.log(service)

    def is_ready(self, broker: str) -> bool:
        return try_run("curl", "--fail", "--noproxy", "*", f"{self.addresses[broker]}:9000/readyz").returncode == 0

    def kill(self, service: str) -> None:
        self.running.pop(service).kill()

    def stop(self, service: str) -> None:
        """Fails unless the service stops gracefully within its grace period."""
        self.running[service].terminate()
        grace_s = int(self.services[service]["stop_grace_period"].removesuffix("s"))
        assert self.running[service].wait(grace_s) == 0, self.log(service)

    def down(self) -> None:
        for process in (*self.running.values(), *self.ports):
            process.send_signal(signal.SIGKILL)
            process.wait()


def ip(arguments: str) -> None:
    subprocess.run(["ip", *arguments.split()], check=True)


def enter_network() -> None:
    """Re-executes this script in a namespace where it can create networks that are removed when it exits."""
    if "--inside" in sys.argv:
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)  # where `ip netns` keeps them
        return
    if not shutil.which("socat") or subprocess.run(["unshare", "--net", "--mount", "true"], check=False).returncode:
        skip("networks cannot be made here: that needs root, iproute2 and socat")
    os.execvp("unshare", ["unshare", "--net", "--mount", *sys.argv, "--inside"])


def restart_gracefully(engine: Networks) -> None:
    """Leaves the last leader down. Kvorum then elects broker 2 only if that presents the epoch that it has saved."""
    for broker in ("broker-1", "broker-2", "broker-3"):
        engine.stop(broker)
    # A process that stops before it has registered must keep the saved epoch.
    engine.running["broker-2"] = engine.start("broker-2", KVORUM_ENDPOINTS="127.0.0.1:7400")
    wait_for(lambda: "is listening" in engine.log("broker-2"), "the broker starts")
    assert not engine.is_ready("broker-2")
    engine.stop("broker-2")
    for broker in ("broker-1", "broker-2"):
        engine.running[broker] = engine.start(broker)


def try_out(engine: Networks, kvorumctl: Path) -> None:
    # Follow the instructions in the file's header comment.
    head = FILE.read_text(encoding="utf-8")
    [endpoints] = re.findall(r"^# +export KVORUM_ENDPOINTS=(.*)$", head, re.MULTILINE)

    def ctl(*arguments: str) -> Any:
        return json.loads(run(kvorumctl, "--endpoints", endpoints, "--timeout=30s", "-ojson", *arguments))

    # No service may bootstrap a cluster, because some engines start all services regardless of their profiles.
    for service, settings in engine.services.items():
        assert "init" not in settings.get("command", []), service
    engine.up()
    [init] = re.findall(r"^#.* run --rm admin (cluster init .*?)  +once$", head, re.MULTILINE)
    engine.run("admin", *init.split())
    engine.run("admin", *init.split())  # once more: it changes nothing
    wait_for(lambda: all(engine.is_ready(f"broker-{broker}") for broker in (1, 2, 3)), "the brokers are ready")
    ctl("topic", "create", "orders", "--replication-factor=3", "--min-insync-replicas=2", "--wait=applied")
    engine.run("client", "produce", "orders", stdin="before\n")
    assert engine.run("client", "consume", "orders") == "before\n"

    topic = ctl("topic", "get", "orders")
    leader = f"broker-{topic['partitions'][0]['leader']}"
    engine.kill(f"controller-{topic['header']['leader_id']}")
    engine.kill(leader)
    ctl("entry", "put", "key", "value")  # the host can write whichever controller leads
    engine.run("client", "produce", "orders", stdin="after\n")
    engine.running[leader] = engine.start(leader)
    wait_for(lambda: engine.is_ready(leader), "the broker is in sync")
    assert len(ctl("topic", "get", "orders")["partitions"][0]["isr"]) == 3

    restart_gracefully(engine)
    assert set(engine.run("client", "consume", "orders").splitlines()) == {"after"}  # a retry can store it twice


def main() -> None:
    programs = Path(sys.argv[1]).resolve()
    if not (programs / BROKER).exists():
        skip("the example broker needs Go")
    enter_network()
    services = yaml.safe_load(FILE.read_text(encoding="utf-8"))["services"]
    services["client"] = services["broker-2"] | {"profiles": ["client"], "volumes": []}
    with tempfile.TemporaryDirectory(prefix="kvorum-compose-") as work:
        engine = Networks(programs, Path(work), services)
        try:
            try_out(engine, programs / "kvorumctl")
        finally:
            engine.down()


if __name__ == "__main__":
    main()
