#!/usr/bin/env python3
"""A broker on bare stubs that makes one mistake on request: `faulty_broker.py ID MISTAKE DIRECTORY`.

"none" and "filtered" select correct behaviour. Needs KVORUM_ENDPOINTS, and the compiled schema in PYTHONPATH.
"""

import itertools
import os
import signal
import sys
import threading
import time
from pathlib import Path
from typing import Any, Callable

import grpc
from faulty_leader import Leader
from kvorum.v1 import broker_pb2, stream_pb2, topic_pb2

BROKER_ID, MISTAKE, DIRECTORY = int(sys.argv[1]), sys.argv[2], Path(sys.argv[3])
EPOCH_FILE = DIRECTORY / f"{BROKER_ID}.epoch"
HEARTBEAT_S = 0.25
RETRY_S = 0.1
SESSION_S = 5  # of the cluster that cuts brokers off
OPTIONS = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.max_reconnect_backoff_ms", 200),
           ("grpc.enable_http_proxy", 0)]
CHANNELS = [grpc.insecure_channel(endpoint, OPTIONS) for endpoint in os.environ["KVORUM_ENDPOINTS"].split(",")]


def has_reason(error: Any, *reasons: bytes) -> bool:
    details = dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
    return any(reason in details for reason in reasons)


class Follower:
    """Keeps the names of all entries, and passes the records to a Leader."""

    def __init__(self, acknowledge: Callable[[int], None], leader: Leader) -> None:
        self.acknowledge, self.leader = acknowledge, leader
        self.is_stuck = False  # at an unknown record
        self.was_reset = False  # on this stream
        self.ignores_stream = False
        self.position: Any = None
        self.hello = stream_pb2.Hello()
        self.entries: set[tuple[str, str]] = set()
        self.pending: list[Any] = []
        self.stream: Any = None
        self.heard = time.monotonic()

    def run(self) -> None:
        for channel in itertools.cycle(CHANNELS):
            self.heard = time.monotonic()
            self.stream = channel.unary_stream("/kvorum.v1.MetadataStreamService/Subscribe")(self.request())
            try:
                for message in self.stream:
                    self.heard = time.monotonic()
                    for update in stream_pb2.SubscribeResponse.FromString(message).updates:
                        self.take(update)
                if MISTAKE == "stops-at-go-away":
                    return
            except grpc.RpcError as error:
                if MISTAKE == "stops-at-broken-stream" and error.code() == grpc.StatusCode.UNAVAILABLE:
                    return
                if has_reason(error, b"GENERATION_MISMATCH") and MISTAKE != "keeps-old-generation":
                    self.position = None
            time.sleep(RETRY_S)

    def request(self) -> Any:
        request = stream_pb2.SubscribeRequest(
            broker_id=BROKER_ID, subscriber_id=f"faulty entries={len(self.entries)}",
            resume_from=None if MISTAKE == "never-resumes" else self.position, resume_filter_id=self.hello.filter_id)
        if MISTAKE == "filtered":
            request.filter.kinds.append("broker")
        return request.SerializeToString()

    def end_silent_stream(self) -> None:
        if time.monotonic() - self.heard > max(1, 3 * self.hello.bookmark_interval_ms / 1000) and self.stream:
            self.stream.cancel()

    def take(self, update: Any) -> None:
        kind = update.WhichOneof("update")
        if kind == "hello":
            self.hello, self.pending, self.was_reset = update.hello, [], False
            if MISTAKE == "trusts-hello":
                self.position = update.hello.start
        elif kind == "reset":
            self.pending, self.was_reset = [], True
        elif kind == "snapshot_chunk":
            self.pending.extend(update.snapshot_chunk.records)
        elif kind == "snapshot_end":
            self.ignores_stream |= MISTAKE == "stops-at-reset" and self.was_reset
            if MISTAKE != "merges-snapshot" and not self.ignores_stream:
                self.entries = set()
            self.apply(update.snapshot_end.position)
        elif kind == "commit":
            self.take_commit(update.commit)

    def take_commit(self, commit: Any) -> None:
        self.pending.extend(commit.records)
        if commit.part + 1 >= commit.part_count or MISTAKE == "takes-part-for-commit":
            self.apply(commit.to)
        elif MISTAKE == "applies-part-early":
            self.apply(self.position)
        elif MISTAKE == "acknowledges-part":
            self.acknowledge(commit.to.offset)

    def apply(self, position: Any) -> None:
        if MISTAKE != "skips-unknown-record":
            self.is_stuck |= any(record.WhichOneof("record") is None for record in self.pending)
        if self.is_stuck or self.ignores_stream:
            return
        self.leader.apply(self.pending)
        for record in self.pending:
            if record.HasField("entry"):
                self.entries.add((record.entry.namespace, record.entry.key))
            elif record.HasField("remove_entry"):
                self.entries.discard((record.remove_entry.namespace, record.remove_entry.key))
        self.pending, self.position = [], position


