#include "client/cached_settings.h"

#include <fmt/format.h>

#include "client/content_digest.h"

namespace kvorum::client {
namespace {

using ConfigKey = CachedSettings::ConfigKey;

}  // namespace

const std::string* CachedSettings::FindConfig(v1::ConfigResourceType type,
                                              const std::string& resource,
                                              const std::string& name) const {
  const auto found = configs.find(ConfigKey(type, resource, name));
  return found == configs.end() ? nullptr : &found->second;
}

CachedSettings& SettingsState::Mutable() {
  // Snapshots are taken under the cache's lock, so a count of one cannot grow meanwhile.
  // use_count() alone is a relaxed load. Releasing the temporary copy orders the reads of a thread
  // that has dropped its snapshot before the writes that follow.
  if (std::shared_ptr(settings_).use_count() > 2) {
    settings_ = std::make_shared<CachedSettings>(*settings_);
  }
  return *settings_;
}

SettingsState::Problem SettingsState::Apply(const v1::MetadataRecord& record) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kConfig:
      return ApplyConfig(record.config());
    case v1::MetadataRecord::kRemoveConfig:
      return ApplyRemoveConfig(record.remove_config());
    case v1::MetadataRecord::kClientQuota:
      return ApplyQuota(record.client_quota());
    case v1::MetadataRecord::kRemoveClientQuota:
      return ApplyRemoveQuota(record.remove_client_quota());
    case v1::MetadataRecord::kAccessControlEntry:
      return ApplyAcl(record.access_control_entry());
    case v1::MetadataRecord::kRemoveAccessControlEntry:
      return ApplyRemoveAcl(record.remove_access_control_entry());
    case v1::MetadataRecord::kUserScramCredential:
      return ApplyCredential(record.user_scram_credential());
    case v1::MetadataRecord::kRemoveUserScramCredential:
      return ApplyRemoveCredential(record.remove_user_scram_credential());
    case v1::MetadataRecord::kFeatureLevel:
      return ApplyFeatureLevel(record.feature_level());
    case v1::MetadataRecord::kProducerIds:
      return ApplyProducerIds(record.producer_ids());
    case v1::MetadataRecord::kCompletedRequest:
    case v1::MetadataRecord::kExpireRequests:
    case v1::MetadataRecord::kWriteReason:
    case v1::MetadataRecord::kSession:
    case v1::MetadataRecord::kRemoveSession:
    case v1::MetadataRecord::kLockNumber:
    case v1::MetadataRecord::kLease:
    case v1::MetadataRecord::kRemoveLease:
    case v1::MetadataRecord::kClaims:
    case v1::MetadataRecord::kClaimGeneration:
    case v1::MetadataRecord::kExpiryClock:
    case v1::MetadataRecord::kEntryLimits:
    case v1::MetadataRecord::kTenant:
    case v1::MetadataRecord::kRemoveTenant:
    case v1::MetadataRecord::kTenantRevision:
    case v1::MetadataRecord::kTenantLease:
    case v1::MetadataRecord::kTenantCompaction:
    case v1::MetadataRecord::kTenantContent:
    case v1::MetadataRecord::kTenantPurge:
    case v1::MetadataRecord::kEtcdMember:
    case v1::MetadataRecord::kVacatedPort:
    case v1::MetadataRecord::kKafkaCluster:
    case v1::MetadataRecord::kKafkaQuorum:
    case v1::MetadataRecord::kKafkaHistory:
    case v1::MetadataRecord::kBlock:
    case v1::MetadataRecord::kRemoveBlock:
    case v1::MetadataRecord::kStalledBrokers:
    case v1::MetadataRecord::kTopicPolicy:
    case v1::MetadataRecord::kRemoveTopicPolicy:
    case v1::MetadataRecord::kBalance:
      return "record that is private to controllers";
    // MetadataCache's own.
    case v1::MetadataRecord::kNoOp:
    case v1::MetadataRecord::kRegisterBroker:
    case v1::MetadataRecord::kUnregisterBroker:
    case v1::MetadataRecord::kBrokerRegistrationChange:
    case v1::MetadataRecord::kTopic:
    case v1::MetadataRecord::kRemoveTopic:
    case v1::MetadataRecord::kPartition:
    case v1::MetadataRecord::kPartitionChange:
    case v1::MetadataRecord::kEntry:
    case v1::MetadataRecord::kRemoveEntry:
    case v1::MetadataRecord::RECORD_NOT_SET:
      break;
  }
  return "record of a kind that this client does not know; upgrade the client";
}

