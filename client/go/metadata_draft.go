package kvorum

import (
	"errors"
	"fmt"
	"maps"
	"uuid"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// ApplyError means that a record is of an unknown type, or contradicts the earlier ones.
type ApplyError struct {
	Offset int64 // of the record, or the last one of its snapshot
	Err    error
}

func (e *ApplyError) Error() string {
	return fmt.Sprintf("kvorum: cannot apply the metadata at offset %d: %v", e.Offset, e.Err)
}

func (e *ApplyError) Unwrap() error { return e.Err }

// Apply returns the metadata after an update, or an [*ApplyError]. It copies each map that the update
// changes, so a commit costs time in proportion to the sizes of those maps. A filter that selects
// partitions must also select their topics.
func (m *Metadata) Apply(update Update) (*Metadata, error) {
	d := &draft{Metadata: *m, copied: map[any]bool{}}
	if update.IsSnapshot {
		d.Metadata = Metadata{assignmentVersion: m.assignmentVersion + 1}
	}
	for _, left := range update.LeftScope {
		if left.PartitionIndex == nil {
			d.removeTopic(left.TopicId, left.TopicName)
		} else {
			delete(d.partitionsOf(left.TopicId), *left.PartitionIndex)
		}
	}
	for index, record := range update.Records {
		if err := d.apply(record); err != nil && update.IsSnapshot {
			return nil, &ApplyError{update.Position.Offset - 1, err}
		} else if err != nil {
			return nil, &ApplyError{update.OffsetOf(index), err}
		}
	}
	if d.copied[&d.Brokers] || d.copied[&d.Topics] || d.copied[&d.Configs] {
		d.assignmentVersion++
	}
	d.Position = update.Position
	return new(d.Metadata), nil
}

// draft builds the next Metadata, and copies each map before its first change.
type draft struct {
	Metadata
	copied map[any]bool // its keys are pointers to the fields, topic ids and config resources
}

// own returns table if the draft has already copied it under this name, and otherwise a copy.
func own[K comparable, V any](d *draft, name any, table map[K]V) map[K]V {
	if d.copied[name] && table != nil {
		return table
	}
	if d.copied[name] = true; table == nil {
		return map[K]V{}
	}
	return maps.Clone(table)
}

// edit returns the map in one of the draft's fields, ready for a change.
func edit[K comparable, V any](d *draft, field *map[K]V) map[K]V {
	*field = own(d, field, *field)
	return *field
}

func toUUID(bytes []byte) (id uuid.UUID) {
	copy(id[:], bytes)
	return id
}

func (d *draft) apply(record *v1.MetadataRecord) error {
	switch record := record.Record.(type) {
	case *v1.MetadataRecord_RegisterBroker:
		r := record.RegisterBroker
		edit(d, &d.Brokers)[r.BrokerId] = Broker{Epoch: r.BrokerEpoch, Address: firstAddress(r.Endpoints), Endpoints: r.Endpoints,
			Name: r.Name, Rack: r.Rack, IsFenced: r.Fenced, IsShuttingDown: r.InControlledShutdown, IsDrained: r.Drained}
	case *v1.MetadataRecord_BrokerRegistrationChange:
		return d.changeBroker(record.BrokerRegistrationChange)
	case *v1.MetadataRecord_UnregisterBroker:
		delete(edit(d, &d.Brokers), record.UnregisterBroker.BrokerId)
	case *v1.MetadataRecord_Topic:
		id := toUUID(record.Topic.TopicId)
		edit(d, &d.Topics)[record.Topic.Name] = Topic{
			ID: id, IsExclusive: record.Topic.Exclusive, recordedMinISR: record.Topic.MinInsyncReplicas}
		edit(d, &d.topicNames)[id] = record.Topic.Name
	case *v1.MetadataRecord_RemoveTopic:
		d.removeTopic(record.RemoveTopic.TopicId, record.RemoveTopic.Name)
	case *v1.MetadataRecord_Partition:
		return d.setPartition(record.Partition)
	case *v1.MetadataRecord_PartitionChange:
		return d.setPartition(record.PartitionChange)
	case *v1.MetadataRecord_Entry:
		edit(d, &d.Entries)[EntryName{record.Entry.Namespace, record.Entry.Key}] = storedFromRecord(record.Entry)
	case *v1.MetadataRecord_RemoveEntry:
		delete(edit(d, &d.Entries), EntryName{record.RemoveEntry.Namespace, record.RemoveEntry.Key})
	case *v1.MetadataRecord_NoOp, *v1.MetadataRecord_ProducerIds:
	default:
		return d.applySetting(record)
	}
	return nil
}

func (d *draft) applySetting(record any) error {
	switch record := record.(type) {
	case *v1.MetadataRecord_Config:
		r := record.Config
		d.configsOf(ConfigResource{r.ResourceType, r.ResourceName})[r.Name] = r.Value + r.GetSecret() // one is empty
	case *v1.MetadataRecord_RemoveConfig:
		resource := ConfigResource{record.RemoveConfig.ResourceType, record.RemoveConfig.ResourceName}
		if delete(d.configsOf(resource), record.RemoveConfig.Name); len(d.Configs[resource]) == 0 {
			delete(d.Configs, resource)
		}
	case *v1.MetadataRecord_FeatureLevel:
		if edit(d, &d.Features)[record.FeatureLevel.Name] = record.FeatureLevel.Level; record.FeatureLevel.Level == 0 {
			delete(d.Features, record.FeatureLevel.Name)
		}
	case *v1.MetadataRecord_AccessControlEntry:
		edit(d, &d.ACLs)[toUUID(record.AccessControlEntry.Id)] = record.AccessControlEntry.Binding
	case *v1.MetadataRecord_RemoveAccessControlEntry:
		delete(edit(d, &d.ACLs), toUUID(record.RemoveAccessControlEntry.Id))
	case *v1.MetadataRecord_ClientQuota:
		edit(d, &d.Quotas)[quotaName(record.ClientQuota.Entity, record.ClientQuota.Key)] = record.ClientQuota
	case *v1.MetadataRecord_RemoveClientQuota:
		delete(edit(d, &d.Quotas), quotaName(record.RemoveClientQuota.Entity, record.RemoveClientQuota.Key))
	case *v1.MetadataRecord_UserScramCredential:
		r := record.UserScramCredential
		edit(d, &d.Credentials)[CredentialName{r.User, r.Mechanism}] = r
	case *v1.MetadataRecord_RemoveUserScramCredential:
		r := record.RemoveUserScramCredential
		delete(edit(d, &d.Credentials), CredentialName{r.User, r.Mechanism})
	default:
		return errors.New("the record has a type that this client does not know; upgrade the client")
	}
	return nil
}

func quotaName(entity []*v1.QuotaEntity, key string) QuotaName {
	name := QuotaName{key: key}
	for _, part := range entity {
		name.entity += fmt.Sprintf("%d %t %q ", part.Type, part.Name != nil, part.GetName())
	}
	return name
}

func (d *draft) changeBroker(r *v1.BrokerRegistrationChangeRecord) error {
	broker, isKnown := d.Brokers[r.BrokerId]
	if !isKnown || broker.Epoch != r.BrokerEpoch {
		return fmt.Errorf("broker %d is not registered with epoch %d", r.BrokerId, r.BrokerEpoch)
	}
	broker.IsFenced, broker.IsShuttingDown, broker.IsDrained = r.Fenced, r.InControlledShutdown, r.Drained
	edit(d, &d.Brokers)[r.BrokerId] = broker
	return nil
}

func (d *draft) configsOf(resource ConfigResource) map[string]string {
	edit(d, &d.Configs)[resource] = own(d, resource, d.Configs[resource])
	return d.Configs[resource]
}

func (d *draft) removeTopic(id []byte, name string) {
	delete(edit(d, &d.topicNames), toUUID(id))
	delete(edit(d, &d.Topics), name)
	delete(edit(d, &d.Configs), topicResource(name))
}

// partitionsOf returns a topic's partitions, ready for a change, or nil if the topic is unknown.
func (d *draft) partitionsOf(id []byte) map[int32]Partition {
	name, isKnown := d.topicNames[toUUID(id)]
	if !isKnown {
		return nil
	}
	topic := d.Topics[name]
	topic.Partitions = own(d, topic.ID, topic.Partitions)
	edit(d, &d.Topics)[name] = topic
	return topic.Partitions
}

// partitionRecord is a PartitionRecord or a PartitionChangeRecord.
type partitionRecord interface {
	GetTopicId() []byte
	GetPartitionIndex() int32
	GetReplicas() []int32
	GetIsr() []int32
	GetAddingReplicas() []int32
	GetRemovingReplicas() []int32
	GetEligibleLeaderReplicas() []int32
	GetLeader() int32
	GetLeaderEpoch() int32
	GetPartitionEpoch() int32
	GetLeaderRecoveryState() v1.LeaderRecoveryState
}

func (d *draft) setPartition(r partitionRecord) error {
	partitions, replicas := d.partitionsOf(r.GetTopicId()), r.GetReplicas()
	before, isKnown := partitions[r.GetPartitionIndex()]
	if _, isChange := r.(*v1.PartitionChangeRecord); partitions == nil || (isChange && !isKnown) {
		return fmt.Errorf("partition %d of the topic with id %s is unknown", r.GetPartitionIndex(), toUUID(r.GetTopicId()))
	} else if isChange && len(replicas) == 0 {
		replicas = before.Replicas
	}
	partitions[r.GetPartitionIndex()] = Partition{Replicas: replicas, ISR: r.GetIsr(),
		AddingReplicas: r.GetAddingReplicas(), RemovingReplicas: r.GetRemovingReplicas(),
		EligibleLeaderReplicas: r.GetEligibleLeaderReplicas(),
		Leader:                 r.GetLeader(), LeaderEpoch: r.GetLeaderEpoch(), PartitionEpoch: r.GetPartitionEpoch(),
		IsRecovering: r.GetLeaderRecoveryState() == v1.LeaderRecoveryState_LEADER_RECOVERY_STATE_RECOVERING}
	return nil
}
