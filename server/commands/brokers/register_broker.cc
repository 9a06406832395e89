#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/brokers_commands.h"
#include "server/commands/brokers/ephemeral_nodes.h"
#include "server/commands/entries/owned_entries.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/partitions/partition_moves.h"
#include "server/commands/placement/served_topics.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

// Kafka keeps the first hundred directory ids for meanings of their own (DirectoryId).
constexpr int kReservedLogDirs = 100;
constexpr Uuid kFirstFreeLogDir{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, kReservedLogDirs}};
constexpr size_t kMaxHostBytes = 255;

absl::Status InvalidRegistration(int32_t broker_id, std::string_view why) {
  return MakeError(ErrorReason::INVALID_REGISTRATION,
                   fmt::format("registration of broker {}: {}", broker_id, why));
}

// DNS names and addresses, with an IPv6 zone.
bool IsHost(std::string_view host) {
  const auto is_host_character = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_' || c == ':' || c == '%' || c == '[' || c == ']';
  };
  return !host.empty() && host.size() <= kMaxHostBytes &&
         std::all_of(host.begin(), host.end(), is_host_character);
}

absl::Status ValidateEndpoints(const v1::RegisterBrokerRequest& request) {
  const int32_t id = request.broker_id();
  if (request.endpoints_size() > kMaxEndpoints) {
    return InvalidRegistration(
        id, fmt::format("{} endpoints; the limit is {}", request.endpoints_size(), kMaxEndpoints));
  }
  std::set<std::string_view> names;
  for (const v1::Endpoint& endpoint : request.endpoints()) {
    if (endpoint.name().empty() || endpoint.name().size() > kMaxEndpointNameBytes ||
        !IsPrintableUtf8(endpoint.name())) {
      return InvalidRegistration(id, fmt::format("an endpoint name of {} bytes; give 1 to {} bytes "
                                                 "of printable UTF-8",
                                                 endpoint.name().size(), kMaxEndpointNameBytes));
    }
    if (!names.insert(endpoint.name()).second) {
      return InvalidRegistration(
          id, fmt::format("two endpoints are named '{}'; names are unique", endpoint.name()));
    }
    if (!IsHost(endpoint.host())) {
      return InvalidRegistration(
          id,
          fmt::format(
              "endpoint '{}' has a host of {} bytes that is not a name or address of 1 to {} bytes",
              endpoint.name(), endpoint.host().size(), kMaxHostBytes));
    }
    if (endpoint.port() < 1 || endpoint.port() > 65'535) {
      return InvalidRegistration(id, fmt::format("endpoint '{}' has port {}; use 1 to 65535",
                                                 endpoint.name(), endpoint.port()));
    }
  }
  return absl::OkStatus();
}

absl::Status ValidateLogDirs(const v1::RegisterBrokerRequest& request) {
  const int32_t id = request.broker_id();
  if (request.log_dirs_size() > kMaxLogDirs) {
    return InvalidRegistration(id, fmt::format("{} log directories; the limit is {}",
                                               request.log_dirs_size(), kMaxLogDirs));
  }
  std::set<std::string_view> seen;
  for (const std::string& dir : request.log_dirs()) {
    const std::optional<Uuid> uuid = Uuid::FromBytes(dir);
    if (!uuid.has_value() || *uuid < kFirstFreeLogDir) {
      return InvalidRegistration(id,
                                 fmt::format("a log directory id of {} bytes that is invalid or "
                                             "one of the {} reserved ids; give {} random bytes",
                                             dir.size(), kReservedLogDirs, Uuid::kBytes));
    }
    if (!seen.insert(dir).second) {
      return InvalidRegistration(
          id, fmt::format("log directory {} is named twice; ids are unique", *uuid));
    }
  }
  return absl::OkStatus();
}

// The incarnation, if all of the request is sound.
absl::StatusOr<Uuid> ValidateRegistration(const v1::RegisterBrokerRequest& request) {
  if (!request.has_ephemeral_lease()) {
    KVORUM_RETURN_IF_ERROR(CheckBrokerId(request.broker_id()));
  }
  KVORUM_RETURN_IF_ERROR(CheckServedTopics(request));
  if (request.incarnation_id().empty()) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     "incarnation_id is missing; generate 16 random bytes when the process starts");
  }
  if (request.endpoints().empty()) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("endpoints are missing; give 1 to {}", kMaxEndpoints));
  }
  const std::optional<Uuid> incarnation = Uuid::FromBytes(request.incarnation_id());
  if (!incarnation.has_value() || incarnation->is_zero()) {
    return InvalidRegistration(
        request.broker_id(),
        fmt::format("incarnation_id of {} bytes; give {} bytes that are not all zero",
                    request.incarnation_id().size(), Uuid::kBytes));
  }
  KVORUM_RETURN_IF_ERROR(ValidateEndpoints(request));
  if (request.rack().size() > kMaxRackBytes || !IsPrintableUtf8(request.rack())) {
    return InvalidRegistration(request.broker_id(),
                               fmt::format("a rack of {} bytes; give at most {} of printable UTF-8",
                                           request.rack().size(), kMaxRackBytes));
  }
  KVORUM_RETURN_IF_ERROR(ValidateLogDirs(request));
  return *incarnation;
}