void SettingsState::RemoveTopic(const std::string& name) {
  const ConfigKey first(v1::CONFIG_RESOURCE_TYPE_TOPIC, name, "");
  const auto is_of_topic = [&](const ConfigKey& key) {
    return std::get<0>(key) == v1::CONFIG_RESOURCE_TYPE_TOPIC && std::get<1>(key) == name;
  };
  const auto begin = settings_->configs.lower_bound(first);
  if (begin == settings_->configs.end() || !is_of_topic(begin->first)) {
    return;
  }
  auto& configs = Mutable().configs;
  for (auto at = configs.lower_bound(first); at != configs.end() && is_of_topic(at->first);) {
    digest_ -= HashConfig(at->first, at->second);
    at = configs.erase(at);
  }
}

SettingsState::Problem SettingsState::ApplyConfig(const v1::ConfigRecord& record) {
  auto& configs = Mutable().configs;
  const ConfigKey key = KeyOf(record);
  if (const auto known = configs.find(key); known != configs.end()) {
    digest_ -= HashConfig(key, known->second);
  }
  const std::string& value = ValueOf(record);
  digest_ += HashConfig(key, value);
  configs[key] = value;
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyRemoveConfig(const v1::RemoveConfigRecord& record) {
  auto& configs = Mutable().configs;
  const auto known = configs.find(KeyOf(record));
  if (known == configs.end()) {
    return fmt::format("config {} of {} is not set", record.name(), record.resource_name());
  }
  digest_ -= HashConfig(known->first, known->second);
  configs.erase(known);
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyQuota(const v1::ClientQuotaRecord& record) {
  const std::string entity = QuotaEntityOf(record);
  CachedQuota& quota = Mutable().quotas[entity];
  quota.entity = record.entity();
  if (const auto known = quota.limits.find(record.key()); known != quota.limits.end()) {
    digest_ -= HashQuota(entity, known->first, known->second);
  }
  digest_ += HashQuota(entity, record.key(), record.value());
  quota.limits[record.key()] = record.value();
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyRemoveQuota(const v1::RemoveClientQuotaRecord& record) {
  auto& quotas = Mutable().quotas;
  const auto quota = quotas.find(QuotaEntityOf(record));
  if (quota == quotas.end() || !quota->second.limits.contains(record.key())) {
    return fmt::format("quota {} does not exist", record.key());
  }
  const auto known = quota->second.limits.find(record.key());
  digest_ -= HashQuota(quota->first, known->first, known->second);
  quota->second.limits.erase(known);
  if (quota->second.limits.empty()) {
    quotas.erase(quota);
  }
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyAcl(const v1::AccessControlEntryRecord& record) {
  auto& acls = Mutable().acls;
  if (acls.contains(record.id())) {
    return "access control entry exists already";
  }
  digest_ += HashAcl(record.id(), record.binding());
  acls[record.id()] = record.binding();
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyRemoveAcl(
    const v1::RemoveAccessControlEntryRecord& record) {
  auto& acls = Mutable().acls;
  const auto known = acls.find(record.id());
  if (known == acls.end()) {
    return "access control entry does not exist";
  }
  digest_ -= HashAcl(known->first, known->second);
  acls.erase(known);
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyCredential(const v1::UserScramCredentialRecord& record) {
  auto& credentials = Mutable().credentials;
  const auto key = std::make_pair(record.user(), record.mechanism());
  if (const auto known = credentials.find(key); known != credentials.end()) {
    digest_ -= HashCredential(known->second);
  }
  digest_ += HashCredential(record);
  credentials[key] = record;
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyRemoveCredential(
    const v1::RemoveUserScramCredentialRecord& record) {
  auto& credentials = Mutable().credentials;
  const auto known = credentials.find(std::make_pair(record.user(), record.mechanism()));
  if (known == credentials.end()) {
    return fmt::format("credential of {} does not exist", record.user());
  }
  digest_ -= HashCredential(known->second);
  credentials.erase(known);
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyFeatureLevel(const v1::FeatureLevelRecord& record) {
  auto& levels = Mutable().feature_levels;
  const auto known = levels.find(record.name());
  if (known != levels.end()) {
    digest_ -= HashFeature(known->first, known->second);
  }
  if (record.level() > 0) {
    digest_ += HashFeature(record.name(), record.level());
    levels[record.name()] = record.level();
  } else if (known == levels.end()) {
    return fmt::format("feature {} is not finalized", record.name());
  } else {
    levels.erase(known);
  }
  return std::nullopt;
}

SettingsState::Problem SettingsState::ApplyProducerIds(const v1::ProducerIdsRecord& record) {
  int64_t& next = Mutable().next_producer_id;
  if (record.next_producer_id() <= next) {
    return fmt::format("next producer id goes from {} to {}", next, record.next_producer_id());
  }
  digest_ += HashProducerIds(record.next_producer_id()) - HashProducerIds(next);
  next = record.next_producer_id();
  return std::nullopt;
}

}  // namespace kvorum::client
