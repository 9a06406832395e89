"""Starts and calls message brokers with the interface of docs/development/example-broker.md."""
import http.client
import json
import os
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

from harness import Process, Quorum, try_run, wait_for

TOPIC = "orders"


class MessageBroker:
    """One broker, across its restarts."""

    def __init__(self, quorum: Quorum, broker_id: int, command: Sequence[str | Path]) -> None:
        self.id, self.address, self.data = broker_id, quorum.free_address(), quorum.folder / f"broker-{broker_id}"
        self._quorum, self._command = quorum, command
        self.process = self.start()

    def start(self) -> Process:
        self.process = self._quorum.spawn(
            *self._command, "--id", str(self.id), "--address", self.address, "--data", self.data,
            name=f"broker-{self.id}", env=os.environ | {"KVORUM_ENDPOINTS": self._quorum.endpoints})
        return self.process

    def request(self, method: str, path: str, body: bytes = b"", timeout: float = 20) -> tuple[int, bytes]:
        """Returns the status and the body, or the status 0 without an answer. It follows no redirect."""
        try:
            with closing(http.client.HTTPConnection(self.address, timeout=timeout)) as connection:
                connection.request(method, path, body)
                response = connection.getresponse()
                return response.status, response.read()
        except (OSError, http.client.HTTPException):
            return 0, b""

    def call(self, method: str, partition: int, resource: str, body: str = "", timeout: float = 20) -> Any:
        """Returns the parsed answer, or None if the request has failed."""
        status, answer = self.request(method, f"/topics/{TOPIC}/{partition}/{resource}", body.encode(), timeout)
        return json.loads(answer) if status == http.HTTPStatus.OK else None

    def read_all(self, partition: int) -> list[str]:
        """Waits until this broker leads the partition, and returns its messages."""
        messages: list[str] = []
        while batch := wait_for(lambda: self.call("GET", partition, f"messages?from={len(messages)}"),
                                self.process)["messages"]:
            messages += batch
        return messages


class MessageCluster:
    """Three brokers, and a topic with three replicas and a minimum ISR of two."""

    def __init__(self, quorum: Quorum, command: Sequence[str | Path], partition_count: int) -> None:
        self.quorum = quorum
        self.brokers = {broker_id: MessageBroker(quorum, broker_id, command) for broker_id in (1, 2, 3)}
        wait_for(lambda: sum(not each["fenced"] for each in quorum.ctl("broker", "list")["brokers"]) == 3, self)
        quorum.ctl("topic", "create", TOPIC, f"--partitions={partition_count}", "--replication-factor=3",
                   "--config=min.insync.replicas=2", "--wait=applied")

    def __str__(self) -> str:
        logs = "".join(f"\nbroker {broker.id}, exit code {broker.process.popen.poll()}:\n{broker.process}"
                       for broker in self.brokers.values())
        reports = [try_run(self.quorum.bin_dir / "kvorumctl", "--endpoints", self.quorum.endpoints, *words)
                   for words in (["broker", "list"], ["topic", "get", TOPIC])]
        return logs + "".join(f"\n{report.stdout}{report.stderr}" for report in reports)

    def partitions(self) -> list[Any]:
        return list(self.quorum.ctl("topic", "get", TOPIC)["partitions"])

    def leader(self, partition: int) -> MessageBroker:
        return wait_for(lambda: self.brokers.get(self.partitions()[partition]["leader"]), self)

    def produce(self, *texts: str) -> None:
        """Repeats each message until the leader of partition 0 has acknowledged it."""
        for text in texts:
            wait_for(lambda: self.leader(0).call("POST", 0, "messages", text), self)

    def resume(self) -> None:
        """Ends the pause after a restore, once all brokers have reported their log ends."""
        wait_for(lambda: sum(each["told_log_ends"] for each in self.quorum.ctl("broker", "list")["brokers"]) == 3, self)
        self.quorum.ctl("cluster", "resume", "--trust-backup")

    def await_full_isrs(self) -> None:
        wait_for(lambda: all(len(each["isr"]) == 3 for each in self.partitions()), self, interval=0.25)

    def read_from(self, broker: MessageBroker) -> list[list[str]]:
        """Moves all leaderships to one broker, and returns the messages of each partition."""
        self.await_full_isrs()
        others = [str(each) for each in self.brokers if each != broker.id]
        for other in others:
            self.quorum.ctl("broker", "drain", other)
        logs = [broker.read_all(partition) for partition in range(len(self.partitions()))]
        for other in others:
            self.quorum.ctl("broker", "undrain", other)
        return logs
