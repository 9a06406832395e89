"""One cluster, what its operator may expect of it, and the checks of those expectations."""
import base64
import contextlib
import json
import re
import shutil
import signal
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

from controllers import CLUSTER_ID, KafkaStart, Kvorum
from harness import try_run, wait_for
from installation import KafkaSandbox
from security import Security

from .brokers import MIN_INSYNC_REPLICAS, Broker, ModelBroker, StockBroker, client_of
from .wire import END, array, pack, text

TIMEOUT_S = 60
ADD_VOTER, REMOVE_VOTER = 80, 81
# A snapshot trims the log almost at once.
FLAGS = ["--log-retention-ms=1000", "--snapshot-max-interval-ms=3600000"]


@dataclass(frozen=True)
class Origin:
    quorum: str  # "run" for Kvorum's own settings, or "static", "dynamic" or "auto-join" for Kafka's files
    size: int
    is_taken_over: bool = False
    is_secured: bool = False
    has_stock_brokers: bool = False
    is_grown: bool = False  # it begins with one voter

    def __str__(self) -> str:
        words = {"taken-over": self.is_taken_over, "secured": self.is_secured, "stock": self.has_stock_brokers,
                 "grown": self.is_grown}
        return ",".join([self.quorum, str(self.size), *(word for word, is_set in words.items() if is_set)])

    @staticmethod
    def parse(words: str) -> "Origin":
        quorum, size, *rest = words.split(",")
        return Origin(quorum, int(size), "taken-over" in rest, "secured" in rest, "stock" in rest, "grown" in rest)