// A directory belongs to one broker, whatever process runs as it.
absl::Status CheckLogDirOwners(const v1::RegisterBrokerRequest& request,
                               const BrokersImage& brokers) {
  for (const std::string& dir : request.log_dirs()) {
    const Uuid uuid = *Uuid::FromBytes(dir);
    const BrokerId* owner = brokers.by_log_dir.Find(uuid);
    if (owner != nullptr && *owner != BrokerId{request.broker_id()}) {
      return InvalidRegistration(request.broker_id(),
                                 fmt::format("log directory {} belongs to broker {}; start with "
                                             "that id, or format the directory again",
                                             uuid, *owner));
    }
  }
  return absl::OkStatus();
}

// Without what the log's language does not have in `image`.
v1::RegisterBrokerRecord ToRecord(const v1::RegisterBrokerRequest& request,
                                  const MetadataImage& image) {
  v1::RegisterBrokerRecord record;
  record.set_broker_id(request.broker_id());
  record.set_incarnation_id(request.incarnation_id());
  *record.mutable_endpoints() = request.endpoints();
  if (!image.kafka().is_enabled()) {
    for (v1::Endpoint& endpoint : *record.mutable_endpoints()) {
      endpoint.clear_security_protocol();
    }
  }
  record.set_rack(request.rack());
  if (!image.kafka().is_enabled()) {
    const std::set<std::string> topics(request.topics().begin(), request.topics().end());
    record.mutable_topics()->Assign(topics.begin(), topics.end());
    record.set_name(request.name());
  }
  *record.mutable_log_dirs() = request.log_dirs();
  *record.mutable_features() = request.features();
  std::sort(record.mutable_features()->begin(), record.mutable_features()->end(),
            [](const auto& a, const auto& b) { return a.name() < b.name(); });
  return record;
}

// A restarted broker reports its cordons only once it has caught up. Until then it keeps the old
// ones, so that it gets no replicas that it cannot store.
void KeepCordons(const Broker& current, v1::RegisterBrokerRecord& record) {
  for (const std::string& dir : record.log_dirs()) {
    if (current.cordoned_log_dirs.has_value() &&
        Contains(*current.cordoned_log_dirs, *Uuid::FromBytes(dir))) {
      record.mutable_cordoned_log_dirs()->add_ids(dir);
    }
  }
}

CommandResult<v1::RegisterBrokerResponse> RegisterAgain(const v1::RegisterBrokerRequest& request,
                                                        const Broker& current,
                                                        const MetadataImage& image) {
  v1::RegisterBrokerRecord record = ToRecord(request, image);
  record.set_broker_epoch(current.epoch.value());
  record.set_fenced(current.is_fenced);
  record.set_in_controlled_shutdown(current.in_controlled_shutdown);
  record.set_drained(current.is_drained);
  for (const Uuid& dir : current.offline_log_dirs) {
    const std::string bytes = dir.ToBytes();
    if (std::find(request.log_dirs().begin(), request.log_dirs().end(), bytes) !=
        request.log_dirs().end()) {
      record.add_offline_log_dirs(bytes);
    }
  }
  if (image.kafka().is_enabled()) {
    // Replicas refer to the directories, which a Kafka broker changes only by restarting.
    const v1::RegisterBrokerRecord before = current.ToRecord();
    *record.mutable_log_dirs() = before.log_dirs();
    *record.mutable_offline_log_dirs() = before.offline_log_dirs();
    if (before.has_cordoned_log_dirs()) {
      *record.mutable_cordoned_log_dirs() = before.cordoned_log_dirs();
    }
  }
  CommandResult<v1::RegisterBrokerResponse> result;
  result.response.set_broker_epoch(current.epoch.value());
  if (!google::protobuf::util::MessageDifferencer::Equals(record, current.ToRecord())) {
    *result.records.emplace_back().mutable_register_broker() = std::move(record);
  }
  return result;
}

