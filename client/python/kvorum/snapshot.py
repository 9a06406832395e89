"""The types of a metadata copy. They are immutable once a reader has them."""
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any, Mapping, NamedTuple, TypeVar

from google.protobuf.message import Message

from . import v1

M = TypeVar("M", bound=Message)
QuotaEntity = tuple[tuple[v1.QuotaEntityType, str | None], ...]  # None: the default of that type
NOTHING: Mapping[Any, Any] = MappingProxyType({})


def copy_of(message: M) -> M:
    """Copies a submessage, because a reference to it keeps the whole message in memory."""
    copy: M = type(message)()
    copy.CopyFrom(message)
    return copy


def has_reached(position: v1.Position | None, wanted: v1.Position) -> bool:
    return position is not None and position.generation == wanted.generation and position.offset >= wanted.offset


class BrokerInfo(NamedTuple):
    epoch: int
    incarnation_id: bytes
    rack: str
    fenced: bool
    in_controlled_shutdown: bool
    drained: bool
    log_dirs: tuple[bytes, ...]
    offline_log_dirs: tuple[bytes, ...]
    endpoints: tuple[v1.Endpoint, ...]
    features: tuple[v1.SupportedFeature, ...]


class Partition(NamedTuple):
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    leader: int  # -1: none
    leader_epoch: int
    partition_epoch: int
    leader_recovery_state: "v1.LeaderRecoveryState"
    adding_replicas: tuple[int, ...]
    removing_replicas: tuple[int, ...]
    eligible_leader_replicas: tuple[int, ...]
    last_known_elr: tuple[int, ...]


class Topic(NamedTuple):
    id: bytes
    name: str
    min_insync_replicas: int
    partitions: Mapping[int, Partition]

    @property
    def exclusive(self) -> bool:
        return isinstance(self, ExclusiveTopic)


class ExclusiveTopic(Topic):
    """The kind is a type instead of a field, because programs may unpack a Topic into four values."""

    __slots__ = ()


class Entry(NamedTuple):
    value: bytes
    version: int
    owner: v1.EntryOwner | None  # the broker whose session owns the entry
    session_id: str  # the client session that owns it, or empty
    lock_number: int  # if not 0, the fencing token of a lock held by that session


class Snapshot(NamedTuple):
    """The metadata at one position. The mappings are read-only and in no particular order."""

    position: v1.Position
    brokers: Mapping[int, BrokerInfo] = NOTHING
    topics: Mapping[str, Topic] = NOTHING
    topic_names: Mapping[bytes, str] = NOTHING  # by id
    entries: Mapping[str, Entry] = NOTHING  # of the default namespace
    namespace_entries: Mapping[tuple[str, str], Entry] = NOTHING  # the others, by namespace and key
    configs: Mapping[tuple[v1.ConfigResourceType, str], Mapping[str, str]] = NOTHING
    quotas: Mapping[QuotaEntity, Mapping[str, float]] = NOTHING
    acls: Mapping[bytes, v1.AclBinding] = NOTHING
    credentials: Mapping[tuple[str, v1.ScramMechanism], v1.UserScramCredentialRecord] = NOTHING
    feature_levels: Mapping[str, int] = NOTHING
    next_producer_id: int = 0

    def __repr__(self) -> str:
        """Leaves the contents out: credentials and configs may be secrets."""
        return f"<Snapshot at offset {self.position.offset}: {len(self.brokers)} brokers, {len(self.topics)} topics>"


@dataclass
class Changes:
    """Names the resources that a commit changed, if any. Removed ones are no longer in the
    snapshot.
    """

    position: v1.Position  # the copy has everything below
    everything: bool = False  # a snapshot replaced it all; the fields below are empty
    brokers: set[int] = field(default_factory=set)
    topics: set[str] = field(default_factory=set)  # also for their partitions
    entries: set[tuple[str, str]] = field(default_factory=set)  # namespace and key
    settings: bool = False  # configs, quotas, ACLs, credentials, features or producer ids
