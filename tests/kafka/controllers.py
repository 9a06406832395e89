"""The kinds of controller quorum that brokers can run on. All number their nodes from 9001."""
import abc
import base64
import os
import shutil
import signal
from pathlib import Path
from typing import Any, Mapping, Sequence

from harness import Controllers, Process, run, try_run
from installation import NEWEST, KafkaSandbox, kafka_bin
from security import password_of

FIRST_ID = 9001
CLUSTER_ID = "a3ZvcnVtLWthZmthLXRlcw"
USES_OWN_SETTINGS = os.environ.get("CONTROLLER_COMMAND") == "run"


def kafka_uuid(number: int) -> str:
    return base64.urlsafe_b64encode(b"test" + number.to_bytes(12, "big")).decode().rstrip("=")


class KafkaQuorum(abc.ABC):
    def __init__(self, box: KafkaSandbox, size: int) -> None:
        self.box = box
        self.kafka_addresses = {node: box.free_address(f"controller-{node}")
                                for node in range(FIRST_ID, FIRST_ID + size)}
        self.nodes: dict[int, Any] = {}
        self.unlisted: set[int] = set()  # files that are written from now on omit these static voters

    @abc.abstractmethod
    def start(self, node: int) -> None:
        """Starts or restarts one controller."""

    @abc.abstractmethod
    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        """Starts all controllers and creates a cluster with the features of a Kafka release."""

    def runs_kraft(self, node: int) -> bool:
        return False

    def quorum_property(self, is_static: bool) -> tuple[str, str]:
        if is_static:
            return "controller.quorum.voters", ",".join(f"{node}@{at}" for node, at in self.kafka_addresses.items()
                                                        if node not in self.unlisted)
        return "controller.quorum.bootstrap.servers", ",".join(self.kafka_addresses.values())

    def broker_config(self, static_voters: bool) -> str:
        """Returns the lines that point a broker at this quorum."""
        return ("process.roles=broker\ncontroller.listener.names=CONTROLLER\n"
                "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
                + "=".join(self.quorum_property(static_voters)))

    def write_controller_file(self, node: int, settings: Mapping[str, object], is_static: bool = False) -> Path:
        return self.box.write_properties(f"controller-{node}", {
            "process.roles": "controller", "node.id": node, "log.dirs": self.box.folder / f"controller-{node}",
            "listeners": f"CONTROLLER://{self.kafka_addresses[node]}", "controller.listener.names": "CONTROLLER",
            **dict([self.quorum_property(is_static)]), **settings,
            **(self.box.security.kraft_controller(node) if self.box.security else {})})

    def initial_controllers(self) -> str:
        return ",".join(f"{node}@{address}:{kafka_uuid(node)}" for node, address in self.kafka_addresses.items())


class Kraft(KafkaQuorum):
    TEST_SETTINGS = {"controller.quorum.append.linger.ms": "1", "auto.leader.rebalance.enable": "false"}

    def __init__(self, box: KafkaSandbox, size: int, settings: Mapping[str, str] = TEST_SETTINGS,
                 environment: Sequence[str] = ()) -> None:
        super().__init__(box, size)
        self._settings, self._environment = settings, environment

    def runs_kraft(self, node: int) -> bool:
        return True

    def start(self, node: int) -> None:
        name = f"controller-{node}"
        self.nodes[node] = self.box.start_kafka(name, NEWEST, self.box.folder / f"{name}.properties", self._environment)

    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        for node in self.kafka_addresses:
            file = self.write_controller_file(node, {"min.insync.replicas": min_insync_replicas, **self._settings})
            run(kafka_bin() / "kafka-storage", "format", "--config", file, "--cluster-id", CLUSTER_ID,
                "--release-version", release, "--initial-controllers", self.initial_controllers(),
                *(self.box.security.kraft_format_flags() if self.box.security else ()))
        for node in self.kafka_addresses:
            self.start(node)


class Kvorum(Controllers, KafkaQuorum):
    """Controllers that `kvorumd run` starts with Kvorum's own settings."""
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


