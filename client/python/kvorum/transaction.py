"""Builds transactions on entries."""
from dataclasses import dataclass
from typing import Callable, Generic, TypeVar

from . import v1
from .caller import Caller
from .entries import put_operation, put_result, writes_condition
from .methods import Methods
from .snapshot import copy_of
from .stored import Page

R = TypeVar("R")


@dataclass(frozen=True)
class WriteResult:
    """The result of one write. A put sets all but `deleted_count`, and a delete sets only that."""

    version: int = 0
    created_version: int = 0
    write_count: int = 0
    created_ms: int = 0
    modified_ms: int = 0
    deleted_count: int = 0


@dataclass(frozen=True)
class Committed:
    results: list[WriteResult]  # in the order of the writes
    position: v1.Position  # the end of the commit, so a watch since it reports every later change


class Transaction(Generic[R]):
    """Collects conditions and 1 to 1,000 writes, which `commit` applies atomically. Not thread-safe.

    The conditions are checked before the first write. If one fails, `commit` raises INVALID_UPDATE_VERSION,
    and the error's `metadata` has `precondition_index`.
    """

    def __init__(self, execute: Callable[..., R], namespace: str) -> None:
        self._execute, self._namespace = execute, namespace
        self._request = v1.CommitRequest()

    def require(self, guard: v1.Precondition) -> "Transaction[R]":
        """Adds any precondition, such as `lock.guard`."""
        self._request.preconditions.append(guard)
        return self

    def require_version(self, key: str, version: int) -> "Transaction[R]":
        """Version 0 means that the key must not exist."""
        condition = v1.Precondition.EntryVersion(namespace=self._namespace, key=key, version=version)
        return self.require(v1.Precondition(entry=condition))

    def require_writes(self, key: str, count: int) -> "Transaction[R]":
        """Requires this `write_count`. 0 means that the key must not exist."""
        return self.require(writes_condition(self._namespace, key, count))

    def require_unchanged(self, page: Page) -> "Transaction[R]":
        """Requires that no entry in the scanned range has been created, changed or deleted since the scan."""
        if page._states is None:
            raise ValueError("this page cannot be a condition; scan without a delimiter, with DESCRIBE on the whole "
                             "prefix, and on a controller that supports ranges")
        self._request.preconditions.extend(v1.Precondition(range=state) for state in page._states)
        return self

    def put(self, key: str, value: bytes | str, *, ttl: float | None = None, keep_owner: bool = False,
            keep_value: bool = False) -> "Transaction[R]":
        return self._add(put_operation(self._namespace, key, value, None, ttl, keep_owner, keep_value))

    def delete(self, key: str) -> "Transaction[R]":
        """Deletes the key if it exists."""
        names = [v1.EntryKey(namespace=self._namespace, key=key)]
        return self._add(v1.Operation(delete_entries=v1.DeleteEntriesRequest(names=names)))

    def delete_range(self, prefix: str = "", *, start: str = "", end: str = "") -> "Transaction[R]":
        """Deletes the entries of a range, except locks. `start` and `end` are whole keys, or empty for no bound."""
        return self._add(_range_deletion(self._namespace, prefix, start, end))

    def commit(self) -> R:
        """Returns a Committed. With an AsyncClient, await it. Each call is a new write."""
        return self._execute(_commit, copy_of(self._request))

    def _add(self, operation: v1.Operation) -> "Transaction[R]":
        self._request.operations.append(operation)
        return self


def _range_deletion(namespace: str, prefix: str, start: str, end: str) -> v1.Operation:
    if not (prefix or start or end):
        raise ValueError("the range has no prefix and no bound, which would delete every entry of the namespace")
    keys = v1.KeyRange(namespace=namespace, prefix=prefix, start=start, end=end)
    return v1.Operation(delete_entries=v1.DeleteEntriesRequest(range=keys))


def _result_of(result: v1.OperationResult) -> WriteResult:
    if result.HasField("delete_entries"):
        return WriteResult(deleted_count=result.delete_entries.deleted_count)
    put = put_result(result)
    return WriteResult(put.version, put.stats.created_version, put.stats.write_count,
                       put.stats.created_ms, put.stats.modified_ms)


async def _commit(client: Caller, request: v1.CommitRequest) -> Committed:
    response = await client._call(Methods.commit, request)
    return Committed([_result_of(result) for result in response.results], copy_of(response.header.applied))


async def delete_range(client: Caller, prefix: str = "", *, start: str = "", end: str = "", namespace: str = "",
                       guard: v1.Precondition | None = None) -> int:
    """Deletes the entries of a range atomically, except locks. Returns how many it deleted.

    `start` and `end` are whole keys, which include the prefix. An empty one is no bound.
    If there are more than 10,000, it fails with POLICY_VIOLATION and deletes nothing.
    """
    request = v1.CommitRequest(preconditions=[] if guard is None else [guard],
                               operations=[_range_deletion(namespace, prefix, start, end)])
    return (await _commit(client, request)).results[0].deleted_count
