package kvorum

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"uuid"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// The levels of metadata.version whose records [Metadata.Apply] knows.
const (
	minMetadataLevel = 12
	maxMetadataLevel = 13
)

// Metadata is a copy of the metadata at one position. It never changes, and shares its maps with
// later copies, so do not modify anything in it. The zero value is empty.
type Metadata struct {
	Position    Position
	Brokers     map[int32]Broker
	Topics      map[string]Topic
	Configs     map[ConfigResource]map[string]string
	Entries     map[EntryName]StoredEntry
	Features    map[string]int32 // the finalized levels
	ACLs        map[uuid.UUID]*v1.AclBinding
	Quotas      map[QuotaName]*v1.ClientQuotaRecord
	Credentials map[CredentialName]*v1.UserScramCredentialRecord

	topicNames map[uuid.UUID]string
	// assignmentVersion changes with each update that changes brokers, topics or configs.
	assignmentVersion int64
}

// Broker is the registration of one broker process.
type Broker struct {
	Epoch          int64
	Address        string // the host:port of its first endpoint
	Endpoints      []*v1.Endpoint
	Name, Rack     string
	IsFenced       bool
	IsShuttingDown bool
	IsDrained      bool
}

// Topic is a topic with its partitions, which a filter can omit.
type Topic struct {
	ID          uuid.UUID // is never reused, unlike the name
	IsExclusive bool
	Partitions  map[int32]Partition

	// recordedMinISR is from the TopicRecord. A leader of release 0.7 does not copy it into the config.
	recordedMinISR int32
}

// Partition is the state of one partition. Its lists contain broker ids.
type Partition struct {
	Replicas, ISR                    []int32
	AddingReplicas, RemovingReplicas []int32
	EligibleLeaderReplicas           []int32
	Leader                           int32 // -1 if there is none
	LeaderEpoch, PartitionEpoch      int32
	IsRecovering                     bool // the leader was elected uncleanly
}

// ConfigResource names the owner of configs. A broker's name is its id, or empty for the default of all brokers.
type ConfigResource struct {
	Type v1.ConfigResourceType
	Name string
}

// EntryName identifies an entry. The default namespace is empty.
type EntryName struct{ Namespace, Key string }

// QuotaName identifies one limit of one entity. Read the entity from the record.
type QuotaName struct{ entity, key string }

// CredentialName identifies a SCRAM credential.
type CredentialName struct {
	User      string
	Mechanism v1.ScramMechanism
}

// TopicConfig returns a config that is set on the topic itself, or an empty string.
func (m *Metadata) TopicConfig(topic, name string) string {
	return m.Configs[topicResource(topic)][name]
}

// BrokerConfig returns a broker's config, or else the default of all brokers, or else an empty string.
func (m *Metadata) BrokerConfig(id int32, name string) string {
	if value, isSet := m.Configs[brokerResource(fmt.Sprint(id))][name]; isSet {
		return value
	}
	return m.Configs[brokerResource("")][name]
}

// MinISR returns the smallest ISR with which a partition may acknowledge writes. That is the config
// min.insync.replicas of the topic, or else the default of all brokers, or else 1. It is at most the
// number of replicas.
func (m *Metadata) MinISR(topic string, partition int32) int {
	const name = "min.insync.replicas"
	text, isSet := m.Configs[topicResource(topic)][name]
	if !isSet {
		text = m.Configs[brokerResource("")][name]
	}
	minimum, _ := strconv.Atoi(strings.TrimSpace(text)) // the controller has validated it
	if recorded := int(m.Topics[topic].recordedMinISR); !isSet && recorded > 1 {
		minimum = recorded
	}
	return max(1, min(minimum, len(m.Topics[topic].Partitions[partition].Replicas)))
}

// String omits the contents, because credentials and configs can be secret.
func (m *Metadata) String() string {
	return fmt.Sprintf("metadata at offset %d with %d brokers and %d topics", m.Position.Offset, len(m.Brokers), len(m.Topics))
}

func topicResource(name string) ConfigResource {
	return ConfigResource{v1.ConfigResourceType_CONFIG_RESOURCE_TYPE_TOPIC, name}
}

func brokerResource(name string) ConfigResource {
	return ConfigResource{v1.ConfigResourceType_CONFIG_RESOURCE_TYPE_BROKER, name}
}

func firstAddress(endpoints []*v1.Endpoint) string {
	if len(endpoints) == 0 {
		return ""
	}
	return net.JoinHostPort(strings.Trim(endpoints[0].Host, "[]"), fmt.Sprint(endpoints[0].Port))
}
