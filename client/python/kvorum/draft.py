"""Applies records to a snapshot, which gives the next one."""
from types import MappingProxyType
from typing import Generic, Iterable, Mapping, TypeVar

from . import v1
from .errors import ApplyError
from .snapshot import (NOTHING, BrokerInfo, Changes, Entry, ExclusiveTopic, Partition, QuotaEntity, Snapshot, Topic,
                       copy_of)
from .stream_assembler import Commit

K = TypeVar("K")
V = TypeVar("V")


class Table(Generic[K, V]):
    """A mapping of a snapshot, copied before its first change."""

    def __init__(self, rows: Mapping[K, V]) -> None:
        self.rows = rows
        self._own: dict[K, V] | None = None

    def edit(self) -> dict[K, V]:
        if self._own is None:
            assert isinstance(self.rows, MappingProxyType)
            self._own = self.rows.copy()
            self.rows = MappingProxyType(self._own)
        return self._own


class Groups(Table[K, Mapping[str, V]]):
    """A table of tables, none of which is empty."""

    def __init__(self, rows: Mapping[K, Mapping[str, V]]) -> None:
        super().__init__(rows)
        self._groups: dict[K, dict[str, V]] = {}

    def group(self, key: K) -> dict[str, V]:
        if key not in self._groups:
            self._groups[key] = dict(self.rows.get(key, {}))
            self.edit()[key] = MappingProxyType(self._groups[key])
        return self._groups[key]

    def remove(self, key: K, name: str) -> None:
        del self.group(key)[name]
        if not self.rows[key]:
            self.drop(key)

    def drop(self, key: K) -> None:
        if key in self.rows:
            del self.edit()[key]
            self._groups.pop(key, None)


def _entity(parts: Iterable[v1.QuotaEntity]) -> QuotaEntity:
    return tuple((part.type, part.name if part.HasField("name") else None) for part in parts)


def _check_grows(what: str, before: int, after: int) -> None:
    if after <= before:
        raise ApplyError(f"{what} goes from {before} to {after}")


