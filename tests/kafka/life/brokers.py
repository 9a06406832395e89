"""Two kinds of broker with one interface: a model that consists of requests, and stock Kafka."""
import abc
import base64
import collections
import contextlib
import copy
import os
import random
import shutil
import ssl
import threading
from pathlib import Path
from typing import Any

from clusters import copy_metadata_log
from controllers import CLUSTER_ID, KafkaQuorum, kafka_uuid
from harness import wait_for
from installation import NEWEST, KafkaSandbox

from .wire import END, Batch, Client, Reader, array, batches, pack, tags, text

LOG = "__cluster_metadata-0"
FEATURES = ("metadata", "kraft", "transaction", "group", "eligible.leader.replicas", "share", "streams")
TOPIC_RECORD, CONFIG_RECORD, REMOVE_TOPIC_RECORD = 2, 4, 9
VOTERS_CONTROL_RECORD = 6
MIN_INSYNC_REPLICAS = "2"  # in every file


def client_of(box: KafkaSandbox, user: str) -> Client:
    if not box.security:
        return Client(None)
    tls = ssl.create_default_context(cafile=box.security.authority.certificate)
    tls.load_cert_chain(box.security.authority.issue(user) / "keystore.pem")
    return Client(tls)


def read_voters(fields: Reader) -> dict[int, str]:
    """Returns the address of each voter in a VotersRecord."""
    addresses = {}
    fields.unpack("h")  # the version
    for _ in range(fields.count()):
        node = fields.unpack("i16x")[0]
        for _ in range(fields.count()):
            fields.text()  # the name of the listener
            addresses[node] = f"{fields.text()}:{fields.unpack('Hx')[0]}"
        fields.unpack("hh2x")  # the range of kraft.version
    return addresses


