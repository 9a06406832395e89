"""Replays the simulator's transcripts of claims on the Python client. tests/sim/README.md describes the format.

Usage: claim_replay.py FILE, with the client in PYTHONPATH
"""
import bisect
import sys
from pathlib import Path

from kvorum import v1
from kvorum.lease_state import LeaseState, LeaseTerms, Renewal
from kvorum.partition_table import PREPARING_STEPS, SERVING_STEPS, PartitionTable, Task


def words(*values: object) -> str:
    return " ".join(map(str, values)).lower()


def encode(request: v1.ClaimPartitionsRequest) -> str:
    progress = request.progress
    request.topics.sort()
    for tokens in (request.held_tokens, request.declined_tokens, progress.opening_tokens, progress.closing_tokens,
                   progress.stalled_tokens):
        tokens.sort()
    return bytes(request.SerializeToString()).hex()


class Replay:
    """One node. Each public method takes the words of the event with its name, and returns the result."""

    def __init__(self, lease: str, prepare_timeout: str, stop_timeout: str, concurrency: str, prepares: str,
                 *topics: str) -> None:
        times = [int(nanoseconds) / 1e9 for nanoseconds in (lease, prepare_timeout, stop_timeout)]
        self._lease = LeaseState(LeaseTerms(frozenset(topics), *times))
        self._table = PartitionTable(int(concurrency), prepares == "true")
        self._now = 0.0
        self._renewals: list[Renewal] = []
        self._tasks: dict[tuple[str, int], Task] = {}  # the last of each partition
        self._partitions: list[tuple[str, int]] = []  # its keys, sorted

    def clock(self, nanoseconds: str) -> str:
        self._now = int(nanoseconds) / 1e9
        return ""

    def report(self) -> str:
        if (renewal := self._lease.begin(self._table, self._now)) is None:
            return "stuck"
        self._renewals.append(renewal)
        return encode(renewal.request)

    def response(self, number: str, encoded: str) -> str:
        response = v1.ClaimPartitionsResponse.FromString(bytes.fromhex(encoded))
        return words(self._lease.apply(self._renewals[int(number) - 1], response, self._table, self._now))

    def leave(self) -> str:
        self._lease.leave(self._now)
        return ""

    def start(self, group: str) -> str:
        if (task := self._table.start(SERVING_STEPS if group == "serving" else PREPARING_STEPS, self._now)) is None:
            return ""
        if task.row.key not in self._tasks:
            bisect.insort(self._partitions, task.row.key)
        self._tasks[task.row.key], tenure = task, task.row.current
        return words(task.step.name, *task.shard, tenure.grant.token if tenure else 0, task.needs_preparing)

    def prepared(self, topic: str, partition: str) -> str:
        return words(self._table.abandon_if_ended(self._tasks[topic, int(partition)], self._now))

    def finish(self, topic: str, partition: str, has_succeeded: str) -> str:
        self._table.finish(self._tasks[topic, int(partition)], has_succeeded == "true", self._now)
        return ""

    def __str__(self) -> str:
        grants = [self._table.find(topic, partition, self._now) for topic, partition in self._partitions]
        return words(self._lease.is_ready(self._table, self._now), self._lease.is_proven(self._table, self._now),
                     self._lease.has_left(self._now),
                     self._table.has_work(SERVING_STEPS), self._table.has_work(PREPARING_STEPS),
                     *[grant.token for grant in grants if grant])


def describe(line: str) -> str:
    event, result, state = line.split("|")
    if event == "report" and result != "stuck":
        result = " ".join(str(v1.ClaimPartitionsRequest.FromString(bytes.fromhex(result))).split())
    return f"{event}|{result}|{state}"


def main() -> None:
    transcripts = Path(sys.argv[1]).read_text(encoding="utf-8").strip().split("\n\n")
    for transcript in transcripts:
        header, *lines = transcript.split("\n")
        _, name, *options = header.split()
        replay = Replay(*options)
        for number, expected in enumerate(lines, 1):
            event = expected.partition("|")[0]
            verb, *arguments = event.split(" ")
            if (actual := f"{event}|{getattr(replay, verb)(*arguments)}|{replay}") != expected:
                sys.exit(f"transcript {name}, event {number}:\n"
                         f"expected {describe(expected)}\nactual   {describe(actual)}")
    print(f"replayed {len(transcripts)} transcripts")


if __name__ == "__main__":
    main()
