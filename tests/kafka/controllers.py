"""The two kinds of controller quorum that brokers can run on. Both number their nodes from 9001."""
import abc
import base64
import json
import re
import urllib.request
from pathlib import Path
from typing import Any, Mapping, Sequence

from processes import NEWEST, Sandbox, kafka_bin, run
from security import password_of

FIRST_ID = 9001
CLUSTER_ID = "a3ZvcnVtLWthZmthLXRlcw"


def kafka_uuid(number: int) -> str:
    return base64.urlsafe_b64encode(b"test" + number.to_bytes(12, "big")).decode().rstrip("=")


class Controllers(abc.ABC):
    def __init__(self, box: Sandbox, size: int) -> None:
        self.box = box
        self.kafka_addresses = {node: box.free_address() for node in range(FIRST_ID, FIRST_ID + size)}
        self.nodes: dict[int, Any] = {}

    @abc.abstractmethod
    def start(self, node: int) -> None:
        """Starts or restarts one controller."""

    @abc.abstractmethod
    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        """Starts all controllers and creates a cluster with the features of a Kafka release."""

    @abc.abstractmethod
    def broker_config(self, static_voters: bool) -> str:
        """Returns the lines that point a broker at this quorum."""


class Kraft(Controllers):
    TEST_SETTINGS = {"controller.quorum.append.linger.ms": "1", "auto.leader.rebalance.enable": "false"}

    def __init__(self, box: Sandbox, size: int, settings: Mapping[str, str] = TEST_SETTINGS,
                 environment: Sequence[str] = ()) -> None:
        super().__init__(box, size)
        self._settings, self._environment = settings, environment

    def _properties(self, node: int, min_insync_replicas: int) -> Path:
        return self.box.write_properties(f"controller-{node}", {
            "process.roles": "controller", "node.id": node, "log.dirs": self.box.folder / f"controller-{node}",
            "listeners": f"CONTROLLER://{self.kafka_addresses[node]}", "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": ",".join(self.kafka_addresses.values()),
            "min.insync.replicas": min_insync_replicas, **self._settings,
            **(self.box.security.kraft_controller(node) if self.box.security else {})})

    def start(self, node: int) -> None:
        name = f"controller-{node}"
        self.nodes[node] = self.box.start_kafka(name, NEWEST, self.box.folder / f"{name}.properties", self._environment)

    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        voters = ",".join(f"{node}@{address}:{kafka_uuid(node)}" for node, address in self.kafka_addresses.items())
        for node in self.kafka_addresses:
            run(kafka_bin() / "kafka-storage", "format", "--config", self._properties(node, min_insync_replicas),
                "--cluster-id", CLUSTER_ID, "--release-version", release, "--initial-controllers", voters,
                *(self.box.security.kraft_format_flags() if self.box.security else ()))
        for node in self.kafka_addresses:
            self.start(node)

    def broker_config(self, static_voters: bool) -> str:
        quorum = "bootstrap.servers=" + ",".join(self.kafka_addresses.values())
        if static_voters:
            quorum = "voters=" + ",".join(f"{node}@{address}" for node, address in self.kafka_addresses.items())
        return ("process.roles=broker\ncontroller.listener.names=CONTROLLER\n"
                f"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\ncontroller.quorum.{quorum}")


class Kvorum(Controllers):
    def __init__(self, box: Sandbox, size: int, bin_dir: Path, flags: Sequence[str] = ()) -> None:
        super().__init__(box, size)
        self.bin_dir, self._flags = bin_dir, flags
        self.addresses: dict[int, dict[str, str]] = {}

    def data_dir(self, node: int) -> Path:
        return self.box.folder / f"controller-{node}"

    def start(self, node: int) -> None:
        """Also starts a node with a new id, which then waits to be added as a voter."""
        if node not in self.kafka_addresses:
            self.kafka_addresses[node] = self.box.free_address()
        if node not in self.addresses:
            self.addresses[node] = {kind: self.box.free_address() for kind in ("client", "controller", "http")}
        listeners = {**self.addresses[node], "kafka": self.kafka_addresses[node]}
        secured = self.box.security.kvorumd_flags(self.bin_dir, node) if self.box.security else {}
        overridden = {str(flag).split("=")[0] for flag in self._flags}
        self.nodes[node] = self.box.spawn(
            f"controller-{node}", self.bin_dir / "kvorumd", "run", "--node-id", str(node),
            "--data-dir", self.data_dir(node), *self._flags,
            *(f"--{name}={value}" for name, value in secured.items() if f"--{name}" not in overridden),
            *(f"--{kind}-listener={address}" for kind, address in listeners.items()))
        self.nodes[node].expect("kvorumd (ready|waiting)")

    def discard(self, node: int) -> None:
        self.nodes.pop(node).kill()
        del self.addresses[node], self.kafka_addresses[node]

    def init(self, *flags: str | Path) -> None:
        for node in self.kafka_addresses:
            self.start(node)
        self.ctl("cluster", "init", *flags)

    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        self.init("--cluster-id", CLUSTER_ID)
        self.ctl("kafka", "enable", "--release", release, "--min-insync-replicas", str(min_insync_replicas))
        for user in self.box.security.users if self.box.security else ():
            self.set_password(user, password_of(user))

    def set_password(self, user: str, password: str, mechanisms: Sequence[str] = ("SHA-256", "SHA-512")) -> None:
        file = self.box.folder / "password"
        file.write_text(password)
        for mechanism in mechanisms:
            self.ctl("credential", "set", user, "--password-file", file, "--mechanism", mechanism)

    def broker_config(self, static_voters: bool) -> str:
        security = self.box.security
        lines = self.ctl_text("kafka", "broker-config", *(["--static-voters"] if static_voters else []),
                              *(["--sasl-mechanism", security.mechanism] if security and security.is_sasl else []))
        assert f"CONTROLLER:{security.protocol if security else 'PLAINTEXT'}," in lines, lines
        return lines.replace("PASSWORD", password_of("kafka"))

    def ctl_text(self, *words: str | Path) -> str:
        endpoints = ",".join(addresses["client"] for addresses in self.addresses.values())
        security = self.box.security
        tls = ["--tls-directory", security.kvorum_directory(self.bin_dir, "admin")] if security else []
        return str(run(self.bin_dir / "kvorumctl", "--endpoints", endpoints, "--timeout", "60s", *tls, *words))

    def ctl(self, *words: str | Path) -> Any:
        return json.loads(self.ctl_text("-o", "json", *words))

    def metrics(self, node: int) -> dict[str, float]:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.addresses[node]['http']}/metrics", timeout=30) as page:
            samples = re.findall(r"^(\w.*) (\S+)$", page.read().decode(), re.MULTILINE)
        return {name: float(value) for name, value in samples}
