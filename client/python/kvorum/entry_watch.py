"""Turns the metadata stream into put and delete events for a key or a prefix."""
import time
from collections import deque
from typing import AsyncIterator, Iterator, Literal, NamedTuple, TypeVar

from . import v1
from .caller import Caller
from .errors import CallError
from .loop import Feed
from .stream_assembler import Commit, SnapshotBegin, SnapshotRecords, Update
from .subscription import Subscription

T = TypeVar("T")


class EntryEvent(NamedTuple):
    type: Literal["put", "delete"]
    key: str
    value: bytes = b""  # empty for a delete
    version: int = 0  # 0 for a delete

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


def watch_request(wanted: v1.EntryRange) -> v1.SubscribeRequest:
    return v1.SubscribeRequest(filter=v1.SubscribeFilter(kinds=["entry"], entries=[wanted]), skip_empty_commits=True)


class EntryFeed(Feed[T]):
    """Follows one range of entries. A `for` loop opens it if it is not open, and then closes it at its end."""

    def __init__(self, client: Caller, request: v1.SubscribeRequest) -> None:
        super().__init__(client._loop)
        self._timeout = client.timeout
        self._subscription = Subscription(client, request)
        self._subscription._changed = self._changed
        self._items: deque[T] = deque()

    def _apply(self, update: Update) -> None:
        """Appends the items that result from `update`."""
        raise NotImplementedError

    async def _run(self) -> None:
        await self._subscription._run()

    async def _started(self) -> None:
        if not await self._changed.until(lambda: self._has_more() or self._subscription.is_live or self._is_over,
                                         time.monotonic() + self._timeout):
            raise CallError("UNAVAILABLE", f"cannot start the watch: {self._subscription.last_error or 'no answer'}")
        self._check()

    def _has_more(self) -> bool:
        return bool(self._items) or self._subscription._has_more()

    def _take(self) -> T | None:
        while not self._items and (update := self._subscription._take()) is not None:
            self._apply(update)
        return self._items.popleft() if self._items else None

    def __iter__(self) -> Iterator[T]:  # type: ignore[override]
        return self if self._task is not None else self._open_and_iterate()

    def __aiter__(self) -> AsyncIterator[T]:  # type: ignore[override]
        return self if self._task is not None else self._open_and_iterate_async()

    def _open_and_iterate(self) -> Iterator[T]:
        try:
            yield from iter(self.open().__next__, None)
        finally:
            self._exit_soon(False)  # must not block, because the garbage collector may run this on any thread

    async def _open_and_iterate_async(self) -> AsyncIterator[T]:
        try:
            await self.open_async()
            while event := await anext(self, None):
                yield event
        finally:
            self._exit_soon(False)


class EntryWatch(EntryFeed[EntryEvent]):
    """Yields a put for each existing entry, then each change in commit order. For one reader.

    If the stream cannot be resumed after an outage, the watch yields the difference to the current state.
    A `for` loop over a watch that is not open opens it, and closes it when the loop ends.
    """

    def __init__(self, client: Caller, wanted: v1.EntryRange) -> None:
        super().__init__(client, watch_request(wanted))
        self._known: dict[str, EntryEvent] = {}  # the last put of each existing entry
        self._incoming: dict[str, EntryEvent] = {}  # the same, for an incomplete snapshot

    def _apply(self, update: Update) -> None:
        if isinstance(update, SnapshotBegin):
            self._incoming = {}
        elif isinstance(update, SnapshotRecords):
            self._incoming.update((event.key, event) for event in map(self._event, update.records) if event)
        elif isinstance(update, Commit):
            for event in filter(None, map(self._event, update.records)):
                self._items.append(event)
                if event.type == "put":
                    self._known[event.key] = event
                else:
                    self._known.pop(event.key, None)
        else:
            before, self._known, self._incoming = self._known, self._incoming, {}
            self._items += [EntryEvent("delete", key) for key in sorted(before.keys() - self._known.keys())]
            self._items += [event for key, event in sorted(self._known.items()) if before.get(key) != event]

    def _event(self, record: v1.MetadataRecord) -> EntryEvent | None:
        if record.HasField("entry"):
            return EntryEvent("put", record.entry.key, record.entry.value, record.entry.version)
        if record.HasField("remove_entry"):
            return EntryEvent("delete", record.remove_entry.key)
        return None
