#include <fmt/format.h>

#include <map>
#include <utility>

#include "server/commands/common/item_status.h"
#include "server/kafka/front/access.h"
#include "server/kafka/front/handlers.h"
#include "server/metadata/kafka_features.h"

namespace kvorum::kafka {
namespace {

constexpr int16_t kKraftLevel = 1;

void AddFeatures(const ClusterState& state, int16_t version, ApiVersionsResponse& response) {
  // Older clients fail on a range that begins at 0.
  constexpr int16_t kFirstVersionWithZeroMinimum = 4;
  auto& supported = response.supported_features.emplace();
  auto& finalized = response.finalized_features.emplace();
  const auto add = [&](std::string_view name, int32_t min, int32_t max, int32_t level) {
    if (min > 0 || version >= kFirstVersionWithZeroMinimum) {
      supported.push_back(
          {std::string(name), static_cast<int16_t>(min), static_cast<int16_t>(max)});
    }
    if (level > 0 && state.is_open()) {
      finalized.push_back(
          {std::string(name), static_cast<int16_t>(level), static_cast<int16_t>(level)});
    }
  };
  for (const KafkaFeature& feature : kKafkaFeatures) {
    add(*ToKafkaFeatureName(feature.name), feature.min_level, feature.max_level(),
        state.image.features->LevelOf(feature.name));
  }
  const bool is_static = state.is_open() && HasStaticQuorum(*state.image.kafka.cluster);
  add(kKraftVersionFeature, 0, kKraftLevel, is_static ? 0 : kKraftLevel);
  if (state.is_open()) {
    response.finalized_features_epoch = state.image.end.offset.value() - 1;
  }
}

DescribeQuorumResponse::Replica DescribeVoter(const v1::ReplicaStatus& voter,
                                              const Uuid& directory_id, int64_t now_ms) {
  const auto time_of = [now_ms](int64_t age_ms) { return age_ms < 0 ? -1 : now_ms - age_ms; };
  return {voter.node_id(), directory_id, voter.log_end_offset(), time_of(voter.last_fetch_age_ms()),
          time_of(voter.last_caught_up_age_ms())};
}

void DescribeReplicas(const v1::DescribeQuorumResponse& quorum, const FetchServer& fetches,
                      Exchange<DescribeQuorumRequest>& call,
                      DescribeQuorumResponse::Partition& out) {
  const int64_t now_ms = call.host.now().wall_ms;
  out.leader_id = quorum.header().leader_id();
  out.leader_epoch = quorum.header().leader_epoch();
  out.high_watermark = quorum.high_watermark();
  out.error_message = call.response.error_message = "";
  const KafkaImage& kafka = call.state.image.kafka;
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    out.voters.push_back(
        DescribeVoter(voter, KafkaDirectoryId(kafka, voter, /*is_voter=*/true), now_ms));
    if (const v1::KafkaVoter* known = call.state.image.kafka.FindVoter(voter.node_id())) {
      call.response.nodes.push_back({voter.node_id(),
                                     {{call.state.image.kafka.quorum->listener_name(),
                                       known->host(), static_cast<uint16_t>(known->port())}}});
    }
  }
  for (const v1::ReplicaStatus& observer : quorum.observers()) {
    out.observers.push_back(
        DescribeVoter(observer, KafkaDirectoryId(kafka, observer, /*is_voter=*/false), now_ms));
  }
  for (const auto& [id, broker] : fetches.Observers()) {
    out.observers.push_back({id, broker.directory_id, broker.end.value(), broker.last_fetch_ms,
                             broker.last_caught_up_ms});
  }
}

v1::UpdateFeaturesRequest FeaturesCommand(const Exchange<UpdateFeaturesRequest>& call) {
  auto command = AdminCommand<v1::UpdateFeaturesRequest>(call, call.request.validate_only);
  std::map<std::string_view, const UpdateFeaturesRequest::Update*> updates;  // the last one counts
  for (const UpdateFeaturesRequest::Update& update : call.request.updates) {
    updates[update.feature] = &update;
  }
  for (const auto& [name, update] : updates) {
    v1::UpdateFeaturesRequest::Item& item = *command.add_updates();
    item.set_name(std::string(FromKafkaFeatureName(name)));
    item.set_level(update->level);
    item.set_upgrade_type(update->allow_downgrade
                              ? v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE
                              : static_cast<v1::FeatureUpgradeType>(update->upgrade_type));
  }
  return command;
}

// The features change together or not at all, and Kafka has one error for every refusal.
Error FirstFeatureError(const v1::UpdateFeaturesResponse& reply) {
  const std::string not_executed = NotExecutedItemStatus().message();
  for (const v1::UpdateFeaturesResponse::Result& result : reply.results()) {
    if (result.status().code() != 0 && result.status().message() != not_executed) {
      return {ErrorReason::INVALID_UPDATE_VERSION, result.status().message()};
    }
  }
  return {};
}

// Returns a bit for each operation that the caller may perform on the cluster.
int32_t AuthorizedOperations(const Call& call) {
  int32_t bits = 0;
  for (const v1::AclOperation operation :
       {v1::ACL_OPERATION_CREATE, v1::ACL_OPERATION_ALTER, v1::ACL_OPERATION_DESCRIBE,
        v1::ACL_OPERATION_CLUSTER_ACTION, v1::ACL_OPERATION_DESCRIBE_CONFIGS,
        v1::ACL_OPERATION_ALTER_CONFIGS, v1::ACL_OPERATION_IDEMPOTENT_WRITE}) {
    bits |= Allows(call, operation) ? 1 << operation : 0;
  }
  return Allows(call, v1::ACL_OPERATION_DESCRIBE) ? bits : 0;
}

}  // namespace

