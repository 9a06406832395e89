#pragma once

#include <cstdint>

#include "server/kafka/wire/acl_messages.h"
#include "server/kafka/wire/broker_messages.h"
#include "server/kafka/wire/cluster_messages.h"
#include "server/kafka/wire/config_messages.h"
#include "server/kafka/wire/log_messages.h"
#include "server/kafka/wire/sasl_messages.h"
#include "server/kafka/wire/topic_messages.h"
#include "server/kafka/wire/voter_messages.h"

namespace kvorum::kafka {

// Stands for a request type as an argument.
template <typename T>
struct RequestType {
  using Request = T;
};

template <typename... Requests>
struct RequestList {
  // Calls `visit(RequestType<Request>())` for every request type.
  static void ForEach(auto visit) { (visit(RequestType<Requests>()), ...); }
  // Calls it for the type that has this API key. Returns false if there is none.
  static bool Visit(int16_t key, auto visit) {
    return ((Requests::kApi.key == key && (visit(RequestType<Requests>()), true)) || ...);
  }
};

// Every request that the listener serves. Brokers hide a forwarded API from their clients if it is
// missing here.
using AllRequests = RequestList<
    SaslHandshakeRequest, SaslAuthenticateRequest,  // only on a secured listener
    FetchRequest, ApiVersionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeAclsRequest,
    CreateAclsRequest, DeleteAclsRequest, DescribeConfigsRequest, AlterConfigsRequest,
    CreatePartitionsRequest, ElectLeadersRequest, IncrementalAlterConfigsRequest,
    AlterPartitionReassignmentsRequest, ListPartitionReassignmentsRequest, AlterClientQuotasRequest,
    AlterUserScramCredentialsRequest, DescribeQuorumRequest, AlterPartitionRequest,
    UpdateFeaturesRequest, EnvelopeRequest, FetchSnapshotRequest, DescribeClusterRequest,
    BrokerRegistrationRequest, BrokerHeartbeatRequest, UnregisterBrokerRequest,
    AllocateProducerIdsRequest, AssignReplicasToDirsRequest, UnregisterControllerRequest,
    VoteRequest, AddRaftVoterRequest, RemoveRaftVoterRequest>;

// The requests that an Envelope may carry.
using ForwardedRequests =
    RequestList<CreateTopicsRequest, DeleteTopicsRequest, CreateAclsRequest, DeleteAclsRequest,
                AlterConfigsRequest, CreatePartitionsRequest, ElectLeadersRequest,
                IncrementalAlterConfigsRequest, AlterPartitionReassignmentsRequest,
                ListPartitionReassignmentsRequest, AlterClientQuotasRequest,
                AlterUserScramCredentialsRequest, DescribeQuorumRequest, UpdateFeaturesRequest,
                UnregisterBrokerRequest, AllocateProducerIdsRequest, UnregisterControllerRequest,
                AddRaftVoterRequest, RemoveRaftVoterRequest>;

}  // namespace kvorum::kafka
