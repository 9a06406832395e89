package main

import (
	"errors"
	"fmt"

	v1 "kvorum/v1"
)

const maxIsrChanges = 1000 // in one call

var errUnknownRecord = errors.New("the stream contains a kind of record that this broker does not know")

// registration is a RegisterBrokerRecord or a BrokerRegistrationChangeRecord.
type registration interface {
	GetBrokerEpoch() int64
	GetFenced() bool
	GetInControlledShutdown() bool
}

// metadata is this broker's copy. It has only the entries of the default namespace.
type metadata struct {
	entries map[string][]byte
	brokers map[int32]registration
	topics  map[string][]*v1.PartitionRecord // by topic id
}

func newMetadata() metadata {
	return metadata{map[string][]byte{}, map[int32]registration{}, map[string][]*v1.PartitionRecord{}}
}

func (m metadata) apply(records []*v1.MetadataRecord) error {
	for _, record := range records {
		switch kind := record.Record.(type) {
		case nil:
			return errUnknownRecord
		case *v1.MetadataRecord_Entry:
			if kind.Entry.Namespace == "" {
				m.entries[kind.Entry.Key] = kind.Entry.Value
			}
		case *v1.MetadataRecord_RemoveEntry:
			if kind.RemoveEntry.Namespace == "" {
				delete(m.entries, kind.RemoveEntry.Key)
			}
		case *v1.MetadataRecord_RegisterBroker:
			m.brokers[kind.RegisterBroker.BrokerId] = kind.RegisterBroker
		case *v1.MetadataRecord_BrokerRegistrationChange:
			m.brokers[kind.BrokerRegistrationChange.BrokerId] = kind.BrokerRegistrationChange
		case *v1.MetadataRecord_UnregisterBroker:
			delete(m.brokers, kind.UnregisterBroker.BrokerId)
		case *v1.MetadataRecord_RemoveTopic:
			delete(m.topics, string(kind.RemoveTopic.TopicId))
		case *v1.MetadataRecord_Partition:
			id := string(kind.Partition.TopicId)
			m.topics[id] = append(m.topics[id], kind.Partition)
		case *v1.MetadataRecord_PartitionChange:
			m.changePartition(kind.PartitionChange)
		}
	}
	return nil
}

func (m metadata) changePartition(change *v1.PartitionChangeRecord) {
	partition := m.topics[string(change.TopicId)][change.PartitionIndex]
	partition.Isr, partition.Leader = change.Isr, change.Leader
	partition.LeaderEpoch, partition.PartitionEpoch = change.LeaderEpoch, change.PartitionEpoch
	if len(change.Replicas) > 0 {
		partition.Replicas = change.Replicas
	}
}

// isrChanges treats every active replica as caught up, because this broker stores no data. A real
// leader checks its followers.
func (m metadata) isrChanges(leader int32) (changes []*v1.AlterPartitionRequest_Item) {
	for id, partitions := range m.topics {
		for _, partition := range partitions {
			var isr []*v1.IsrMember
			for _, replica := range partition.Replicas {
				if it := m.brokers[replica]; it != nil && !it.GetFenced() && !it.GetInControlledShutdown() {
					isr = append(isr, &v1.IsrMember{BrokerId: replica, BrokerEpoch: it.GetBrokerEpoch()})
				}
			}
			if partition.Leader == leader && len(isr) > len(partition.Isr) && len(changes) < maxIsrChanges {
				changes = append(changes, &v1.AlterPartitionRequest_Item{
					TopicId:        fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]),
					PartitionIndex: partition.PartitionIndex, NewIsr: isr,
					LeaderEpoch: partition.LeaderEpoch, PartitionEpoch: partition.PartitionEpoch})
			}
		}
	}
	return changes
}