void Handle(const ExchangePtr<ApiVersionsRequest>& call) {
  AllRequests::ForEach([&call]<typename Request>(RequestType<Request>) {
    call->response.apis.push_back(
        {Request::kApi.key, Request::kApi.min_version, Request::kApi.max_version});
  });
  AddFeatures(call->state, call->version, call->response);
  call->Finish();
}

void Handle(const ExchangePtr<DescribeClusterRequest>& call) {
  constexpr int8_t kBrokerEndpoints = 1;
  constexpr int8_t kControllerEndpoints = 2;
  DescribeClusterResponse& response = call->response;
  if (const int8_t type = call->request.endpoint_type; type != kControllerEndpoints) {
    const std::string why =
        "this is a controller; use --bootstrap-controller, or the address of a broker";
    (call->version == 0
         ? Error(ErrorReason::INVALID_REQUEST, why)
         : Error(type == kBrokerEndpoints ? kMismatchedEndpointType : kUnsupportedEndpointType,
                 why))
        .CopyTo(response);
    call->Finish();
    return;
  }
  response.endpoint_type = kControllerEndpoints;
  response.cluster_id = call->state.config.cluster_id;
  if (const auto& quorum = call->state.image.kafka.quorum; quorum != nullptr) {
    for (const v1::KafkaVoter& voter : quorum->voters()) {
      response.nodes.push_back({.id = voter.node_id(),
                                .host = voter.host(),
                                .port = static_cast<int32_t>(voter.port())});
      if (NodeId(voter.node_id()) == call->state.leader.leader_id) {
        response.controller_id = voter.node_id();
      }
    }
  }
  if (call->request.include_authorized_operations) {
    response.authorized_operations = AuthorizedOperations(*call);
  }
  call->Finish();
}

