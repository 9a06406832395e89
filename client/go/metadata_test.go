package kvorum

import (
	"errors"
	"slices"
	"testing"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

var ordersID = []byte("0123456789abcdef")

func applied(t *testing.T, before *Metadata, records ...*v1.MetadataRecord) *Metadata {
	t.Helper()
	after, err := before.Apply(Update{Records: records})
	if err != nil {
		t.Fatal(err)
	}
	return after
}

func brokerRecord(id int32, epoch int64) *v1.MetadataRecord {
	return &v1.MetadataRecord{Record: &v1.MetadataRecord_RegisterBroker{
		RegisterBroker: &v1.RegisterBrokerRecord{BrokerId: id, BrokerEpoch: epoch}}}
}

func changeRecord(leaderEpoch, partitionEpoch int32, isr ...int32) *v1.MetadataRecord {
	return &v1.MetadataRecord{Record: &v1.MetadataRecord_PartitionChange{PartitionChange: &v1.PartitionChangeRecord{
		TopicId: ordersID, Leader: isr[0], Isr: isr, LeaderEpoch: leaderEpoch, PartitionEpoch: partitionEpoch}}}
}

func minimumRecord(resource ConfigResource, value string) *v1.MetadataRecord {
	return &v1.MetadataRecord{Record: &v1.MetadataRecord_Config{Config: &v1.ConfigRecord{
		ResourceType: resource.Type, ResourceName: resource.Name, Name: "min.insync.replicas", Value: value}}}
}

// withOrders has the brokers 1 to 3 with the epochs 10 to 30, and a partition with the ISR 1 and 2.
func withOrders(t *testing.T) *Metadata {
	return applied(t, &Metadata{}, brokerRecord(1, 10), brokerRecord(2, 20), brokerRecord(3, 30),
		&v1.MetadataRecord{Record: &v1.MetadataRecord_Topic{Topic: &v1.TopicRecord{TopicId: ordersID, Name: "orders"}}},
		&v1.MetadataRecord{Record: &v1.MetadataRecord_Partition{Partition: &v1.PartitionRecord{
			TopicId: ordersID, Replicas: []int32{1, 2, 3}, Isr: []int32{1, 2}, Leader: 1}}})
}

func TestApplyLeavesEarlierCopiesUnchanged(t *testing.T) {
	first := applied(t, withOrders(t), minimumRecord(topicResource("orders"), "2"))
	second := applied(t, first, changeRecord(1, 1, 2), minimumRecord(topicResource("orders"), "3"), brokerRecord(1, 40))
	third, _ := second.Apply(Update{LeftScope: []*v1.LeftScope{{TopicId: ordersID, TopicName: "orders"}}})
	if first.Topics["orders"].Partitions[0].Leader != 1 || first.MinISR("orders", 0) != 2 || first.Brokers[1].Epoch != 10 {
		t.Error(first.Topics, first.Configs, first.Brokers)
	}
	if second.Topics["orders"].Partitions[0].Leader != 2 || second.MinISR("orders", 0) != 3 || len(third.Topics)+len(third.Configs) > 0 {
		t.Error(second.Topics, second.Configs, third.Topics, third.Configs)
	}
}

func TestApplyNamesTheOffsetOfAnUnknownRecord(t *testing.T) {
	_, err := withOrders(t).Apply(Update{from: 41, Records: []*v1.MetadataRecord{brokerRecord(4, 41), {}}})
	if failure, ok := errors.AsType[*ApplyError](err); !ok || failure.Offset != 42 {
		t.Fatal(err)
	}
}

func TestTheMinimumISRIsTheTopicsOrTheDefaultAndAtMostTheReplicaCount(t *testing.T) {
	metadata := withOrders(t)
	for _, step := range []struct {
		resource ConfigResource
		value    string
		want     int
	}{{brokerResource("1"), "3", 1}, {brokerResource(""), "2", 2}, {topicResource("orders"), "1", 1}, {topicResource("orders"), "5", 3}} {
		if metadata = applied(t, metadata, minimumRecord(step.resource, step.value)); metadata.MinISR("orders", 0) != step.want {
			t.Error(step, metadata.MinISR("orders", 0))
		}
	}
}

func TestAMinimumInTheTopicRecordAppliesUntilThereIsAConfig(t *testing.T) {
	metadata := applied(t, &Metadata{},
		&v1.MetadataRecord{Record: &v1.MetadataRecord_Topic{Topic: &v1.TopicRecord{TopicId: ordersID, Name: "orders", MinInsyncReplicas: 2}}},
		&v1.MetadataRecord{Record: &v1.MetadataRecord_Partition{Partition: &v1.PartitionRecord{
			TopicId: ordersID, Replicas: []int32{1, 2, 3}, Isr: []int32{1, 2}, Leader: 1}}})
	configured := applied(t, metadata, minimumRecord(topicResource("orders"), "1"))
	if metadata.MinISR("orders", 0) != 2 || configured.MinISR("orders", 0) != 1 {
		t.Error(metadata.MinISR("orders", 0), configured.MinISR("orders", 0))
	}
}

func TestAProposedMemberIsRequiredUntilItIsRefusedOrThePartitionChanges(t *testing.T) {
	keeper, metadata := newISRKeeper(1, nil), withOrders(t)
	lead := keeper.update(t.Context(), metadata, 10)[0]
	expect := func(want ...int32) {
		t.Helper()
		if got, _ := lead.RequiredReplicas(); !slices.Equal(got, want) {
			t.Fatal(got)
		}
	}
	lead.CaughtUp(3, 30)
	changed := lead.Changed()
	keeper.noteAnswer(lead, lead.proposal.item, "INELIGIBLE_REPLICA")
	<-changed
	expect(1, 2)
	lead.CaughtUp(3, 30)
	keeper.noteAnswer(lead, lead.proposal.item, "INVALID_UPDATE_VERSION") // a lost attempt may have added it
	expect(1, 2, 3)
	keeper.update(t.Context(), applied(t, metadata, changeRecord(0, 1, 1)), 10)
	expect(1)
}

func TestALeadershipBelongsToOneLeaderEpochAndOneRegistration(t *testing.T) {
	keeper, metadata := newISRKeeper(1, nil), withOrders(t)
	first := keeper.update(t.Context(), metadata, 10)[0]
	metadata = applied(t, metadata, changeRecord(1, 1, 1))
	second := keeper.update(t.Context(), metadata, 10)[0]
	if first.ctx.Err() == nil || second.ctx.Err() != nil {
		t.Fatal("a new leader epoch must replace the leadership")
	}
	if gained := keeper.update(t.Context(), applied(t, metadata, brokerRecord(1, 40)), 10); gained != nil || second.ctx.Err() == nil {
		t.Fatal("the node has a leadership of its successor")
	}
}
