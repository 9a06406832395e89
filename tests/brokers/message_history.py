"""Loads message brokers, records their answers, and checks them against the final logs and the metadata log."""
import itertools
import json
import threading
import uuid
from collections import Counter

from message_brokers import MessageBroker

import kvorum

REFUSED_PAUSE_S = 0.2


class History:
    """Its clients call every broker for every partition, so a deposed leader has clients too. Thread-safe."""

    def __init__(self, partition_count: int, pause_s: float) -> None:
        self.is_over = threading.Event()
        self._pause_s, self._numbers = pause_s, itertools.count()
        self._sent: list[set[str]] = [set() for _ in range(partition_count)]
        # These two have the offset and the text of each message.
        self.acknowledged: list[list[tuple[int, str]]] = [[] for _ in range(partition_count)]
        self.consumed: list[list[tuple[int, str]]] = [[] for _ in range(partition_count)]

    def produce(self, broker: MessageBroker, partition: int, timeout: float = 20) -> bool:
        text = f"message {next(self._numbers)} via {broker.id}"
        self._sent[partition].add(text)
        if answer := broker.call("POST", partition, "messages", text, timeout):
            self.acknowledged[partition].append((answer["offset"], text))
        return bool(answer)

    def commit(self, broker: MessageBroker, partition: int, offset: int) -> None:
        """Each broker has its own group, so the metadata log shows which one has written an offset."""
        broker.call("PUT", partition, f"groups/via-{broker.id}", json.dumps({"offset": offset}))

    def run_producer(self, broker: MessageBroker, partition: int) -> None:
        # The short timeout lets messages pile up on a leader that cannot replicate them.
        while not self.is_over.wait(self._pause_s if self.produce(broker, partition, timeout=1) else REFUSED_PAUSE_S):
            pass

    def run_consumer(self, broker: MessageBroker, partition: int) -> None:
        offset = 0
        while not self.is_over.wait(REFUSED_PAUSE_S):
            while (answer := broker.call("GET", partition, f"messages?from={offset}")) and answer["messages"]:
                self.consumed[partition] += list(enumerate(answer["messages"], start=offset))
                offset += len(answer["messages"])
                self.commit(broker, partition, offset)
                if len(answer["messages"]) < 10:  # it has nearly caught up
                    break

    def violations(self, broker: MessageBroker, logs: list[list[str]]) -> list[str]:
        found = []
        for partition, log in enumerate(logs):
            where = f"in partition {partition} on broker {broker.id}"
            for kind, seen in (("acknowledged", self.acknowledged), ("consumed", self.consumed)):
                if lost := [(offset, text) for offset, text in seen[partition] if log[offset:offset + 1] != [text]]:
                    found.append(f"{len(lost)} {kind} messages are lost {where}, such as {lost[0]}")
            if extra := Counter(log) - Counter(self._sent[partition]):
                found.append(f"{extra.total()} messages are duplicated or invented {where}, such as {min(extra)}")
        return found


class OffsetAudit:
    """Reads the metadata log, and finds the consumer offsets that a broker wrote while it did not lead."""

    def __init__(self) -> None:
        self.violations: list[str] = []
        self.write_count = self.election_count = 0
        self._leaders: dict[str, int] = {}  # by TOPIC_ID/PARTITION
        self.has_started = threading.Event()

    def run(self, updates: kvorum.Subscription) -> None:
        """Returns at the entry "end"."""
        for update in updates:
            if isinstance(update, kvorum.SnapshotEnd):
                assert not self.has_started.is_set(), "the audit could not resume, so it has missed writes"
                self.has_started.set()
            for record in getattr(update, "records", ()):
                if record.entry.key == "end":
                    return
                self._apply(record)

    def _apply(self, record: kvorum.v1.MetadataRecord) -> None:
        if (kind := record.WhichOneof("record")) in ("partition", "partition_change"):
            change = getattr(record, kind)
            name = f"{uuid.UUID(bytes=change.topic_id)}/{change.partition_index}"
            self.election_count += change.leader not in (self._leaders.get(name, change.leader), -1)
            self._leaders[name] = change.leader
        elif record.entry.namespace == "offsets":
            name, _, writer = record.entry.key.rpartition("/via-")
            self.write_count += 1
            if self._leaders[name] != int(writer):
                self.violations.append(f"deposed broker {writer} moved an offset of {name} at version "
                                       f"{record.entry.version}, when the leader was {self._leaders[name]}")