void Handle(const ExchangePtr<DescribeQuorumRequest>& call, const FetchServer& fetches) {
  call->backend.DescribeQuorum(
      call->api, [call, &fetches](const absl::StatusOr<v1::DescribeQuorumResponse>& quorum) {
        const auto& topics = call->request.topics;
        const bool is_metadata_log = topics.size() == 1 && topics[0].name == kKafkaMetadataTopic &&
                                     topics[0].partitions.size() == 1 &&
                                     topics[0].partitions[0].index == 0;
        for (const DescribeQuorumRequest::Topic& topic : topics) {
          call->response.topics.push_back({.name = topic.name});
          for (const DescribeQuorumRequest::Partition& partition : topic.partitions) {
            auto& out = call->response.topics.back().partitions.emplace_back();
            out.index = partition.index;
            if (!is_metadata_log) {
              Error(ErrorReason::UNKNOWN_TOPIC_OR_PARTITION, "only the metadata log has a quorum")
                  .CopyTo(out);
            } else if (!quorum.ok() || !quorum->active_controller()) {
              Error(ErrorReason::NOT_LEADER_OR_FOLLOWER, "this controller is not the leader")
                  .CopyTo(out);
              call->needs_other_controller = true;
            } else {
              DescribeReplicas(*quorum, fetches, *call, out);
            }
          }
        }
        call->Finish();
      });
}

void Handle(const ExchangePtr<UpdateFeaturesRequest>& call) {
  const auto finish = [call](const Error& error) {
    error.CopyTo(call->response);
    for (size_t i = 0; error.ok() && i < call->request.updates.size(); ++i) {
      call->response.results.push_back({.feature = call->request.updates[i].feature});
    }
    call->Finish();
  };
  for (const UpdateFeaturesRequest::Update& update : call->request.updates) {
    if (update.feature == kKafkaVersionFeature) {
      return finish({ErrorReason::INVALID_UPDATE_VERSION,
                     "Kafka's name for this feature is metadata.version"});
    }
  }
  v1::UpdateFeaturesRequest command = FeaturesCommand(*call);
  if (command.updates().empty()) {
    return finish({});
  }
  Submit(*call, std::move(command),
         [call, finish](const absl::StatusOr<v1::UpdateFeaturesResponse>& reply) {
           finish(reply.ok() ? FirstFeatureError(*reply) : call->ErrorOf(reply.status()));
         });
}

void Handle(const ExchangePtr<UnregisterBrokerRequest>& call) {
  auto command = AdminCommand<v1::UnregisterBrokerRequest>(*call);
  command.set_broker_id(call->request.broker_id);
  Submit(*call, std::move(command),
         [call](const absl::StatusOr<v1::UnregisterBrokerResponse>& reply) {
           const Error error = call->ErrorOf(reply.status());
           (error.Is(ErrorReason::INVALID_REQUEST)
                ? Error(ErrorReason::BROKER_ID_NOT_REGISTERED, *error.message)
                : error)
               .CopyTo(call->response);
           call->Finish();
         });
}

// A controller is registered exactly while it is a voter, so no stale registration can remain.
void Handle(const ExchangePtr<UnregisterControllerRequest>& call) {
  const int32_t id = call->request.controller_id;
  const ImageSummary& image = call->state.image;
  Error error(kControllerIdNotRegistered, fmt::format("controller {} is not registered", id));
  if (!call->state.is_active()) {
    error = call->ErrorOf(MakeError(ErrorReason::NOT_CONTROLLER, "this controller is not active"));
  } else if (image.kafka.FindVoter(id) != nullptr) {
    error = {ErrorReason::INVALID_REQUEST,
             fmt::format("controller {0} is a voter; `kafka-metadata-quorum remove-controller` or "
                         "`kvorumctl quorum remove-voter {0}` removes and unregisters it",
                         id)};
  } else if (image.features->LevelOf(kKafkaVersionFeature) < kKafkaUnregisterControllerLevel) {
    error = {ErrorReason::UNSUPPORTED_VERSION,
             fmt::format("unregistering a controller needs metadata.version {}",
                         kKafkaUnregisterControllerLevel)};
  }
  error.CopyTo(call->response);
  call->Finish();
}

}  // namespace kvorum::kafka
