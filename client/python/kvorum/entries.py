"""Reads and writes entries by key or prefix, without request messages."""
import functools
import math
from typing import Any, Callable, Concatenate, Coroutine, Generic, NamedTuple, ParamSpec, TypeVar
from typing import overload

from . import v1
from .caller import Caller
from .errors import CallError
from .methods import Awaiting, Blocking, Methods

P = ParamSpec("P")
T = TypeVar("T")
MAX_LIST_RESTARTS = 3
MAX_NAMES = 1000  # in one request
MAX_TTL_S = 3650 * 86400


class KeyValue(NamedTuple):
    key: str
    value: bytes
    version: int  # grows with every write

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


class Operation(Generic[P, T]):
    """Exposes a coroutine function as a blocking method of Client and as a coroutine of AsyncClient."""

    def __init__(self, function: Callable[Concatenate[Caller, P], Coroutine[Any, Any, T]]) -> None:
        self._function = function
        self.__doc__ = function.__doc__

    @overload
    def __get__(self, client: Blocking, owner: object) -> Callable[P, T]:
        ...

    @overload
    def __get__(self, client: Awaiting, owner: object) -> Callable[P, Coroutine[Any, Any, T]]:
        ...

    def __get__(self, client: Any, owner: object) -> object:
        if client is None:
            return self._function
        return functools.update_wrapper(functools.partial(client._execute, self._function), self._function)


def to_bytes(value: bytes | str) -> bytes:
    if not isinstance(value, (bytes, str)):
        raise TypeError(f"a value must be bytes or str, not {type(value).__name__}")
    return value.encode() if isinstance(value, str) else value


def put_request(namespace: str, key: str, value: bytes | str) -> v1.PutEntryRequest:
    return v1.PutEntryRequest(namespace=namespace, key=key, value=to_bytes(value))


def put_operation(namespace: str, key: str, value: bytes | str, expected_version: int | None,
                  ttl: float | None, keep_owner: bool, keep_value: bool) -> v1.Operation:
    fields: dict[str, Any] = {"namespace": namespace, "key": key, "value": to_bytes(value),
                              "expected_version": expected_version}
    if ttl is not None:
        if not 0 < ttl <= MAX_TTL_S:
            raise ValueError(f"ttl is {ttl}; give seconds, more than 0 and at most ten years")
        fields["ttl"] = {"seconds": math.ceil(ttl)}
    if keep_owner or keep_value:
        return v1.Operation(update_entry=v1.UpdateEntryRequest(keep_owner=keep_owner, keep_value=keep_value, **fields))
    if ttl is None:
        return v1.Operation(put_entry=v1.PutEntryRequest(**fields))
    return v1.Operation(put_expiring_entry=v1.PutExpiringEntryRequest(**fields))


def put_result(result: v1.OperationResult) -> Any:
    """Returns the response of whichever kind of put the operation was."""
    return getattr(result, result.WhichOneof("result") or "put_entry")


def writes_condition(namespace: str, key: str, count: int) -> v1.Precondition:
    return v1.Precondition(entry_writes=v1.Precondition.EntryWrites(namespace=namespace, key=key, write_count=count))


def _conditions(namespace: str, key: str, writes: int | None, guard: v1.Precondition | None) -> list[v1.Precondition]:
    return ([] if guard is None else [guard]) + ([] if writes is None else [writes_condition(namespace, key, writes)])


async def _commit(client: Caller, conditions: list[v1.Precondition],
                  operation: v1.Operation) -> v1.OperationResult:
    response = await client._call(Methods.commit, v1.CommitRequest(preconditions=conditions, operations=[operation]))
    result: v1.OperationResult = response.results[0]
    return result