class Draft:
    """Builds the next snapshot. It is unusable after `finish` or an ApplyError. Not thread-safe.

    `_on_NAME` applies the record NAME of v1.MetadataRecord. A KeyError there means that the record
    is inconsistent with the snapshot.
    """

    def __init__(self, base: Snapshot) -> None:
        self._brokers = Table(base.brokers)
        self._topics = Table(base.topics)
        self._topic_names = Table(base.topic_names)
        self._partitions: dict[bytes, dict[int, Partition]] = {}  # of the topics that no snapshot shares
        self._entries = Table(base.entries)
        self._namespace_entries = Table(base.namespace_entries)
        self._configs = Groups(base.configs)
        self._quotas = Groups(base.quotas)
        self._acls = Table(base.acls)
        self._credentials = Table(base.credentials)
        self._feature_levels = Table(base.feature_levels)
        self._next_producer_id = base.next_producer_id
        self._changes = Changes(base.position)
        self._is_filtered = False

    def finish(self, position: v1.Position) -> Snapshot:
        return Snapshot(position, self._brokers.rows, self._topics.rows, self._topic_names.rows, self._entries.rows,
                        self._namespace_entries.rows, self._configs.rows, self._quotas.rows, self._acls.rows,
                        self._credentials.rows, self._feature_levels.rows, self._next_producer_id)

    def load(self, records: Iterable[v1.MetadataRecord]) -> None:
        """Applies a part of a snapshot."""
        # unused for a snapshot, and must not accumulate
        self._changes = Changes(self._changes.position)
        for record in records:
            self._apply(record)

    def commit(self, commit: Commit) -> Changes:
        self._changes, self._is_filtered = Changes(commit.position), bool(commit.offsets)
        for left in commit.left_scope:
            if not left.HasField("partition_index"):
                self._drop_topic(left.topic_id, left.topic_name)
            elif left.topic_id in self._topic_names.rows:
                self._partitions_of(left.topic_id).pop(left.partition_index, None)
        for index, record in enumerate(commit.records):
            try:
                self._apply(record)
            except ApplyError as error:
                error.offset = commit.offsets[index] if commit.offsets else commit.start + index
                raise
        return self._changes

    def _apply(self, record: v1.MetadataRecord) -> None:
        kind = str(record.WhichOneof("record"))
        if (handler := getattr(self, f"_on_{kind}", None)) is None:
            raise ApplyError("record of a kind that this client does not know; upgrade the client")
        try:
            handler(getattr(record, kind))
        except KeyError as missing:
            raise ApplyError(f"a record {kind} is about {missing}, which the copy does not have") from None

    def _on_no_op(self, record: v1.NoOpRecord) -> None:
        pass

    def _on_register_broker(self, record: v1.RegisterBrokerRecord) -> None:
        known = self._brokers.rows.get(record.broker_id)
        if known and (known.incarnation_id, known.epoch) != (record.incarnation_id, record.broker_epoch):
            _check_grows(f"the epoch of broker {record.broker_id}", known.epoch, record.broker_epoch)
        self._changes.brokers.add(record.broker_id)
        self._brokers.edit()[record.broker_id] = BrokerInfo(
            record.broker_epoch, record.incarnation_id, record.rack, record.fenced, record.in_controlled_shutdown,
            record.drained, tuple(record.log_dirs), tuple(record.offline_log_dirs),
            tuple(copy_of(each) for each in record.endpoints), tuple(copy_of(each) for each in record.features))

    def _pop_broker(self, broker_id: int, epoch: int) -> BrokerInfo:
        broker = self._brokers.edit().pop(broker_id)
        if broker.epoch != epoch:
            raise ApplyError(f"broker {broker_id} has epoch {broker.epoch}, not {epoch}")
        self._changes.brokers.add(broker_id)
        return broker

    def _on_unregister_broker(self, record: v1.UnregisterBrokerRecord) -> None:
        self._pop_broker(record.broker_id, record.broker_epoch)

    def _on_broker_registration_change(self, record: v1.BrokerRegistrationChangeRecord) -> None:
        self._brokers.edit()[record.broker_id] = self._pop_broker(record.broker_id, record.broker_epoch)._replace(
            fenced=record.fenced, in_controlled_shutdown=record.in_controlled_shutdown, drained=record.drained,
            offline_log_dirs=tuple(record.offline_log_dirs))

    def _on_topic(self, record: v1.TopicRecord) -> None:
        if record.name in self._topics.rows or record.topic_id in self._topic_names.rows:
            raise ApplyError(f"topic {record.name!r} exists already")
        self._changes.topics.add(record.name)
        self._topic_names.edit()[record.topic_id] = record.name
        kind = ExclusiveTopic if record.exclusive else Topic
        self._topics.edit()[record.name] = kind(record.topic_id, record.name, max(record.min_insync_replicas, 1),
                                                NOTHING)

    def _on_remove_topic(self, record: v1.RemoveTopicRecord) -> None:
        # A filter by kind may leave topics out and let their configs through.
        if self._topic_names.rows.get(record.topic_id) != record.name and not self._is_filtered:
            raise KeyError(record.name)
        self._drop_topic(record.topic_id, record.name)

    def _drop_topic(self, topic_id: bytes, name: str) -> None:
        if topic_id in self._topic_names.rows:
            name = self._topic_names.edit().pop(topic_id)
            del self._topics.edit()[name]
            self._partitions.pop(topic_id, None)
        self._changes.topics.add(name)
        self._changes.settings |= (v1.CONFIG_RESOURCE_TYPE_TOPIC, name) in self._configs.rows
        self._configs.drop((v1.CONFIG_RESOURCE_TYPE_TOPIC, name))

    def _partitions_of(self, topic_id: bytes) -> dict[int, Partition]:
        name = self._topic_names.rows[topic_id]
        self._changes.topics.add(name)
        if topic_id not in self._partitions:
            table = Table(self._topics.rows[name].partitions)
            self._partitions[topic_id] = table.edit()
            self._topics.edit()[name] = self._topics.rows[name]._replace(partitions=table.rows)
        return self._partitions[topic_id]

    def _on_partition(self, record: v1.PartitionRecord | v1.PartitionChangeRecord,
                      replicas: tuple[int, ...] = ()) -> None:
        self._partitions_of(record.topic_id)[record.partition_index] = Partition(
            tuple(record.replicas) or replicas, tuple(record.isr), record.leader, record.leader_epoch,
            record.partition_epoch, record.leader_recovery_state, tuple(record.adding_replicas),
            tuple(record.removing_replicas), tuple(record.eligible_leader_replicas), tuple(record.last_known_elr))

    def _on_partition_change(self, record: v1.PartitionChangeRecord) -> None:
        known = self._partitions_of(record.topic_id)[record.partition_index]
        _check_grows(f"the epoch of partition {record.partition_index}", known.partition_epoch, record.partition_epoch)
        self._on_partition(record, known.replicas)

    def _on_entry(self, record: v1.EntryRecord) -> None:
        namespace, key = name = record.namespace, record.key
        if known := self._namespace_entries.rows.get(name) if namespace else self._entries.rows.get(key):
            _check_grows(f"the version of entry {key!r}", known.version, record.version)
        owner = copy_of(record.owner) if record.HasField("owner") else None
        entry = Entry(record.value, record.version, owner, record.session_id, record.lock_number)
        self._changes.entries.add(name)
        if namespace:
            self._namespace_entries.edit()[name] = entry
        else:
            self._entries.edit()[key] = entry

    def _on_remove_entry(self, record: v1.RemoveEntryRecord) -> None:
        self._changes.entries.add((record.namespace, record.key))
        if record.namespace:
            del self._namespace_entries.edit()[record.namespace, record.key]
        else:
            del self._entries.edit()[record.key]

    def _on_config(self, record: v1.ConfigRecord) -> None:
        self._changes.settings = True
        value = record.secret if record.HasField("secret") else record.value
        self._configs.group((record.resource_type, record.resource_name))[record.name] = value

    def _on_remove_config(self, record: v1.RemoveConfigRecord) -> None:
        self._changes.settings = True
        self._configs.remove((record.resource_type, record.resource_name), record.name)

    def _on_client_quota(self, record: v1.ClientQuotaRecord) -> None:
        self._changes.settings = True
        self._quotas.group(_entity(record.entity))[record.key] = record.value

    def _on_remove_client_quota(self, record: v1.RemoveClientQuotaRecord) -> None:
        self._changes.settings = True
        self._quotas.remove(_entity(record.entity), record.key)

    def _on_access_control_entry(self, record: v1.AccessControlEntryRecord) -> None:
        if record.id in self._acls.rows:
            raise ApplyError(f"access control entry {record.id.hex()} exists already")
        self._changes.settings = True
        self._acls.edit()[record.id] = copy_of(record.binding)

    def _on_remove_access_control_entry(self, record: v1.RemoveAccessControlEntryRecord) -> None:
        self._changes.settings = True
        del self._acls.edit()[record.id]

    def _on_user_scram_credential(self, record: v1.UserScramCredentialRecord) -> None:
        self._changes.settings = True
        self._credentials.edit()[record.user, record.mechanism] = copy_of(record)

    def _on_remove_user_scram_credential(self, record: v1.RemoveUserScramCredentialRecord) -> None:
        self._changes.settings = True
        del self._credentials.edit()[record.user, record.mechanism]

    def _on_feature_level(self, record: v1.FeatureLevelRecord) -> None:
        self._changes.settings = True
        if record.level > 0:
            self._feature_levels.edit()[record.name] = record.level
        else:
            del self._feature_levels.edit()[record.name]

    def _on_producer_ids(self, record: v1.ProducerIdsRecord) -> None:
        _check_grows("the next producer id", self._next_producer_id, record.next_producer_id)
        self._changes.settings = True
        self._next_producer_id = record.next_producer_id