class Broker:
    """Registers, sends heartbeats, and leaves."""

    def __init__(self) -> None:
        self.channels = itertools.cycle(CHANNELS)
        self.channel = next(self.channels)
        self.leader = Leader(BROKER_ID, MISTAKE, self.alter_partition)
        self.follower = Follower(self.acknowledge, self.leader)
        self.epoch = -1
        self.applied = 0
        self.answer: Any = None  # to the last heartbeat
        self.answered_at = time.monotonic()
        self.was_cut_off = False
        self.rejected_in: int | None = None  # the leader epoch
        self.is_leaving = False

    def call(self, method: str, timeout: float = 2, **fields: Any) -> Any:
        """Makes one attempt, and returns None if it fails."""
        schema, service = (topic_pb2, "Topic") if method == "AlterPartition" else (broker_pb2, "Broker")
        request = getattr(schema, f"{method}Request")(broker_id=BROKER_ID, **fields)
        try:
            answer = self.channel.unary_unary(f"/kvorum.v1.{service}Service/{method}")(
                request.SerializeToString(), timeout)
            return getattr(schema, f"{method}Response").FromString(answer)
        except grpc.RpcError as error:
            if has_reason(error, b"STALE_BROKER_EPOCH", b"BROKER_ID_NOT_REGISTERED"):
                if MISTAKE == "dies-of-stale-epoch":
                    os._exit(1)
                if MISTAKE != "keeps-stale-epoch" and method == "Heartbeat":
                    self.epoch = -1
            elif MISTAKE != "sticks-to-one-node" or not self.is_serving():
                self.channel = next(self.channels)
            time.sleep(RETRY_S)
            return None

    def is_serving(self) -> bool:
        return self.answer is not None and not self.answer.is_fenced

    def register(self) -> None:
        incarnation = os.urandom(16)
        endpoints = [] if MISTAKE == "has-no-endpoint" else [{"name": "PLAINTEXT", "host": "localhost", "port": 9092}]
        features = [] if MISTAKE == "declares-nothing" else [{"name": "metadata.version", "max_level": 13}]
        previous = int(EPOCH_FILE.read_text()) if EPOCH_FILE.exists() and MISTAKE != "forgets-epoch" else -1
        while self.epoch < 0 and not self.is_leaving:
            if MISTAKE == "new-incarnation-each-try":
                incarnation = os.urandom(16)
            if answer := self.call("RegisterBroker", incarnation_id=incarnation, endpoints=endpoints,
                                   features=features, previous_broker_epoch=previous):
                self.epoch, self.answer = answer.broker_epoch, None
        if MISTAKE == "saves-epoch-at-start":
            EPOCH_FILE.write_text(str(self.epoch))
        if MISTAKE == "holds-with-deadline":
            self.call("HoldSession", timeout=1, broker_epoch=self.epoch)

    def acknowledge(self, offset: int) -> None:
        self.call("AcknowledgeMetadata", broker_epoch=self.epoch, applied_offset=offset)

    def alter_partition(self, item: dict[str, Any]) -> None:
        self.call("AlterPartition", broker_epoch=self.epoch, partitions=[item])

    def reject(self) -> None:
        if MISTAKE == "stops-without-rejecting" or self.rejected_in == self.answer.header.leader_epoch:
            return
        if self.rejected_in is None or MISTAKE != "rejects-once":
            if answer := self.call("AcknowledgeMetadata", broker_epoch=self.epoch, applied_offset=self.applied,
                                   rejected={"offset": self.applied, "message": "unknown record"}):
                self.rejected_in = answer.header.leader_epoch

    def heartbeat(self, want_shutdown: bool = False) -> bool:
        position = self.follower.position
        if position and not (MISTAKE == "stops-acknowledging" and self.is_serving()):
            self.applied = {"inclusive-offsets": position.offset - 1, "reports-zero": 0}.get(MISTAKE, position.offset)
        self.was_cut_off |= self.is_serving() and time.monotonic() - self.answered_at > SESSION_S
        if MISTAKE == "stays-fenced" and self.was_cut_off:
            self.applied = 0
        tells = bool(self.answer and self.answer.wants_log_ends) and MISTAKE != "hides-log-ends"
        answer = self.call("Heartbeat", broker_epoch=self.epoch, applied_offset=self.applied,
                           want_shutdown=want_shutdown, log_ends=self.leader.log_ends() if tells else [],
                           log_ends_are_told=tells)
        if answer:
            self.answered_at = time.monotonic()
        if answer and self.answer and MISTAKE == "registers-at-each-leader":
            if answer.header.leader_epoch != self.answer.header.leader_epoch:
                self.epoch = -1
        self.answer = answer or self.answer
        return answer is not None

    def run(self) -> None:
        self.register()
        threading.Thread(target=self.follower.run, daemon=True).start()
        threading.Thread(target=self.leader.serve, args=[DIRECTORY / f"{BROKER_ID}.socket"], daemon=True).start()
        while not self.is_leaving:
            if self.epoch < 0:
                self.register()
            if (MISTAKE == "stops-heartbeating" and self.is_serving()) or self.heartbeat():
                time.sleep(HEARTBEAT_S)
            if self.follower.is_stuck and self.answer:
                self.reject()
            self.leader.admit_followers()
            if MISTAKE != "waits-in-silence":
                self.follower.end_silent_stream()

    def leave(self) -> None:
        for _ in range(20):
            if self.epoch < 0 or MISTAKE == "leaves-without-a-word":
                return
            if self.heartbeat(want_shutdown=True) and (self.answer.should_shutdown or MISTAKE == "leaves-too-early"):
                return


def main() -> None:
    broker = Broker()
    signal.signal(signal.SIGTERM, lambda *_: setattr(broker, "is_leaving", True))
    broker.run()
    broker.leave()
    EPOCH_FILE.write_text(str(broker.epoch))
    os._exit(0)  # the follower's thread is inside gRPC


if __name__ == "__main__":
    main()
