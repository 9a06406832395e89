"""Reads and writes entries by key or prefix, without request messages."""
import functools
from typing import TYPE_CHECKING, Any, Callable, Concatenate, Coroutine, Generic, NamedTuple, ParamSpec, TypeVar
from typing import overload

from . import v1
from .errors import CallError
from .methods import Methods

if TYPE_CHECKING:
    from .client import AsyncClient, BaseClient, Client

P = ParamSpec("P")
T = TypeVar("T")
MAX_LIST_RESTARTS = 3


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

    def __init__(self, function: Callable[Concatenate["BaseClient", P], Coroutine[Any, Any, T]]) -> None:
        self._function = function
        self.__doc__ = function.__doc__

    @overload
    def __get__(self, client: "Client", owner: object) -> Callable[P, T]:
        ...

    @overload
    def __get__(self, client: "AsyncClient", owner: object) -> Callable[P, Coroutine[Any, Any, T]]:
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


async def put(client: "BaseClient", key: str, value: bytes | str, *, namespace: str = "",
              expected_version: int | None = None, guard: v1.Precondition | None = None) -> int:
    """Writes an entry and returns its new version. A str is encoded as UTF-8.

    expected_version: fail with INVALID_UPDATE_VERSION unless the entry has this version; 0 means it must not exist.
    guard: `lock.guard`, to fail with LOCK_NOT_HELD unless that lock is still held.
    """
    request = put_request(namespace, key, value)
    if expected_version is not None:
        request.expected_version = expected_version
    if guard is None:
        return (await client._call(Methods.put_entry, request)).version
    commit = v1.CommitRequest(preconditions=[guard], operations=[v1.Operation(put_entry=request)])
    return int((await client._call(Methods.commit, commit)).results[0].put_entry.version)


async def get(client: "BaseClient", key: str, *, namespace: str = "") -> KeyValue | None:
    """Returns the entry, or None if it does not exist. The read is linearizable."""
    try:
        entry = (await client._call(Methods.get_entry, v1.GetEntryRequest(namespace=namespace, key=key))).entry
    except CallError as error:
        if error.reason == "UNKNOWN_KEY":
            return None
        raise
    return KeyValue(entry.key, entry.value, entry.version)


async def delete(client: "BaseClient", key: str, *, namespace: str = "", expected_version: int | None = None,
                 guard: v1.Precondition | None = None) -> bool:
    """Deletes an entry. Returns False if it did not exist. `put` explains the conditions."""
    request = v1.DeleteEntryRequest(namespace=namespace, key=key, expected_version=expected_version)
    try:
        if guard is None:
            await client._call(Methods.delete_entry, request)
        else:
            commit = v1.CommitRequest(preconditions=[guard], operations=[v1.Operation(delete_entry=request)])
            await client._call(Methods.commit, commit)
    except CallError as error:
        if error.reason == "UNKNOWN_KEY":
            return False
        raise
    return True


async def delete_prefix(client: "BaseClient", prefix: str, *, namespace: str = "",
                        guard: v1.Precondition | None = None) -> int:
    """Deletes the entries under a non-empty prefix one at a time, except locks. Returns how many it deleted."""
    if not prefix:
        raise ValueError("the prefix is empty, which would delete every entry of the namespace")
    found = await _read_pages(client, v1.ListEntriesRequest(namespace=namespace, prefix=prefix, keys_only=True))
    return sum([await delete(client, entry.key, namespace=namespace, guard=guard)
                for entry in found if not entry.lock_number])


async def list_prefix(client: "BaseClient", prefix: str = "", *, namespace: str = "") -> list[KeyValue]:
    """Returns all entries under a prefix, sorted by key, as they were at one moment."""
    found = await _read_pages(client, v1.ListEntriesRequest(namespace=namespace, prefix=prefix))
    return [KeyValue(entry.key, entry.value, entry.version) for entry in found]


async def _read_pages(client: "BaseClient", request: v1.ListEntriesRequest) -> list[v1.Entry]:
    found: list[v1.Entry] = []
    restarts = 0
    while True:
        try:
            response = await client._call(Methods.list_entries, request)
        except CallError as error:
            if error.reason != "PAGE_TOKEN_EXPIRED" or restarts == MAX_LIST_RESTARTS:
                raise
            found, restarts, request.page.page_token = [], restarts + 1, ""
            continue
        found += response.entries
        if not response.page.next_page_token:
            return found
        request.page.page_token = response.page.next_page_token