absl::Status DuplicateRegistration(const CommandContext& context, const Broker& current) {
  return MakeError(ErrorReason::DUPLICATE_BROKER_REGISTRATION,
                   fmt::format("broker {} is registered with incarnation {}, last contact {} ms "
                               "ago; stop that process, or wait for its session to expire",
                               current.id, current.incarnation,
                               context.liveness.HeartbeatAgeMs(current.id).value_or(0)));
}

// Returns INVALID_REGISTRATION if this is a Kafka cluster and the broker cannot be part of it.
absl::Status CheckKafkaRegistration(const CommandContext& context,
                                    const v1::RegisterBrokerRequest& request) {
  constexpr int32_t kMaxSecurityProtocol = 3;  // SASL_SSL
  if (!context.image.kafka().is_enabled()) {
    return absl::OkStatus();
  }
  const auto refuse = [&request](std::string_view why) {
    return MakeError(ErrorReason::INVALID_REGISTRATION,
                     fmt::format("registration of broker {}: {}", request.broker_id(), why));
  };
  for (const VoterLevels& voter : context.voters()) {
    if (voter.node_id.value() == request.broker_id()) {
      return refuse("a controller has this id; give the broker another node.id");
    }
  }
  for (const v1::Endpoint& endpoint : request.endpoints()) {
    if (endpoint.security_protocol() < 0 || endpoint.security_protocol() > kMaxSecurityProtocol) {
      return refuse(fmt::format("security protocol {} is unknown; use 0 to {}",
                                endpoint.security_protocol(), kMaxSecurityProtocol));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CommandResult<v1::RegisterBrokerResponse>> Execute(
    const CommandContext& context, const v1::RegisterBrokerRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const Uuid incarnation, ValidateRegistration(request));
  KVORUM_RETURN_IF_ERROR(ValidateSupportedFeatures(request.features()));
  KVORUM_RETURN_IF_ERROR(CheckKafkaRegistration(context, request));
  if (request.has_ephemeral_lease()) {
    return RegisterEphemeralNode(context, request, ToRecord(request, context.image));
  }
  const BrokerId id{request.broker_id()};
  KVORUM_RETURN_IF_ERROR(CheckNotEphemeral(context.image.brokers(), id));
  const Broker* current = context.image.brokers().Find(id);
  // A process that knows the epoch of the one before has read it where that one left it as its last
  // act: it is gone, whatever is left of its session.
  const bool was_clean =
      current != nullptr && current->epoch == BrokerEpoch{request.previous_broker_epoch()};
  const bool is_same = current != nullptr && current->incarnation == incarnation;
  // One that shuts down leads nothing any more, and is expected to go and to come again
  // (KAFKA-19047).
  const bool was_leaving = current != nullptr && current->in_controlled_shutdown;
  bool may_live = context.liveness.HasLiveSession(id) && !context.liveness.IsKnownGone(id);
  KVORUM_MUTANT(TwinWelcome, may_live = false);
  if (current != nullptr && !is_same && !was_clean && !was_leaving && may_live) {
    return DuplicateRegistration(context, *current);
  }
  KVORUM_RETURN_IF_ERROR(CheckLogDirOwners(request, context.image.brokers()));
  const FeaturesImage& features = context.image.features();
  KVORUM_RETURN_IF_ERROR(CheckSupportsFinalized(features, request.features()));
  if (is_same) {
    return RegisterAgain(request, *current, context.image);
  }
  CommandResult<v1::RegisterBrokerResponse> result;
  if (current != nullptr) {
    // Nothing the process before led is led by the new one, and what it may have lost does not
    // count as kept (KIP-966 "unclean shutdown").
    std::vector<Uuid> log_dirs;
    for (const std::string& dir : request.log_dirs()) {
      log_dirs.push_back(*Uuid::FromBytes(dir));
    }
    result.records = EndIncarnation(context.image, *current, log_dirs,
                                    was_clean ? Departure::kClean : Departure::kUnclean);
    std::vector<v1::MetadataRecord> owned = RemoveOwnedEntries(context.image, id);
    result.records.insert(result.records.end(), std::make_move_iterator(owned.begin()),
                          std::make_move_iterator(owned.end()));
  }
  const Offset offset = context.next_offset + static_cast<int64_t>(result.records.size());
  v1::RegisterBrokerRecord record = ToRecord(request, context.image);
  record.set_broker_epoch(offset.value());
  record.set_fenced(true);
  record.set_drained(current != nullptr && current->is_drained);  // the operator's word stands
  if (current != nullptr) {
    KeepCordons(*current, record);
  }
  *result.records.emplace_back().mutable_register_broker() = std::move(record);
  result.response.set_broker_epoch(offset.value());
  result.is_atomic = false;
  return result;
}

}  // namespace kvorum