class Broker(abc.ABC):
    def __init__(self, quorum: KafkaQuorum, node: int) -> None:
        self.quorum, self.id, self.address = quorum, node, quorum.box.free_address()
        self.directory = quorum.box.folder / f"broker-{node}"
        self.directory.mkdir()
        (self.directory / "meta.properties").write_text(
            f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={node}\ndirectory.id={kafka_uuid(node)}\n")

    @abc.abstractmethod
    def start(self) -> None:
        """Starts the broker with the metadata log that it has."""

    @abc.abstractmethod
    def stop(self) -> None:
        """Kills the broker."""

    @abc.abstractmethod
    def discard_log(self) -> None:
        """Kills the broker and deletes its metadata log."""

    @abc.abstractmethod
    def topics(self) -> set[str]:
        """Returns the topics that it knows. It fails if the broker has died."""

    def has_default(self, name: str, *values: str | None) -> bool:
        """Tells whether a cluster-wide config has one of these values, if this kind of broker tracks it."""
        return True

    def take_producer_ids(self) -> int | None:
        """Asks each controller once. Returns the start of the block, if this kind of broker can ask and got one."""
        return None

    def take_snapshot(self, keeps_segments: bool) -> None:
        """Stores a snapshot and begins a new segment, if this kind of broker can be told to."""

    def knows_voters(self) -> bool:
        """Tells whether its log has the current voters and their addresses, if this kind of broker tracks them."""
        return True

    def copy_metadata(self, target: Path) -> Path:
        return copy_metadata_log(self.directory, target)


class StockBroker(Broker):
    _process: Any = None

    def start(self) -> None:
        box, name = self.quorum.box, f"broker-{self.id}"
        self._process = box.start_kafka(name, NEWEST, box.write_properties(name, {
            "node.id": self.id, "listeners": f"PLAINTEXT://{self.address}", "log.dirs": self.directory,
            "log.cleaner.dedupe.buffer.size": 4 << 20, "initial.broker.registration.timeout.ms": 600_000,
            **(box.security.broker(self.id, self.address, box.free_address()) if box.security else {}),
        }, KafkaQuorum.broker_config(self.quorum, getattr(self.quorum, "is_static", False))))

    def stop(self) -> None:
        self._process.kill()

    def discard_log(self) -> None:
        self.stop()
        shutil.rmtree(self.directory / LOG, ignore_errors=True)

    def topics(self) -> set[str]:
        assert self._process.is_running(), f"broker {self.id} exited:\n{self._process}"
        client = client_of(self.quorum.box, "admin")
        try:
            answer = client.ask(self.address, 74, 1, array(pack("b", 2)) + END)  # ListConfigResources
        except OSError:
            return set()
        finally:
            client.close()
        answer.unpack("ih")
        return {(answer.text(), answer.take(2))[0] for _ in range(answer.count())}


class ModelBroker(Broker):
    """Fetches the log, and forgets the topics that a snapshot lacks, as Kafka's brokers do."""

    def __init__(self, quorum: KafkaQuorum, node: int) -> None:
        super().__init__(quorum, node)
        self._directory_id = base64.urlsafe_b64decode(kafka_uuid(node) + "==")
        self._lock, self._stopped = threading.Lock(), threading.Event()
        self._client = client_of(quorum.box, f"kafka-{node}")
        self._outcomes: collections.deque[object] = collections.deque(maxlen=6)
        self._reset()
        quorum.box.callback(self.stop)

    def _reset(self) -> None:
        self._snapshot, self._start = b"", (0, 0)
        self._older_segment = (0, b"")  # with its base offset
        self._log: list[Batch] = []
        self._topics: dict[bytes, str] = {}
        self._configs: dict[str, str] = {}
        self._voters: dict[int, str] = {}
        self._epoch, self._leader, self._committed, self._applied = 0, "", -1, 0
        self._incarnation, self._broker_epoch = os.urandom(16), -1

    def discard_log(self) -> None:
        self.stop()
        self._reset()

    def start(self) -> None:
        """With its log it also keeps its incarnation, which spares the wait for the end of its session."""
        self._leader, self._committed, self._broker_epoch = "", -1, -1
        self._stopped.clear()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()
        self._client.close()

    def __repr__(self) -> str:
        return (f"broker {self.id} with the log {self._start} to {self._end()}, committed up to {self._committed}, "
                f"in epoch {self._epoch}, with voters {self._voters}; its last outcomes were {list(self._outcomes)}")

    def topics(self) -> set[str]:
        assert self._thread.is_alive(), f"broker {self.id} died of an impossible response"
        with self._lock:
            return set(self._topics.values())

    def has_default(self, name: str, *values: str | None) -> bool:
        with self._lock:
            return self._configs.get(name) in values

    def take_producer_ids(self) -> int | None:
        with contextlib.closing(client_of(self.quorum.box, f"kafka-{self.id}")) as client:
            for address in self.quorum.kafka_addresses.values():
                with contextlib.suppress(OSError):
                    answer = client.ask(address, 67, 0, pack("iq", self.id, self._broker_epoch) + END)
                    if not answer.unpack("4xh")[0]:
                        return int(answer.unpack("q")[0])
        return None

    def take_snapshot(self, keeps_segments: bool) -> None:
        """The model cannot encode a snapshot, so a twin without a log downloads one."""
        twin = copy.copy(self)
        twin._reset()
        twin._client = client_of(self.quorum.box, f"kafka-{self.id}")

        def has_downloaded() -> bool:
            twin._poll(reports=False)
            return bool(twin._snapshot)
        with contextlib.closing(twin._client):
            wait_for(has_downloaded, twin)
        end = twin._start[0]
        wait_for(lambda: self._applied >= end, self)
        with self._lock:
            older = b"".join(batch.data for batch in self._log if batch.end <= end and keeps_segments)
            self._older_segment, self._log = (self._start[0], older), [batch for batch in self._log if batch.end > end]
            self._snapshot, self._start = twin._snapshot, twin._start

    def knows_voters(self) -> bool:
        return self._voters == self.quorum.kafka_addresses

    def copy_metadata(self, target: Path) -> Path:
        (target / LOG).mkdir(parents=True)
        shutil.copy(self.directory / "meta.properties", target)
        with self._lock:
            if self._older_segment[1]:
                (target / LOG / f"{self._older_segment[0]:020}.log").write_bytes(self._older_segment[1])
            if self._snapshot:
                (target / LOG / "{:020}-{:010}.checkpoint".format(*self._start)).write_bytes(self._snapshot)
            (target / LOG / f"{self._start[0]:020}.log").write_bytes(b"".join(batch.data for batch in self._log))
        return target

    def _end(self) -> tuple[int, int]:
        return (self._log[-1].end, self._log[-1].epoch) if self._log else self._start

    def _run(self) -> None:
        while not self._stopped.wait(0.02):
            self._poll(reports=True)

    def _poll(self, reports: bool) -> None:
        try:
            self._fetch(self._leader or random.choice(list(self.quorum.kafka_addresses.values())))
            if self._leader and reports:
                self._report()
        except OSError as error:
            self._outcomes.append(error)
            self._leader = ""

    def _fetch(self, address: str) -> None:
        partition = (pack("iiqiqi", 0, self._epoch, *self._end(), -1, 0)
                     + tags(self._directory_id, pack("q", self._committed)))
        answer = self._client.ask(address, 1, 18, (
            pack("iiibii", 200, 0, 8 << 20, 0, 0, -1) + array(pack("qq", 0, 1) + array(partition) + END) + array()
            + text("") + tags(text(CLUSTER_ID), pack("iq", self.id, -1) + END)))
        self._leader = ""
        if refusal := answer.unpack("ihi")[1]:
            return self._outcomes.append((address, refusal))
        error, committed = answer.unpack("18x4xhq16x5x")
        records, fields = answer.take(answer.count()), answer.tags()
        epoch = fields[1].unpack("ii")[1] if 1 in fields else -1
        self._outcomes.append((address, error, epoch, committed, len(records), sorted(fields)))
        answer.tags()
        if epoch < self._epoch:
            return
        self._epoch = epoch
        if (endpoint := answer.tags().get(0)) and endpoint.take(5):
            self._leader = f"{endpoint.text()}:{endpoint.unpack('i')[0]}"
        if error:
            return
        if 2 in fields:
            return self._load_snapshot(address, *fields[2].unpack("qi"))
        with self._lock:
            if 0 in fields:
                last_epoch, end = fields[0].unpack("iq")
                self._log = [batch for batch in self._log if batch.end <= end and batch.epoch <= last_epoch]
                assert self._end()[0] >= self._committed, "a truncation below the high watermark"
                return
            self._log += batches(records)
            self._committed = max(self._committed, min(committed, self._end()[0]))
            for batch in self._log:
                if self._applied < batch.end <= self._committed:
                    self._apply(batch)
                    self._applied = batch.end

    def _load_snapshot(self, address: str, offset: int, epoch: int) -> None:
        assert (epoch, offset) > self._end()[::-1], "a snapshot that is not ahead of the log"
        data, size = b"", 1
        while len(data) < size:
            partition = pack("iiqi", 0, self._epoch, offset, epoch) + END + pack("q", len(data)) + END
            answer = self._client.ask(address, 59, 1, (
                pack("ii", self.id, 1 << 20) + array(text(LOG[:-2]) + array(partition) + END) + tags(text(CLUSTER_ID))))
            if answer.unpack("ihx")[1] or not answer.text() or answer.unpack("5xh")[0]:
                return
            size = answer.unpack("13xqq")[0]
            data += answer.take(answer.count())
        with self._lock:
            self._snapshot, self._start, self._log, self._topics, self._configs = data, (offset, epoch), [], {}, {}
            self._older_segment = (0, b"")
            self._committed = self._applied = offset
            for batch in batches(data):
                self._apply(batch)

    def _apply(self, batch: Batch) -> None:
        for kind, fields in batch.control_records():
            if kind == VOTERS_CONTROL_RECORD:
                self._voters = read_voters(fields)
        for kind, fields in batch.records():
            if kind == TOPIC_RECORD:
                name = fields.text()
                self._topics[fields.take(16)] = name
            elif kind == REMOVE_TOPIC_RECORD:
                del self._topics[fields.take(16)]
            elif kind == CONFIG_RECORD and (fields.take(1), fields.text()) == (b"\4", ""):
                name = fields.text()
                self._configs[name] = fields.text()

    def _report(self) -> None:
        if self._broker_epoch >= 0:
            self._client.ask(self._leader, 63, 1,
                             pack("iqq??", self.id, self._broker_epoch, self._applied - 1, False, False) + END)
            return
        host, port = self.address.split(":")
        _, error, epoch = self._client.ask(self._leader, 62, 4, (
            pack("i", self.id) + text(CLUSTER_ID) + self._incarnation
            + array(text("PLAINTEXT") + text(host) + pack("Hh", int(port), 0) + END)
            + array(*(text(f"{name}.version") + pack("hh", 0, 99) + END for name in FEATURES))
            + b"\0\0" + array(self._directory_id) + pack("q", -1) + END)).unpack("ihq")
        self._broker_epoch = -1 if error else epoch
