"""Computes the digest of a metadata copy, as client/content_digest.h defines it."""
import itertools
import struct
from typing import Iterator

from . import v1
from .snapshot import Snapshot

MASK = (1 << 64) - 1


def _encode(value: object) -> bytes:
    if isinstance(value, (int, float)):
        return struct.pack("<q" if isinstance(value, int) else "<d", value)
    if isinstance(value, tuple):
        return _encode(len(value)) + b"".join(map(_encode, value))
    data = value.encode() if isinstance(value, str) else value
    assert isinstance(data, bytes)
    return _encode(len(data)) + data


def _hash(kind: bytes, *fields: object) -> int:
    """Returns a 64-bit FNV-1a hash, finalized so that sums of hashes stay well distributed."""
    state = 0xcbf29ce484222325
    for byte in kind + b"".join(map(_encode, fields)):
        state = (state ^ byte) * 0x100000001b3 & MASK
    state = (state ^ state >> 33) * 0xff51afd7ed558ccd & MASK
    return state ^ state >> 33


def _hashes(snapshot: Snapshot) -> Iterator[int]:
    # The fields of BrokerInfo and Partition stand in the order in which they are hashed.
    for broker_id, broker in snapshot.brokers.items():
        yield _hash(b"b", broker_id, *broker[:-2],
                    *(field for each in broker.endpoints for field in (each.name, each.host, each.port)),
                    *(field for each in broker.features for field in (each.name, each.min_level, each.max_level)))
    for topic in snapshot.topics.values():
        yield _hash(b"t", topic.id, topic.name, topic.min_insync_replicas)
        yield from (_hash(b"p", topic.id, index, *partition) for index, partition in topic.partitions.items())
    default = ((("", key), entry) for key, entry in snapshot.entries.items())
    for name, entry in itertools.chain(default, snapshot.namespace_entries.items()):
        owner = [] if entry.owner is None else [entry.owner.broker_id, entry.owner.broker_epoch]
        yield _hash(b"e", *name, entry.value, entry.version, *owner)
    for resource, configs in snapshot.configs.items():
        yield from (_hash(b"c", *resource, *config) for config in configs.items())
    for entity, limits in snapshot.quotas.items():
        whose = v1.RemoveClientQuotaRecord(entity=[v1.QuotaEntity(type=kind, name=name) for kind, name in entity])
        yield from (_hash(b"q", whose.SerializeToString(), *limit) for limit in limits.items())
    yield from (_hash(b"a", acl_id, binding.SerializeToString()) for acl_id, binding in snapshot.acls.items())
    yield from (_hash(b"s", credential.SerializeToString()) for credential in snapshot.credentials.values())
    yield from (_hash(b"f", *level) for level in snapshot.feature_levels.items())
    if snapshot.next_producer_id:
        yield _hash(b"i", snapshot.next_producer_id)


def digest(snapshot: Snapshot) -> int:
    return sum(_hashes(snapshot)) & MASK
