#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "absl/status/statusor.h"
#include "server/kafka/front/call.h"
#include "server/kafka/wire/requests.h"

// Authorization of Kafka's requests, with the results of Kafka's StandardAuthorizer. The Kafka loop
// checks the committed ACLs before a request takes any resource. The node checks each command
// again, against the ACLs that precede it in the log.
namespace kvorum::kafka {

// The largest request of a caller who can neither alter the cluster nor act as a broker. Decoding
// and refusing a larger one would delay the heartbeats.
inline constexpr size_t kMaxUserRequestBytes = size_t{2} << 20;
inline constexpr size_t kMaxPrincipalBytes = 1'024;

// Returns the caller with the Kafka listener's settings applied.
CallerPtr MakeCaller(const AccessConfig& config, std::string principal, std::string address,
                     std::optional<BrokerId> broker = std::nullopt, std::string alias = {});
// Returns the client on whose behalf a broker sent the Envelope. It is never a broker itself.
absl::StatusOr<CallerPtr> ForwardedCaller(const AccessConfig& config,
                                          const EnvelopeRequest& envelope);

// Returns true if the caller may act as `broker`, or as some broker if that is nullopt. This is
// enforced on a secured listener even with authorization off, because the log holds credentials.
// A listener that follows KRaft enforces it only with an authorizer.
bool MayActAsBroker(const ClusterState& state, const Caller& caller,
                    std::optional<BrokerId> broker = std::nullopt);
size_t MaxRequestBytes(const ClusterState& state, const Caller& caller);

// Returns true if the call may perform the operation. Logs nothing.
bool Allows(const Call& call, v1::AclOperation operation,
            v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_CLUSTER,
            std::string_view name = kAclClusterName);
// These return the refusal, if any, and write it to the audit log.
Error Authorize(Call& call, v1::AclOperation operation,
                v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_CLUSTER,
                std::string_view name = kAclClusterName);
Error AuthorizeBroker(Call& call, std::optional<BrokerId> broker);

template <typename T, typename... Types>
inline constexpr bool kIsOneOf = (std::is_same_v<T, Types> || ...);

// Authorizes a request as a whole. A request that is not listed here is for brokers only.
template <typename Request>
Error AuthorizeRequest(Call& call, const Request& request) {
  if constexpr (kIsOneOf<Request, ApiVersionsRequest, SaslHandshakeRequest, SaslAuthenticateRequest,
                         CreateTopicsRequest, DeleteTopicsRequest, CreatePartitionsRequest,
                         AlterConfigsRequest, IncrementalAlterConfigsRequest,
                         DescribeConfigsRequest>) {
    return {};  // open to everyone, or the handler authorizes each item
  } else if constexpr (kIsOneOf<Request, DescribeAclsRequest, DescribeQuorumRequest,
                                ListPartitionReassignmentsRequest>) {
    return Authorize(call, v1::ACL_OPERATION_DESCRIBE);
  } else if constexpr (kIsOneOf<Request, CreateAclsRequest, DeleteAclsRequest, ElectLeadersRequest,
                                AlterPartitionReassignmentsRequest, UpdateFeaturesRequest,
                                AlterUserScramCredentialsRequest, DescribeClusterRequest,
                                UnregisterBrokerRequest, UnregisterControllerRequest,
                                AddRaftVoterRequest, RemoveRaftVoterRequest>) {
    return Authorize(call, v1::ACL_OPERATION_ALTER);
  } else if constexpr (kIsOneOf<Request, AlterClientQuotasRequest>) {
    return Authorize(call, v1::ACL_OPERATION_ALTER_CONFIGS);
  } else if constexpr (kIsOneOf<Request, FetchRequest>) {
    return AuthorizeBroker(call, request.replica.has_value()
                                     ? std::optional(BrokerId(request.replica->id))
                                     : std::nullopt);
  } else if constexpr (requires { request.broker_id; }) {
    return AuthorizeBroker(call, BrokerId(request.broker_id));
  } else {
    return AuthorizeBroker(call, std::nullopt);
  }
}

// Returns the message of `error` for the item at `index`. Only the first items carry it, because a
// request of many empty items would otherwise cause a response that is many times larger.
inline std::optional<std::string> MessageOfItem(const Error& error, size_t index) {
  constexpr size_t kMaxMessages = 100;
  return index < kMaxMessages ? error.message : std::nullopt;
}

// Fills the response to a request that fails as a whole. Some responses have errors only in items.
template <typename Request>
void FillRefusal(const Request& request, const Error& error, typename Request::Response& response) {
  if constexpr (requires { response.error_code; }) {
    error.CopyTo(response);
  }
  if constexpr (kIsOneOf<Request, CreateAclsRequest, DeleteAclsRequest>) {
    const auto& [items] = request;
    for (size_t i = 0; i < items.size(); ++i) {
      response.results.push_back(
          {.error_code = error.code, .error_message = MessageOfItem(error, i)});
    }
  } else if constexpr (kIsOneOf<Request, AlterClientQuotasRequest>) {
    for (const auto& entry : request.entries) {
      response.entries.push_back(
          {error.code, MessageOfItem(error, response.entries.size()), entry.entity});
    }
  } else if constexpr (kIsOneOf<Request, AlterUserScramCredentialsRequest>) {
    for (const auto& deletion : request.deletions) {
      response.results.push_back(
          {deletion.user, error.code, MessageOfItem(error, response.results.size())});
    }
    for (const auto& upsertion : request.upsertions) {
      response.results.push_back(
          {upsertion.user, error.code, MessageOfItem(error, response.results.size())});
    }
  } else if constexpr (kIsOneOf<Request, AlterPartitionReassignmentsRequest>) {
    for (const auto& topic : request.topics) {
      response.topics.push_back({.name = topic.name});
      for (const auto& partition : topic.partitions) {
        response.topics.back().partitions.push_back(
            {.index = partition.index, .error_code = error.code});
      }
    }
  } else if constexpr (kIsOneOf<Request, ElectLeadersRequest>) {
    for (const auto& topic : request.topics.value_or(std::vector<TopicPartitions>())) {
      response.topics.push_back({.name = topic.name});
      for (const int32_t index : topic.partitions) {
        response.topics.back().partitions.push_back({.index = index, .error_code = error.code});
      }
    }
  }
}

}  // namespace kvorum::kafka
