"""Entries with their statistics, and the reads that return them."""
from dataclasses import dataclass, field
from typing import Iterable

from . import v1
from .caller import Caller
from .entries import read_pages
from .errors import CallError, item_error
from .methods import Methods
from .snapshot import copy_of


@dataclass(frozen=True, slots=True)
class StoredEntry:
    """An entry that was last written before release 0.5 counts as created by that write, at time 0."""

    key: str
    value: bytes = b""
    version: int = 0  # grows with every write
    created_version: int = 0  # the version of the first write
    write_count: int = 0  # 1 after the first write
    created_ms: int = 0  # Unix milliseconds, by the leader's clock
    modified_ms: int = 0
    expires: bool = False  # whether it has a time to live
    expires_in: int | None = None  # the remaining seconds; None in the events of a watch
    lock_token: int = 0  # the holder's fencing token; 0 if the entry is not a lock

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


@dataclass(frozen=True)
class Page:
    """The result of a scan."""

    entries: list[StoredEntry]
    prefixes: list[str]  # of the keys that a delimiter has folded
    position: v1.Position  # of the read, for `watch_batches`
    next_after: str  # the `after` of the next scan; empty if nothing follows
    _states: list[v1.RangeState] | None = field(default=None, repr=False)


@dataclass(frozen=True)
class Lookup:
    """The result of `get_many`. A key that does not exist is in neither mapping."""

    entries: dict[str, StoredEntry]
    errors: dict[str, CallError]  # of the keys that are denied or invalid
    position: v1.Position  # of the first response
    is_atomic: bool  # false if the values needed several responses, which have different positions


def from_response(entry: v1.Entry) -> StoredEntry:
    stats, expires = entry.stats, entry.HasField("expires_in")
    return StoredEntry(entry.key, entry.value, entry.version, stats.created_version,
                       stats.write_count, stats.created_ms, stats.modified_ms, expires,
                       entry.expires_in.seconds if expires else None, entry.lock_number)


def from_record(record: v1.EntryRecord) -> StoredEntry:
    return StoredEntry(record.key, record.value, record.version, record.created_version or record.version,
                       record.rewrite_count + 1, record.created_ms, record.modified_ms, record.expires_at != 0,
                       None, record.lock_number)


async def stat(client: Caller, key: str, *, namespace: str = "") -> StoredEntry | None:
    """Like `get`, but also returns the entry's statistics and time to live."""
    try:
        response = await client._call(Methods.get_entry, v1.GetEntryRequest(namespace=namespace, key=key))
    except CallError as error:
        if error.reason == "UNKNOWN_KEY":
            return None
        raise
    return from_response(response.entry)


async def get_many(client: Caller, keys: Iterable[str], *, namespace: str = "") -> Lookup:
    """Reads 1 to 1,000 keys, at one position unless their values exceed 1 MiB."""
    if isinstance(keys, str):
        raise TypeError("pass a list of keys to get_many(), not one string")
    names = [v1.EntryKey(namespace=namespace, key=key) for key in dict.fromkeys(keys)]
    entries: dict[str, StoredEntry] = {}
    errors: dict[str, CallError] = {}
    positions: list[v1.Position] = []
    while names or not positions:
        response = await client._call(Methods.get_entries, v1.GetEntriesRequest(names=names))
        positions.append(copy_of(response.header.applied))
        for name, result in zip(names, response.results):
            status = result.status
            if result.HasField("entry"):
                entries[name.key] = from_response(result.entry)
            elif status.reason != "UNKNOWN_KEY":
                errors[name.key] = item_error(status)
        names = list(response.unread)
    return Lookup(entries, errors, positions[0], len(positions) == 1)


async def scan(client: Caller, prefix: str = "", *, start: str = "", end: str = "", after: str = "",
               limit: int | None = None, reverse: bool = False, delimiter: str = "", keys_only: bool = False,
               namespace: str = "") -> Page:
    """Reads the entries under a prefix from `start` up to but excluding `end`, as they were at one moment.

    start, end: whole keys, which include the prefix. An empty one is no bound.
    after: continue after this item, usually the `next_after` of the previous page.
    limit: return at most this many items (1 to 10,000), and about 1 MiB.
    delimiter: fold the keys that contain it after the prefix into `prefixes`, like directories.
    """
    if limit is not None and limit < 1:
        raise ValueError(f"limit is {limit}; give a positive number, or None for all entries")
    selection = v1.ListSelection(start=start, end=end, after=after, limit=limit, reverse=reverse, delimiter=delimiter)
    request = v1.ListEntriesRequest(namespace=namespace, prefix=prefix, keys_only=keys_only, selection=selection)
    pages = await read_pages(client, request)
    states = [copy_of(page.state) for page in pages] if all(page.HasField("state") for page in pages) else None
    return Page([from_response(entry) for page in pages for entry in page.entries],
                [folded for page in pages for folded in page.prefixes],
                copy_of(pages[0].header.applied), pages[-1].next_after, states)


async def count(client: Caller, prefix: str = "", *, start: str = "", end: str = "", delimiter: str = "",
                namespace: str = "") -> int:
    """Returns the number of items that `scan` would return. `start` and `end` are whole keys."""
    selection = v1.ListSelection(start=start, end=end, delimiter=delimiter, count_only=True)
    pages = await read_pages(client, v1.ListEntriesRequest(namespace=namespace, prefix=prefix, selection=selection))
    return sum(page.count for page in pages)
