#include "server/commands/transactions/preconditions.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/base/uuid.h"
#include "server/commands/claims/claims_commands.h"
#include "server/commands/configs/custom_configs.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_ranges.h"
#include "server/commands/sessions/locks.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

absl::Status Failed(const std::string& message) {
  return MakeError(ErrorReason::INVALID_UPDATE_VERSION, message + "; read again and retry");
}

absl::Status Check(const MetadataImage& image, const v1::Precondition::EntryVersion& entry) {
  if (entry.key().empty()) {
    return InvalidRequest("the entry's key is empty");
  }
  if (entry.version() < 0) {
    return InvalidRequest(fmt::format(
        "version is {}; use a version, or 0 for a key that must not exist", entry.version()));
  }
  const StoredEntry* current = image.entries().Find(entry.key(), entry.namespace_());
  const int64_t version = current == nullptr ? 0 : current->version();
  if (version == entry.version()) {
    return absl::OkStatus();
  }
  return Failed(fmt::format("key {} is at version {} (0: absent) but {} was expected",
                            ShownText(entry.key()), version, entry.version()));
}

absl::Status Check(const MetadataImage& image, const v1::Precondition::EntryWrites& entry) {
  KVORUM_RETURN_IF_ERROR(ValidateEntry(entry.namespace_(), entry.key(), {}));
  if (entry.write_count() < 0) {
    return InvalidRequest(fmt::format(
        "write_count is {}; use a count, or 0 for a key that must not exist", entry.write_count()));
  }
  const StoredEntry* current = image.entries().Find(entry.key(), entry.namespace_());
  const int64_t count = current == nullptr ? 0 : current->write_count();
  KVORUM_MUTANT(WriteCountIgnored, return absl::OkStatus());
  if (count == entry.write_count()) {
    return absl::OkStatus();
  }
  absl::Status status = Failed(fmt::format("key {} has {} writes (0: absent) but {} were expected",
                                           ShownText(entry.key()), count, entry.write_count()));
  SetErrorFact(status, kWriteCountFact, std::to_string(count));
  return status;
}

absl::Status Check(const MetadataImage& image, const v1::Precondition::TopicIs& topic) {
  if (topic.name().empty()) {
    return InvalidRequest("the topic's name is empty");
  }
  const std::optional<Uuid> id = ParseTopicId(topic.topic_id());
  if (!topic.topic_id().empty() && !id.has_value()) {
    return InvalidRequest(fmt::format(
        "topic_id of {} bytes is not a UUID; give one, or nothing for a topic that must not exist",
        topic.topic_id().size()));
  }
  const Topic* current = image.topics().Find(std::string_view(topic.name()));
  if (current == nullptr) {
    return id.has_value() ? Failed(fmt::format("topic {} does not exist, but id {} was expected",
                                               ShownText(topic.name()), *id))
                          : absl::OkStatus();
  }
  if (id == current->id) {
    return absl::OkStatus();
  }
  return Failed(fmt::format("topic {} has id {}, but {} was expected", ShownText(topic.name()),
                            current->id, id.has_value() ? id->ToString() : "no such topic"));
}

absl::Status Check(const MetadataImage& image, const v1::Precondition::ConfigIs& config) {
  const ConfigKey stored{config.resource().type(), config.resource().name(), config.name()};
  const std::optional<ConfigKeyInfo> custom = FindCustomConfigKey(image, stored);
  const ConfigKeyInfo* key =
      custom.has_value() ? &*custom : FindConfigKey(stored.type, stored.name);
  if (key == nullptr) {
    return InvalidRequest(
        fmt::format("config {} is not known for this kind of resource", ShownText(config.name())));
  }
  const std::string* current = image.configs().Find(stored);
  const bool holds =
      config.has_value() ? current != nullptr && *current == config.value() : current == nullptr;
  if (holds) {
    return absl::OkStatus();
  }
  return Failed(fmt::format("config '{}' of resource {} is {}, but {} was expected", key->name,
                            ShownText(config.resource().name()),
                            current == nullptr ? "not set" : ShownText(*current),
                            config.has_value() ? ShownText(config.value()) : "not set"));
}

absl::Status Check(const MetadataImage& image, const v1::Precondition::BrokerIs& broker) {
  KVORUM_RETURN_IF_ERROR(CheckBrokerId(broker.broker_id()));
  if (broker.broker_epoch() < -1) {
    return InvalidRequest(
        fmt::format("broker_epoch is {}; use an epoch, or -1 for a broker that must not "
                    "be registered",
                    broker.broker_epoch()));
  }
  const Broker* current = image.brokers().Find(BrokerId{broker.broker_id()});
  const int64_t epoch = current == nullptr ? -1 : current->epoch.value();
  if (epoch == broker.broker_epoch()) {
    return absl::OkStatus();
  }
  return Failed(fmt::format("broker {} has epoch {} (-1: not registered), but {} was expected",
                            broker.broker_id(), epoch, broker.broker_epoch()));
}

absl::Status Check(const MetadataImage& image, const v1::Precondition::PartitionLeaderIs& leader) {
  const std::optional<Uuid> id = ParseTopicId(leader.topic_id());
  if (!id.has_value() || leader.partition_index() < 0 || leader.leader_epoch() < 0) {
    return InvalidRequest("partition_leader needs a topic id, a partition and a leader epoch");
  }
  const Topic* topic = image.topics().Find(*id);
  if (topic != nullptr && topic->is_exclusive) {
    // Its leader can be a node that has no claim yet.
    return InvalidRequest(fmt::format("topic '{}' is exclusive; use `claim`", *topic->name));
  }
  const std::optional<Partition> partition =
      topic == nullptr ? std::nullopt : topic->partitions.Find(leader.partition_index());
  if (partition.has_value() && partition->leader != kNoLeader &&
      partition->leader_epoch == leader.leader_epoch()) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::LOCK_NOT_HELD,
      fmt::format("partition {} of topic {} is no longer led in epoch {}; stop serving it",
                  leader.partition_index(), *id, leader.leader_epoch()));
}

}  // namespace

absl::Status CheckPrecondition(const CommandContext& context,
                               const v1::Precondition& precondition) {
  const MetadataImage& image = context.image;
  switch (precondition.condition_case()) {
    case v1::Precondition::kEntry:
      return Check(image, precondition.entry());
    case v1::Precondition::kTopic:
      return Check(image, precondition.topic());
    case v1::Precondition::kConfig:
      return Check(image, precondition.config());
    case v1::Precondition::kBroker:
      return Check(image, precondition.broker());
    case v1::Precondition::kLock:
      return CheckLockHeld(context, precondition.lock());
    case v1::Precondition::kClaim:
      return CheckClaimHeld(context, precondition.claim());
    case v1::Precondition::kEntryWrites:
      return Check(image, precondition.entry_writes());
    case v1::Precondition::kRange:
      return CheckRangeUnchanged(context, precondition.range());
    case v1::Precondition::kPartitionLeader:
      return Check(image, precondition.partition_leader());
    case v1::Precondition::CONDITION_NOT_SET:
      break;
  }
  return InvalidRequest(
      "it is empty, or of a kind that this version does not know; set entry, topic, config, "
      "broker, lock, claim, entry_writes, range or partition_leader");
}

}  // namespace kvorum
