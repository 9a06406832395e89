"""The partition leader of faulty_broker.py. It counts writes, and can reach no follower."""

import socket
import threading
import uuid
from collections import Counter
from pathlib import Path
from typing import Any, Callable

MIN_ISR = "min.insync.replicas"


class Leader:
    """Answers each topic name on a Unix socket with "ok" if it acknowledges a write to partition 0. Thread-safe."""

    def __init__(self, broker_id: int, mistake: str, alter_partition: Callable[[dict[str, Any]], None]) -> None:
        self.id, self.mistake, self.alter_partition = broker_id, mistake, alter_partition
        self.lock = threading.Lock()
        self.topic_ids: dict[str, bytes] = {}
        self.partitions: dict[tuple[bytes, int], Any] = {}
        self.active: dict[int, int] = {}  # broker epochs by id
        self.minimums: dict[str, int] = {}  # by topic; the empty name is the cluster's default
        self.write_counts: Counter[bytes] = Counter()
        self.shrinking: set[bytes] = set()

    def apply(self, records: list[Any]) -> None:
        with self.lock:
            for record in records:
                if kind := record.WhichOneof("record"):
                    self.apply_one(kind, getattr(record, kind))

    def apply_one(self, kind: str, record: Any) -> None:
        if kind == "topic":
            self.topic_ids[record.name] = record.topic_id
        elif kind == "remove_topic":
            self.partitions = {key: each for key, each in self.partitions.items() if key[0] != record.topic_id}
        elif kind in ("partition", "partition_change"):
            key = record.topic_id, record.partition_index
            if not record.replicas:
                record.replicas.extend(self.partitions[key].replicas)
            self.partitions[key] = record
        elif kind in ("register_broker", "broker_registration_change"):
            self.active[record.broker_id] = record.broker_epoch
            if record.fenced or record.in_controlled_shutdown:
                del self.active[record.broker_id]
        elif kind == "config" and record.name == MIN_ISR:
            self.minimums[record.resource_name] = int(record.value)
        elif kind == "remove_config" and record.name == MIN_ISR:
            del self.minimums[record.resource_name]

    def propose(self, partition: Any, isr: dict[int, int]) -> None:
        self.alter_partition({
            "topic_id": str(uuid.UUID(bytes=partition.topic_id)), "partition_index": partition.partition_index,
            "leader_epoch": partition.leader_epoch, "partition_epoch": partition.partition_epoch,
            "new_isr": [{"broker_id": member, "broker_epoch": epoch} for member, epoch in isr.items()]})

    def admit_followers(self) -> None:
        """Adds the active replicas of empty partitions, which have every write."""
        with self.lock:
            led, active = [each for each in self.partitions.values() if each.leader == self.id], dict(self.active)
        for partition in led if self.mistake != "leaves-replica-out" else []:
            isr = {member: -1 if self.mistake == "admits-any-process" else active[member]
                   for member in partition.replicas if member in active}
            has_all = (self.mistake == "admits-lagging-follower" if self.write_counts[partition.topic_id]
                       else partition.topic_id not in self.shrinking)
            if has_all and len(isr) > len(partition.isr):
                self.propose(partition, isr)

    def minimum_of(self, topic: str) -> int:
        default = 1 if self.mistake == "ignores-default-minimum" else self.minimums.get("", 1)
        return default if self.mistake == "ignores-topic-minimum" else self.minimums.get(topic, default)

    def write(self, topic: str) -> bool:
        with self.lock:
            partition = self.partitions.get((self.topic_ids.get(topic, b""), 0))
            minimum = self.minimum_of(topic)
        if partition is None or self.mistake == "refuses-writes":
            return False
        if partition.leader != self.id:
            return self.mistake == "writes-as-follower"
        if len(partition.isr) > 1 and self.mistake != "acknowledges-alone":
            if self.mistake == "proposes-once" and self.shrinking:
                return False
            self.shrinking.add(partition.topic_id)
            self.propose(partition, {self.id: -1})
            if self.mistake != "trusts-proposal":
                return False
        if len(partition.isr) < min(minimum, len(partition.replicas)):
            return False
        self.write_counts[partition.topic_id] += 1
        return True

    def log_ends(self) -> list[dict[str, Any]]:
        return [{"topic_id": topic_id, "log_end_offset": count} for topic_id, count in self.write_counts.items()]

    def serve(self, path: Path) -> None:
        path.unlink(missing_ok=True)
        with socket.create_server(str(path), family=socket.AF_UNIX) as server:
            while True:
                with server.accept()[0] as connection:
                    connection.send(b"ok" if self.write(connection.recv(1024).decode()) else b"no")