class World:
    def __init__(self, box: KafkaSandbox, bin_dir: Path, origin: Origin) -> None:
        self.box, self.origin = box, origin
        box.security = Security(box.folder, "SSL") if origin.is_secured else None
        kind = Kvorum if origin.quorum == "run" else KafkaStart
        self.quorum = kind(box, 1 if origin.is_grown else origin.size, bin_dir, FLAGS)
        self.files = self.quorum if isinstance(self.quorum, KafkaStart) else None
        self.brokers: dict[int, Broker] = {}  # those that run
        self.stopped_brokers: dict[int, Broker] = {}
        self.retention: str | None = None
        self.producer_ids: set[int | None] = set()  # the first of each block
        self.topics: set[str] = set()  # acknowledged, and not deleted
        self.backups: list[tuple[Path, set[str], str | None]] = []  # with their topics and retention
        self.old_disks: list[tuple[int, Path]] = []  # copies of controllers' directories, oldest first
        self._client = box.enter_context(contextlib.closing(client_of(box, "admin")))
        self._writes = 0

    def found(self) -> None:
        if self.files:
            self.files.is_static = self.origin.quorum == "static"
            self.files.settings |= {"min.insync.replicas": MIN_INSYNC_REPLICAS,
                                    "controller.quorum.auto.join.enable": self.origin.quorum == "auto-join"}
        if self.files and self.origin.is_taken_over:
            for node in self.voters:
                self.files.format(node)
            self.start_kraft()
        else:
            self.quorum.bootstrap("4.0", int(MIN_INSYNC_REPLICAS))
        self.add_broker()
        self.add_broker()
        self.write()
        if self.origin.is_taken_over:
            self.switch(self.voters, loses_a_machine=len(self.voters) == 3)

    @property
    def voters(self) -> list[int]:
        return list(self.quorum.kafka_addresses)

    @property
    def is_static(self) -> bool:
        return bool(self.files and self.files.is_static)

    @property
    def is_dynamic(self) -> bool:
        return bool(self.files and not self.files.is_static)

    def new_path(self) -> Path:
        return Path(tempfile.mkdtemp(dir=self.box.folder), "copy")

    def add_broker(self) -> Broker:
        node = len(self.brokers) + len(self.stopped_brokers) + 1
        self.brokers[node] = (StockBroker if self.origin.has_stock_brokers else ModelBroker)(self.quorum, node)
        self.brokers[node].start()
        return self.brokers[node]

    def stop_broker(self, node: int) -> None:
        self.stopped_brokers[node] = self.brokers.pop(node)
        self.stopped_brokers[node].stop()

    def start_brokers(self) -> None:
        for broker in self.stopped_brokers.values():
            broker.start()
        self.brokers, self.stopped_brokers = self.brokers | self.stopped_brokers, {}

    def switch(self, order: list[int], loses_a_machine: bool) -> None:
        """Moves from KRaft. A switched machine can be down while the last controllers are switched."""
        majority = len(order) // 2 + 1
        self.restart(*order[:majority])
        if not loses_a_machine:
            return self.restart(*order[majority:])
        self.write()
        self.await_idle_records(12)  # the remaining KRaft controllers look for a leader meanwhile
        self.quorum.nodes[order[0]].kill()
        self.restart(*order[majority:])
        self.write()
        self.start(order[0])

    def await_idle_records(self, count: int) -> None:
        end = int(self.quorum.high_watermark()) + count
        wait_for(lambda: int(self.quorum.high_watermark()) >= end, f"offset {end}", TIMEOUT_S, 0.5)

    def ctl_at(self, nodes: list[int], *words: str) -> "subprocess.CompletedProcess[str]":
        endpoints = ",".join(self.quorum.addresses[node] for node in nodes)
        return try_run(self.quorum.bin_dir / "kvorumctl", "--endpoints", endpoints, *self.quorum.admin_flags(), *words)

    def follow_status(self, verb: str) -> None:
        """Runs the `kvorumctl quorum` command that `status` prints."""
        command = wait_for(lambda: re.findall(f"`kvorumctl (quorum {verb} .*?)(?: --dry-run)?`",
                                              self.quorum.try_ctl("status").stdout), verb, TIMEOUT_S, 0.2)
        self.insist(*command[0].split(), "--yes")

    def insist(self, *words: str) -> None:
        """Repeats a kvorumctl command until it succeeds."""
        last: list[subprocess.CompletedProcess[str]] = []

        def succeeds() -> bool:
            last[:] = [self.quorum.try_ctl(*words)]
            return last[0].returncode == 0
        wait_for(succeeds, last, TIMEOUT_S, 0.5)

    def start_kraft(self, *nodes: int) -> None:
        """Starts `nodes`, or all voters. It waits until their directories have the log, which a switch needs."""
        assert self.files
        self.files.start_kraft(*nodes)
        for node in nodes or self.voters:
            wait_for(lambda: any(file.stat().st_size for file in self.quorum.data_dir(node).glob("__cl*/*.log")),
                     f"KRaft's log on {node}")

    def start(self, *nodes: int) -> None:
        for process in [self.quorum.launch(node) for node in nodes]:
            process.expect("kvorumd (ready|waiting)")

    def restart(self, *nodes: int) -> None:
        """Restarts one controller at a time, and waits only for its port."""
        for node in nodes:
            self.quorum.nodes[node].stop()
            self.start(node)

    def wipe(self, *nodes: int) -> None:
        for node in nodes:
            self.quorum.nodes[node].kill()
        for node in nodes:
            shutil.rmtree(self.quorum.data_dir(node))

    def ask(self, key: int, version: int, body: bytes, error_at: int = 4, accepted: tuple[int, ...] = (0,)) -> None:
        """Repeats a Kafka request until a controller accepts it. Its error code is at byte `error_at`."""
        answers: dict[str, object] = {}

        def is_accepted(address: str) -> bool:
            try:
                answer = self._client.ask(address, key, version, body)
            except OSError as error:
                answers[address] = error
                return False
            code = answer.unpack(f"{error_at}xh")[0]
            answers[address] = (code, answer.text())
            return code in accepted
        wait_for(lambda: any(map(is_accepted, self.quorum.kafka_addresses.values())), (key, answers), TIMEOUT_S, 0.1)

    def directory_id(self, node: int) -> bytes:
        properties = (self.quorum.data_dir(node) / "meta.properties").read_text()
        return base64.urlsafe_b64decode(re.findall(r"directory\.id=(.*)", properties)[0] + "==")

    def add_controller(self, node: int, claimed_host: str = "") -> None:
        """Sends the request of `kafka-metadata-quorum add-controller`."""
        host, port = self.quorum.kafka_addresses[node].split(":")
        self.ask(ADD_VOTER, 0, text(CLUSTER_ID) + pack("ii", 5000, node) + self.directory_id(node)
                 + array(text("CONTROLLER") + text(claimed_host or host) + pack("H", int(port)) + END) + END,
                 accepted=(0, 126))

    def remove_controller(self, node: int, directory_id: bytes) -> None:
        self.ask(REMOVE_VOTER, 0, text(CLUSTER_ID) + pack("i", node) + directory_id + END, accepted=(0, 127))

    def write(self) -> str:
        """Creates a topic, waits until every running broker knows it, and returns its name."""
        self._writes += 1
        name = f"topic-{self._writes}"
        self.ask(19, 5, array(text(name) + pack("ih", 2, 2) + array() + array() + END) + pack("i?", 5000, False) + END,
                 error_at=5 + len(text(name)), accepted=(0, 36))
        self.topics.add(name)
        for broker in self.brokers.values():
            wait_for(lambda: name in broker.topics(), (name, "to reach", broker), TIMEOUT_S)
        return name

    def check_brokers(self, *spared: Broker) -> None:
        for broker in self.brokers.values():
            if broker not in spared:
                assert not (lost := self.topics - broker.topics()), f"broker {broker.id} deleted {sorted(lost)}"
                assert broker.has_default("min.insync.replicas", None, MIN_INSYNC_REPLICAS), "another minimum ISR"
                assert broker.has_default("log.retention.ms", self.retention), "an older retention has returned"

    def take_producer_ids(self, broker: Broker) -> int | None:
        """Waits until a model broker has a new block, and returns its start."""
        if self.origin.has_stock_brokers:
            return None
        first, = wait_for(lambda: {broker.take_producer_ids()} - {None}, ("producer ids for", broker), TIMEOUT_S, 0.1)
        assert first not in self.producer_ids, f"producer id {first} was given twice"
        return first

    def await_full_quorum(self) -> None:
        statuses: list[str] = []

        def is_full() -> bool:
            statuses[:] = [self.quorum.try_ctl("status").stdout]
            return f"{len(self.voters)} of {len(self.voters)} controller" in statuses[0] and all(
                word not in statuses[0] for word in ("refused", "Node ")) and "quorum healthy" in statuses[0]
        wait_for(is_full, statuses, TIMEOUT_S, 0.2)

    def await_replication(self) -> None:
        """Waits until every voter has fetched the last write, which also tells the leader its current settings."""
        end = self.quorum.high_watermark()

        def is_replicated() -> bool:
            return all(int(voter["log_end_offset"]) >= end for voter in self.quorum.ctl("quorum", "describe")["voters"])
        wait_for(is_replicated, f"all voters to reach offset {end}", TIMEOUT_S, 0.1)

    def refused_brokers(self) -> set[int]:
        answer = json.loads(self.quorum.try_ctl("-o", "json", "quorum", "describe").stdout or "{}")
        return {one["broker_id"] for one in answer.get("data_plane", {}).get("refused_brokers", ())}

    def copy_a_disk(self) -> None:
        """Takes a snapshot of the volume of a running controller. The voters take turns."""
        node, copy = self.voters[len(self.old_disks) % len(self.voters)], self.new_path()
        self.quorum.nodes[node].freeze()
        shutil.copytree(self.quorum.data_dir(node), copy)
        self.quorum.nodes[node].popen.send_signal(signal.SIGCONT)
        self.old_disks.append((node, copy))

    def check(self) -> None:
        """Checks everything that must hold once an action and its remedy are complete."""
        self.write()
        self.check_brokers()
        self.await_full_quorum()
        self.await_replication()
        for broker in self.brokers.values():
            wait_for(broker.knows_voters, (self.quorum.kafka_addresses, "to reach", broker), TIMEOUT_S)
            self.producer_ids.add(self.take_producer_ids(broker))
        stored = {topic["name"] for topic in self.quorum.ctl("topic", "list")["topics"]}
        assert stored == self.topics, f"the controllers' topics differ in {stored ^ self.topics}"
        self.backups.append((self.new_path(), set(self.topics), self.retention))
        self.quorum.ctl("backup", "save", self.backups[-1][0])
        if self.files and not self.stopped_brokers:
            self.quorum.ctl("kafka", "hand-back", "--dry-run")
        self.copy_a_disk()
