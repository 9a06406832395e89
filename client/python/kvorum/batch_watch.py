"""Turns the metadata stream into one batch of entry events for each commit."""
import itertools
from dataclasses import dataclass
from typing import Literal

from . import v1
from .caller import Caller
from .entry_watch import EntryFeed, watch_request
from .stored import StoredEntry, from_record
from .stream_assembler import Commit, SnapshotBegin, SnapshotRecords, Update


@dataclass(frozen=True, slots=True)
class BatchEvent:
    type: Literal["put", "delete"]
    entry: StoredEntry  # a delete sets only the key and its own version


@dataclass(frozen=True)
class Batch:
    events: list[BatchEvent]
    position: v1.Position  # a watch with this `since` continues after the batch
    is_snapshot: bool = False  # the events are all existing entries, and replace the reader's state
    may_be_stale: bool = False  # no leader has confirmed this snapshot, so it can lack other clients' writes


class BatchWatch(EntryFeed[Batch]):
    """Yields a batch for each commit that changes a watched entry. For one reader.

    Without `since`, it begins with a snapshot, and yields another one if the stream cannot be resumed.
    With `since`, it raises CallError in that case, and the caller must scan again.
    """

    def __init__(self, client: Caller, wanted: v1.EntryRange, since: v1.Position | None,
                 progress: bool = False) -> None:
        request = watch_request(wanted)
        if since is not None:
            if not since.generation:
                raise ValueError("`since` is empty; pass the position of a read, a commit or a batch")
            request.resume_from.CopyFrom(since)
            request.resume_any_filter = True
        super().__init__(client, request)
        self._subscription._accepts_snapshots = since is None
        self._reports_progress = progress
        self._incoming: list[BatchEvent] = []  # of an incomplete snapshot

    def _apply(self, update: Update) -> None:
        if isinstance(update, SnapshotBegin):
            self._incoming = []
        elif isinstance(update, SnapshotRecords):
            self._incoming += filter(None, map(self._event, update.records, itertools.repeat(0)))
        elif isinstance(update, Commit):
            offsets = update.offsets or itertools.count(update.start)
            events = list(filter(None, map(self._event, update.records, offsets)))
            if events or self._reports_progress:
                self._items.append(Batch(events, update.position))
        else:
            events, self._incoming = self._incoming, []
            self._items.append(Batch(sorted(events, key=lambda event: event.entry.key), update.position, True,
                                     may_be_stale=update is self._subscription._unconfirmed_end))

    def _event(self, record: v1.MetadataRecord, offset: int) -> BatchEvent | None:
        if record.HasField("entry"):
            return BatchEvent("put", from_record(record.entry))
        if record.HasField("remove_entry"):
            return BatchEvent("delete", StoredEntry(record.remove_entry.key, version=offset))
        return None
