"""Checks a stream's guarantees and assembles the parts of each commit. It does no I/O."""
from dataclasses import dataclass, field
from typing import Iterator, Sequence

from . import v1
from .snapshot import copy_of

MAX_COMMIT_RECORDS = 100_000


@dataclass(frozen=True)
class SnapshotBegin:
    """Begin an empty state beside the current one, and discard any incomplete earlier one."""

    reset: v1.Reset | None  # why resuming failed, if the controller reported it


@dataclass(frozen=True)
class SnapshotRecords:
    records: Sequence[v1.MetadataRecord]


@dataclass(frozen=True)
class SnapshotEnd:
    """The new state replaces the old one."""

    position: v1.Position
    filter_id: int  # to be kept with the position, for `resume_filter_id`


@dataclass(frozen=True)
class Commit:
    """One complete commit. Remove the resources in `left_scope` before applying `records`."""

    start: int  # its first offset
    position: v1.Position  # its exclusive end
    records: list[v1.MetadataRecord] = field(default_factory=list)
    offsets: list[int] = field(default_factory=list)  # of each record, on a filtered stream
    left_scope: list[v1.LeftScope] = field(default_factory=list)


Update = SnapshotBegin | SnapshotRecords | SnapshotEnd | Commit


class BrokenPromise(Exception):
    """The stream violated a guarantee and must be reopened."""


def _require(condition: object, problem: str) -> None:
    if not condition:
        raise BrokenPromise(problem)


class StreamAssembler:
    """Validates and assembles the updates of all streams of one Subscription."""

    def __init__(self, position: v1.Position | None, filter_id: int) -> None:
        self.position, self.filter_id = position, filter_id
        self.on_stream_start()

    def on_stream_start(self) -> None:
        self.hello: v1.Hello | None = None
        self._expect_snapshot(None)

    def _expect_snapshot(self, reset: v1.Reset | None) -> None:
        self.is_live = False
        self._reset = reset
        self._is_in_snapshot = False
        self._pending: Commit | None = None
        self._next_part = 0

    def on_update(self, update: v1.MetadataUpdate) -> Iterator[Update]:
        kind = update.WhichOneof("update")
        _require((kind == "hello") == (self.hello is None), "Hello must come first, and once")
        if kind == "commit":
            yield from self._on_commit(update.commit)
        elif kind == "hello":
            self.hello = copy_of(update.hello)
            if not update.hello.snapshot_follows:
                self._check_at(update.hello.start.generation, update.hello.start.offset)
                self.is_live = True
        elif kind == "reset":
            self._expect_snapshot(update.reset)
        elif kind == "snapshot_chunk":
            yield from self._begin_snapshot()
            yield SnapshotRecords(list(update.snapshot_chunk.records))
        elif kind == "snapshot_end":
            yield from self._begin_snapshot()
            yield self._end_snapshot(copy_of(update.snapshot_end.position))
        else:
            _require(kind == "bookmark", "update of a kind that this client does not know")
            if self.is_live:  # otherwise it is a keepalive during a long snapshot
                _require(self._pending is None, "bookmark between the parts of a commit")
                self._check_at(update.bookmark.position.generation, update.bookmark.position.offset)

    def _begin_snapshot(self) -> Iterator[Update]:
        _require(not self.is_live, "snapshot without Reset in a live stream")
        if not self._is_in_snapshot:
            self._is_in_snapshot = True
            yield SnapshotBegin(self._reset)

    def _end_snapshot(self, position: v1.Position) -> SnapshotEnd:
        assert self.hello is not None
        has_diverged = self._reset is not None and self._reset.reason == v1.Reset.REASON_DIVERGED
        if self.position is not None and self.position.generation == position.generation and not has_diverged:
            _require(position.offset >= self.position.offset, "the snapshot is older than what was delivered")
        self.position, self.filter_id, self.is_live = position, self.hello.filter_id, True
        return SnapshotEnd(position, self.filter_id)

    def _check_at(self, generation: int, offset: int) -> None:
        """Checks the position at which the controller assumes the subscriber to be."""
        if self.position is None or self.position.generation != generation:
            raise BrokenPromise("the stream goes on in another generation, or from nowhere")
        delivered = self.position.offset
        if offset > delivered:
            self.position = None  # only a snapshot repairs a gap
            raise BrokenPromise(f"gap: offsets {delivered} to {offset - 1} are missing")
        if offset < delivered:
            raise BrokenPromise(f"duplicate: offsets {offset} to {delivered - 1} were delivered")

    def _on_commit(self, part: v1.Commit) -> Iterator[Update]:
        start: int = getattr(part, "from")
        _require(self.is_live, "commit inside a snapshot")
        self._check_at(part.to.generation, start)
        commit = self._pending or Commit(start, copy_of(part.to))
        _require(part.part == self._next_part and start <= part.to.offset == commit.position.offset,
                 "the parts of a commit do not fit together")
        _require(len(part.offsets) in (0, len(part.records)), "a commit has not as many offsets as records")
        commit.records.extend(part.records)
        commit.offsets.extend(part.offsets)
        commit.left_scope.extend(part.left_scope)
        _require(len(commit.records) <= MAX_COMMIT_RECORDS, "a commit has too many records")
        self._pending, self._next_part = commit, part.part + 1
        if self._next_part >= part.part_count:
            self._pending, self._next_part, self.position = None, 0, commit.position
            yield commit
