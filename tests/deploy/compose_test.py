#!/usr/bin/env python3
"""Checks that deploy/compose.yaml forms a cluster of three, and that the host can write whichever node leads.

Usage: compose_test.py BIN_DIR [--containers]
With --containers, it uses podman-compose or docker compose and the images built by deploy/image.sh. Otherwise it runs
the image's entry point for each service in a separate network namespace, which needs root but no engine.
Exits with 77 if a prerequisite is missing.
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Protocol

import yaml
from containers import ROOT, SKIPPED, check_health, repeat, serve_docker_api

FILE = ROOT / "deploy/compose.yaml"
PROJECT = "kvorum-test"
BRIDGE = "services"
# A private mount namespace makes the service names resolve only inside the services.
ENTER = 'mount --bind "$1" /etc/hosts && hostname "$2" && shift 2 && exec "$@"'


def skip(why: str) -> None:
    print(f"skipped: {why}")
    sys.exit(SKIPPED)


class Engine(Protocol):
    def up(self) -> None: ...
    def run(self, service: str, *command: str) -> None: ...
    def kill(self, service: str) -> None: ...
    def down(self) -> None: ...


class Containers:
    def __init__(self, work: Path, cleanup: contextlib.ExitStack) -> None:
        docker = subprocess.run(["docker", "compose", "version"], capture_output=True, check=False).returncode == 0
        if not docker and not shutil.which("podman-compose"):
            skip("neither podman-compose nor docker compose is installed")
        if docker and shutil.which("podman"):  # deploy/image.sh prefers Podman, so the images are there
            os.environ["DOCKER_HOST"] = serve_docker_api(work, cleanup)
            repeat(lambda: check_health(PROJECT), cleanup)
        program = ["docker", "compose"] if docker else ["podman-compose"]
        self.compose = [*program, "-p", PROJECT, "-f", str(FILE)]

    def up(self) -> None:
        subprocess.run([*self.compose, "up", "-d"], check=True)

    def run(self, service: str, *command: str) -> None:
        subprocess.run([*self.compose, "run", "--rm", "--no-deps", service, *command], check=True)

    def kill(self, service: str) -> None:
        subprocess.run([*self.compose, "stop", "-t", "0", service], check=True)

    def down(self) -> None:
        subprocess.run([*self.compose, "down", "--volumes"], check=False)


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

    def start(self, service: str, *command: str) -> subprocess.Popen[bytes]:
        settings = self.services[service]
        entrypoint = settings.get("entrypoint", [str(ROOT / "deploy/container-entrypoint.sh")])
        environment = {**settings.get("environment", {}), "PATH": f"{self.programs}:/usr/bin:/bin:/usr/sbin:/sbin",
                       "KVORUM_DATA_DIR": str(self.work / service)}
        with open(self.work / f"{service}.log", "wb") as log:
            return subprocess.Popen(
                ["ip", "netns", "exec", service, "unshare", "--uts", "--mount", "sh", "-c", ENTER, "sh",
                 str(self.work / "hosts"), service, *entrypoint,
                 *(command or settings.get("command", ["controller"]))],
                env=environment, stdout=log, stderr=log)

    def run(self, service: str, *command: str) -> None:
        code = self.start(service, *command).wait(timeout=90)
        output = (self.work / f"{service}.log").read_text(encoding="utf-8")
        print(f"{service}: {output}")
        assert code == 0, f"{service} ended with {code}"

    def kill(self, service: str) -> None:
        self.running.pop(service).kill()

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


def try_out(engine: Engine, kvorumctl: Path) -> None:
    # Follow the instructions in the file's header comment.
    head = FILE.read_text(encoding="utf-8")
    [endpoints] = re.findall(r"^# +export KVORUM_ENDPOINTS=(.*)$", head, re.MULTILINE)

    def ctl(*arguments: str) -> str:
        print("$ kvorumctl", *arguments, flush=True)
        return subprocess.check_output([kvorumctl, "--endpoints", endpoints, "--timeout", "30s", *arguments],
                                       text=True)

    # No service may bootstrap a cluster, because some engines start all services regardless of their profiles.
    for service, settings in yaml.safe_load(head)["services"].items():
        assert "init" not in settings.get("command", []), service
    engine.up()
    [init] = re.findall(r"^#.* run --rm admin (cluster init .*?)  +once$", head, re.MULTILINE)
    engine.run("admin", *init.split())
    engine.run("admin", *init.split())  # once more: it changes nothing
    ctl("entry", "put", "before", "1")
    leader = json.loads(ctl("-o", "json", "status"))["leader_id"]
    engine.kill(f"controller-{leader}")
    ctl("entry", "put", "after", "2")
    assert ctl("entry", "get", "before", "--raw").strip() == "1"
    ctl("topic", "create", "orders", "--partitions", "3", "--replication-factor", "3", "--wait", "applied")
    print(ctl("status"))


def main() -> None:
    programs = Path(sys.argv[1]).resolve()
    containers = "--containers" in sys.argv
    if not containers:
        enter_network()
    with tempfile.TemporaryDirectory(prefix="kvorum-compose-") as work, contextlib.ExitStack() as cleanup:
        engine: Engine
        if containers:
            engine = Containers(Path(work), cleanup)
        else:
            engine = Networks(programs, Path(work), yaml.safe_load(FILE.read_text(encoding="utf-8"))["services"])
        try:
            try_out(engine, programs / "kvorumctl")
        finally:
            engine.down()


if __name__ == "__main__":
    main()
