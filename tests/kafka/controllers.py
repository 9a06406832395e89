"""The two kinds of controller quorum that brokers can run on. Both number their nodes from 9001."""
import abc
import base64
from pathlib import Path
from typing import Any, Mapping, Sequence

from harness import Controllers, run
from installation import NEWEST, KafkaSandbox, kafka_bin
from security import password_of

FIRST_ID = 9001
CLUSTER_ID = "a3ZvcnVtLWthZmthLXRlcw"


def kafka_uuid(number: int) -> str:
    return base64.urlsafe_b64encode(b"test" + number.to_bytes(12, "big")).decode().rstrip("=")


class KafkaQuorum(abc.ABC):
    def __init__(self, box: KafkaSandbox, size: int) -> None:
        self.box = box
        self.kafka_addresses = {node: box.free_address(f"controller-{node}")
                                for node in range(FIRST_ID, FIRST_ID + size)}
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


class Kraft(KafkaQuorum):
    TEST_SETTINGS = {"controller.quorum.append.linger.ms": "1", "auto.leader.rebalance.enable": "false"}

    def __init__(self, box: KafkaSandbox, size: int, settings: Mapping[str, str] = TEST_SETTINGS,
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


class Kvorum(Controllers, KafkaQuorum):
    box: KafkaSandbox

    def __init__(self, box: KafkaSandbox, size: int, bin_dir: Path, flags: Sequence[str] = ()) -> None:
        KafkaQuorum.__init__(self, box, size)
        Controllers.__init__(self, box, bin_dir, self.kafka_addresses, flags)
        self.listeners["kafka"] = self.kafka_addresses

    def node_flags(self, node: int) -> Sequence[str]:
        secured = self.box.security.kvorumd_flags(self.bin_dir, node) if self.box.security else {}
        overridden = {str(flag).split("=")[0] for flag in self.flags}
        return [*self.flags, *(f"--{name}={value}" for name, value in secured.items() if f"--{name}" not in overridden)]

    def admin_flags(self) -> Sequence[str]:
        security = self.box.security
        return [f"--tls-directory={security.kvorum_directory(self.bin_dir, 'admin')}"] if security else []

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