class KafkaStart(Kvorum):
    """Controllers on Kafka's files, which run `kvorumd kafka start` or KRaft.

    Each flag, --NAME=VALUE, becomes an override. If `release` is empty, the formatter uses its default.
    """

    def __init__(self, box: KafkaSandbox, size: int, bin_dir: Path, flags: Sequence[str] = (),
                 settings: Mapping[str, object] | None = None) -> None:
        super().__init__(box, size, bin_dir, flags)
        self.addresses = self.kafka_addresses
        self.listeners = {"kafka": self.kafka_addresses, "http": self.listeners["http"]}
        self.settings, self.is_static, self.release = dict(settings or {}), False, "4.0"
        self.kraft_version, self.formats_with_kafka = NEWEST, False
        self._kraft_processes: list[Process] = []

    def data_dir(self, node: int) -> Path:
        return self.box.folder / f"controller-{node}"

    def file(self, node: int) -> Path:
        """Writes the file for the current addresses and settings."""
        self._reserve_addresses(node)
        return self.write_controller_file(node, self.settings, self.is_static)

    def format(self, node: int, *flags: str) -> None:
        """Replaces the directory. By default, it is that of an initial voter."""
        shutil.rmtree(self.data_dir(node), ignore_errors=True)
        tool: list[str | Path] = ([kafka_bin(self.kraft_version) / "kafka-storage"] if self.formats_with_kafka
                                  else [self.bin_dir / "kvorumd", "kafka"])
        run(*tool, "format", "-c", self.file(node), "-t", CLUSTER_ID, *(("-r", self.release) if self.release else ()),
            *(() if self.is_static else flags or ("--initial-controllers", self.initial_controllers())),
            *(self.box.security.kraft_format_flags() if self.box.security else ()))

    def format_all(self) -> None:
        for node in self.kafka_addresses:
            self.format(node)

    def launch(self, node: int, *flags: str, overrides: Sequence[str] = ()) -> Process:
        """If the directory is missing, it is formatted to join the quorum."""
        if not self.data_dir(node).exists():
            self.format(node, "--no-initial-controllers")
        own = [f"--http-listener={self.listeners['http'][node]}", *self.flags, *flags]
        self.nodes[node] = self.box.spawn(
            *self.launcher, self.bin_dir / "kvorumd", "kafka", "start", self.file(node),
            *(f"--override=kvorum.{flag[2:]}{'' if '=' in flag else '=true'}" for flag in own),
            *(word for override in overrides for word in ("--override", override)),
            name=f"controller-{node}", cwd=self.box.folder)
        return self.nodes[node]

    def start_all(self) -> None:
        for process in [self.launch(node) for node in self.kafka_addresses]:
            process.expect("^kvorumd ready")

    def start_kraft(self, *nodes: int) -> None:
        """Starts `nodes`, or all controllers, as KRaft."""
        for node in nodes or list(self.kafka_addresses):
            self.nodes[node] = self.box.start_kafka(f"kraft-{node}", self.kraft_version, self.file(node))
            self._kraft_processes.append(self.nodes[node])

    def runs_kraft(self, node: int) -> bool:
        return self.nodes.get(node) in self._kraft_processes

    def stop(self, *nodes: int, how: signal.Signals = signal.SIGTERM) -> None:
        """Stops `nodes`, or all controllers."""
        stopped = [self.nodes.pop(node) for node in nodes or list(self.nodes)]
        for process in stopped:
            process.popen.send_signal(how)
        for process in stopped:
            process.wait()

    def try_kafka(self, verb: str, node: int, *flags: str) -> Any:
        """Runs `kvorumd kafka VERB` to its end, and returns the completed process."""
        return try_run(self.bin_dir / "kvorumd", "kafka", verb, self.file(node), *flags)

    def is_kraft_disabled(self, node: int) -> bool:
        return (self.data_dir(node) / "__cluster_metadata-0/moved-to-kvorum.checkpoint").exists()

    def admin_flags(self) -> Sequence[str]:
        file, security = self.box.folder / "kvorumctl.properties", self.box.security
        if security and not file.exists():
            self.box.write_properties(file.stem, security.client(mechanism="PLAIN" if security.is_sasl else "SSL"))
        return [f"--command-config={file}"] if security else []

    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        self.release, self.settings["min.insync.replicas"] = release, min_insync_replicas
        self.format_and_start()

    def broker_config(self, static_voters: bool) -> str:
        return KafkaQuorum.broker_config(self, static_voters or self.is_static)


def quorum_of_kraft_site(box: KafkaSandbox, bin_dir: Path, settings: Mapping[str, object]) -> KafkaStart:
    """Returns three controllers that Kafka's own tool formats, with its default feature levels."""
    quorum = KafkaStart(box, 3, bin_dir, settings={"min.insync.replicas": 2, **Kraft.TEST_SETTINGS, **settings})
    quorum.release, quorum.formats_with_kafka, quorum.call_timeout_s = "", True, 120
    return quorum


def kvorum_quorum(box: KafkaSandbox, size: int, bin_dir: Path, flags: Sequence[str] = (),
                  settings: Mapping[str, object] | None = None) -> Kvorum:
    """Returns controllers on Kafka's files, or with CONTROLLER_COMMAND=run, on Kvorum's own settings."""
    if USES_OWN_SETTINGS:
        return Kvorum(box, size, bin_dir, flags)
    return KafkaStart(box, size, bin_dir, flags, settings)