async def put(client: Caller, key: str, value: bytes | str, *, namespace: str = "",
              expected_version: int | None = None, guard: v1.Precondition | None = None,
              expected_writes: int | None = None, ttl: float | None = None, keep_owner: bool = False,
              keep_value: bool = False) -> int:
    """Writes an entry and returns its new version. A str is encoded as UTF-8.

    expected_version: fail with INVALID_UPDATE_VERSION unless the entry has this version; 0 means it must not exist.
    expected_writes: the same for the entry's `write_count`.
    guard: `lock.guard`, to fail with LOCK_NOT_HELD unless that lock is still held.
    ttl: delete the entry after this many seconds. A put without it makes the entry permanent.
    keep_owner: keep the entry's session, broker or remaining time to live. Fails with UNKNOWN_KEY if there is no entry.
    keep_value: likewise keep the value, for example to extend the time to live. `value` must be empty.
    """
    conditions = _conditions(namespace, key, expected_writes, guard)
    if not (conditions or keep_owner or keep_value) and ttl is None:
        request = v1.PutEntryRequest(namespace=namespace, key=key, value=to_bytes(value),
                                     expected_version=expected_version)
        return (await client._call(Methods.put_entry, request)).version
    operation = put_operation(namespace, key, value, expected_version, ttl, keep_owner, keep_value)
    return int(put_result(await _commit(client, conditions, operation)).version)


async def get(client: Caller, key: str, *, namespace: str = "") -> KeyValue | None:
    """Returns the entry, or None if it does not exist. The read is linearizable."""
    try:
        entry = (await client._call(Methods.get_entry, v1.GetEntryRequest(namespace=namespace, key=key))).entry
    except CallError as error:
        if error.reason == "UNKNOWN_KEY":
            return None
        raise
    return KeyValue(entry.key, entry.value, entry.version)


async def delete(client: Caller, key: str, *, namespace: str = "", expected_version: int | None = None,
                 guard: v1.Precondition | None = None, expected_writes: int | None = None) -> bool:
    """Deletes an entry. Returns False if it did not exist. `put` explains the conditions."""
    request = v1.DeleteEntryRequest(namespace=namespace, key=key, expected_version=expected_version)
    try:
        if conditions := _conditions(namespace, key, expected_writes, guard):
            await _commit(client, conditions, v1.Operation(delete_entry=request))
        else:
            await client._call(Methods.delete_entry, request)
    except CallError as error:
        if error.reason == "UNKNOWN_KEY":
            return False
        raise
    return True


async def delete_prefix(client: Caller, prefix: str, *, namespace: str = "",
                        guard: v1.Precondition | None = None) -> int:
    """Deletes any number of entries under a non-empty prefix, except locks. Returns how many it deleted.

    It lists the keys and deletes them in groups, so it is not atomic.
    """
    if not prefix:
        raise ValueError("the prefix is empty, which would delete every entry of the namespace")
    pages = await read_pages(client, v1.ListEntriesRequest(namespace=namespace, prefix=prefix, keys_only=True))
    keys = [entry.key for page in pages for entry in page.entries if not entry.lock_number]
    return sum([await _delete_group(client, namespace, keys[first:first + MAX_NAMES], guard)
                for first in range(0, len(keys), MAX_NAMES)])


async def _delete_group(client: Caller, namespace: str, keys: list[str], guard: v1.Precondition | None) -> int:
    request = v1.DeleteEntriesRequest(names=[v1.EntryKey(namespace=namespace, key=key) for key in keys])
    result = await _commit(client, [] if guard is None else [guard], v1.Operation(delete_entries=request))
    return int(result.delete_entries.deleted_count)


async def list_prefix(client: Caller, prefix: str = "", *, namespace: str = "") -> list[KeyValue]:
    """Returns all entries under a prefix, sorted by key, as they were at one moment."""
    pages = await read_pages(client, v1.ListEntriesRequest(namespace=namespace, prefix=prefix))
    return [KeyValue(entry.key, entry.value, entry.version) for page in pages for entry in page.entries]


async def read_pages(client: Caller, request: v1.ListEntriesRequest) -> list[v1.ListEntriesResponse]:
    pages: list[v1.ListEntriesResponse] = []
    restarts = 0
    while True:
        try:
            response = await client._call(Methods.list_entries, request)
        except CallError as error:
            if error.reason != "PAGE_TOKEN_EXPIRED" or restarts == MAX_LIST_RESTARTS:
                raise
            pages, restarts, request.page.page_token = [], restarts + 1, ""
            continue
        pages.append(response)
        if not response.page.next_page_token:
            return pages
        request.page.page_token = response.page.next_page_token
