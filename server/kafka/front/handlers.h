#pragma once

#include "server/kafka/front/call.h"
#include "server/kafka/front/fetch_server.h"
#include "server/kafka/front/visibility_waits.h"
#include "server/kafka/wire/requests.h"

namespace kvorum::kafka {

// The config source of a value in the controller's properties. Only Kafka's protocol has it.
inline constexpr int8_t kStaticBrokerConfig = 4;

// A handler translates a request into commands or reads, fills the response, and calls Finish()
// exactly once. Handlers hold no rules about the metadata: those are in server/commands.

// broker_handlers.cc
void Handle(const ExchangePtr<BrokerRegistrationRequest>& call);
void Handle(const ExchangePtr<BrokerHeartbeatRequest>& call);
void Handle(const ExchangePtr<AllocateProducerIdsRequest>& call);
void Handle(const ExchangePtr<AlterPartitionRequest>& call);
void Handle(const ExchangePtr<AssignReplicasToDirsRequest>& call);

// topic_handlers.cc
void Handle(const ExchangePtr<CreateTopicsRequest>& call, VisibilityWaits& waits);
void Handle(const ExchangePtr<DeleteTopicsRequest>& call);
void Handle(const ExchangePtr<CreatePartitionsRequest>& call, VisibilityWaits& waits);

// partition_handlers.cc
void Handle(const ExchangePtr<ElectLeadersRequest>& call);
void Handle(const ExchangePtr<AlterPartitionReassignmentsRequest>& call);
void Handle(const ExchangePtr<ListPartitionReassignmentsRequest>& call);

// config_handlers.cc
void Handle(const ExchangePtr<AlterConfigsRequest>& call);
void Handle(const ExchangePtr<IncrementalAlterConfigsRequest>& call);
void Handle(const ExchangePtr<DescribeConfigsRequest>& call);

// user_handlers.cc
void Handle(const ExchangePtr<AlterClientQuotasRequest>& call);
void Handle(const ExchangePtr<AlterUserScramCredentialsRequest>& call);

// acl_handlers.cc
void Handle(const ExchangePtr<CreateAclsRequest>& call);
void Handle(const ExchangePtr<DeleteAclsRequest>& call);
void Handle(const ExchangePtr<DescribeAclsRequest>& call);

// cluster_handlers.cc
void Handle(const ExchangePtr<ApiVersionsRequest>& call);
void Handle(const ExchangePtr<DescribeClusterRequest>& call);
void Handle(const ExchangePtr<DescribeQuorumRequest>& call, const FetchServer& fetches);
void Handle(const ExchangePtr<UpdateFeaturesRequest>& call);
void Handle(const ExchangePtr<UnregisterBrokerRequest>& call);
void Handle(const ExchangePtr<UnregisterControllerRequest>& call);

// voter_handlers.cc
void Handle(const ExchangePtr<AddRaftVoterRequest>& call);
void Handle(const ExchangePtr<RemoveRaftVoterRequest>& call);
void Handle(const ExchangePtr<VoteRequest>& call);
// Returns the directory id by which Kafka's tools know a controller. REQUIRES: Kafka is enabled.
Uuid KafkaDirectoryId(const KafkaImage& kafka, const v1::ReplicaStatus& replica, bool is_voter);

// Returns the end of the metadata log that the broker has applied.
Offset AppliedEndOf(const BrokerHeartbeatRequest& request);

}  // namespace kvorum::kafka
