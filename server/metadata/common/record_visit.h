#pragma once

#include <array>
#include <cstdint>
#include <utility>

#include "kvorum/v1/record.pb.h"
#include "server/base/check.h"

namespace kvorum {

// What is told of each kind of record. A new kind is added to this file, and then whatever lacks it
// does not compile.

// Calls `visitor` with the inner message of `record`.
// REQUIRES: the oneof is set.
template <typename Visitor>
decltype(auto) VisitRecord(const v1::MetadataRecord& record, Visitor&& visitor) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kNoOp:
      return visitor(record.no_op());
    case v1::MetadataRecord::kRegisterBroker:
      return visitor(record.register_broker());
    case v1::MetadataRecord::kUnregisterBroker:
      return visitor(record.unregister_broker());
    case v1::MetadataRecord::kBrokerRegistrationChange:
      return visitor(record.broker_registration_change());
    case v1::MetadataRecord::kTopic:
      return visitor(record.topic());
    case v1::MetadataRecord::kRemoveTopic:
      return visitor(record.remove_topic());
    case v1::MetadataRecord::kPartition:
      return visitor(record.partition());
    case v1::MetadataRecord::kPartitionChange:
      return visitor(record.partition_change());
    case v1::MetadataRecord::kEntry:
      return visitor(record.entry());
    case v1::MetadataRecord::kRemoveEntry:
      return visitor(record.remove_entry());
    case v1::MetadataRecord::kConfig:
      return visitor(record.config());
    case v1::MetadataRecord::kRemoveConfig:
      return visitor(record.remove_config());
    case v1::MetadataRecord::kClientQuota:
      return visitor(record.client_quota());
    case v1::MetadataRecord::kRemoveClientQuota:
      return visitor(record.remove_client_quota());
    case v1::MetadataRecord::kAccessControlEntry:
      return visitor(record.access_control_entry());
    case v1::MetadataRecord::kRemoveAccessControlEntry:
      return visitor(record.remove_access_control_entry());
    case v1::MetadataRecord::kUserScramCredential:
      return visitor(record.user_scram_credential());
    case v1::MetadataRecord::kRemoveUserScramCredential:
      return visitor(record.remove_user_scram_credential());
    case v1::MetadataRecord::kFeatureLevel:
      return visitor(record.feature_level());
    case v1::MetadataRecord::kProducerIds:
      return visitor(record.producer_ids());
    case v1::MetadataRecord::kCompletedRequest:
      return visitor(record.completed_request());
    case v1::MetadataRecord::kExpireRequests:
      return visitor(record.expire_requests());
    case v1::MetadataRecord::kWriteReason:
      return visitor(record.write_reason());
    case v1::MetadataRecord::kSession:
      return visitor(record.session());
    case v1::MetadataRecord::kRemoveSession:
      return visitor(record.remove_session());
    case v1::MetadataRecord::kLockNumber:
      return visitor(record.lock_number());
    case v1::MetadataRecord::kLease:
      return visitor(record.lease());
    case v1::MetadataRecord::kRemoveLease:
      return visitor(record.remove_lease());
    case v1::MetadataRecord::kClaims:
      return visitor(record.claims());
    case v1::MetadataRecord::kClaimGeneration:
      return visitor(record.claim_generation());
    case v1::MetadataRecord::kKafkaCluster:
      return visitor(record.kafka_cluster());
    case v1::MetadataRecord::kKafkaQuorum:
      return visitor(record.kafka_quorum());
    case v1::MetadataRecord::kBlock:
      return visitor(record.block());
    case v1::MetadataRecord::kRemoveBlock:
      return visitor(record.remove_block());
    case v1::MetadataRecord::kTopicPolicy:
      return visitor(record.topic_policy());
    case v1::MetadataRecord::kRemoveTopicPolicy:
      return visitor(record.remove_topic_policy());
    case v1::MetadataRecord::kStalledBrokers:
      return visitor(record.stalled_brokers());
    case v1::MetadataRecord::kKafkaHistory:
      return visitor(record.kafka_history());
    case v1::MetadataRecord::kBalance:
      return visitor(record.balance());
    case v1::MetadataRecord::kExpiryClock:
      return visitor(record.expiry_clock());
    case v1::MetadataRecord::kEntryLimits:
      return visitor(record.entry_limits());
    case v1::MetadataRecord::kTenant:
      return visitor(record.tenant());
    case v1::MetadataRecord::kRemoveTenant:
      return visitor(record.remove_tenant());
    case v1::MetadataRecord::kTenantRevision:
      return visitor(record.tenant_revision());
    case v1::MetadataRecord::kTenantLease:
      return visitor(record.tenant_lease());
    case v1::MetadataRecord::kTenantCompaction:
      return visitor(record.tenant_compaction());
    case v1::MetadataRecord::kTenantContent:
      return visitor(record.tenant_content());
    case v1::MetadataRecord::kTenantPurge:
      return visitor(record.tenant_purge());
    case v1::MetadataRecord::kEtcdMember:
      return visitor(record.etcd_member());
    case v1::MetadataRecord::kVacatedPort:
      return visitor(record.vacated_port());
    case v1::MetadataRecord::RECORD_NOT_SET:
      break;
  }
  KVORUM_CHECK(false, "record without content");
}

// The levels of the feature "metadata.version". A record is written only if the finalized level has
// it, so that no controller or broker reads a record that it does not know.
enum MetadataLevel : int32_t {
  kFirstLevel = 1,  // the level of a log that has no level record
  kTenantIsolationLevel = 12,
  kTenantProtectionLevel = 13,  // records and fields that keep a tenant protected through a move
};
// The levels at which this release writes. It replays the lower ones, and raises them before its
// first write (features/level_raise.h).
inline constexpr int32_t kMinMetadataLevel = kTenantIsolationLevel;
inline constexpr int32_t kMaxMetadataLevel = kTenantProtectionLevel;

// The metadata that prevents a downgrade, for each level above kMinMetadataLevel.
inline constexpr std::array kHeldFromLevel = {
    "tenants that have granted a lease, set a password or confirmed anonymous access at it",
};
static_assert(kHeldFromLevel.size() == kMaxMetadataLevel - kMinMetadataLevel);

// What is so of a kind of record.
struct RecordTraits {
  // The level that has it. Fields that came later have theirs in metadata_level.h.
  int32_t since = kMinMetadataLevel;
  // For controllers only: replicated and in their snapshots, never on a stream.
  bool is_private = false;
  // The right on the cluster with which others than brokers may subscribe to it. Without one only
  // brokers may, unless publish/subscription_rights.cc has a rule for its kind.
  v1::AclOperation seen_with = v1::ACL_OPERATION_UNSPECIFIED;
  // True if the record changes the tenants' image. Subscribers never see a batch that has one.
  bool is_of_tenant = false;
};

constexpr RecordTraits TraitsOf(v1::MetadataRecord::RecordCase kind) {
  switch (kind) {
    case v1::MetadataRecord::RECORD_NOT_SET:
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
    case v1::MetadataRecord::kConfig:
    case v1::MetadataRecord::kRemoveConfig:
    case v1::MetadataRecord::kUserScramCredential:
    case v1::MetadataRecord::kRemoveUserScramCredential:
    case v1::MetadataRecord::kFeatureLevel:
      return {};
    case v1::MetadataRecord::kClientQuota:
    case v1::MetadataRecord::kRemoveClientQuota:
      return {.seen_with = v1::ACL_OPERATION_DESCRIBE_CONFIGS};
    case v1::MetadataRecord::kAccessControlEntry:
    case v1::MetadataRecord::kRemoveAccessControlEntry:
    case v1::MetadataRecord::kProducerIds:
      return {.seen_with = v1::ACL_OPERATION_DESCRIBE};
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
    case v1::MetadataRecord::kKafkaCluster:
    case v1::MetadataRecord::kKafkaQuorum:
    case v1::MetadataRecord::kBlock:
    case v1::MetadataRecord::kRemoveBlock:
    case v1::MetadataRecord::kTopicPolicy:
    case v1::MetadataRecord::kRemoveTopicPolicy:
    case v1::MetadataRecord::kStalledBrokers:
    case v1::MetadataRecord::kBalance:
    case v1::MetadataRecord::kKafkaHistory:
    case v1::MetadataRecord::kExpiryClock:
    case v1::MetadataRecord::kEntryLimits:
      return {.is_private = true};
    case v1::MetadataRecord::kTenant:
    case v1::MetadataRecord::kRemoveTenant:
    case v1::MetadataRecord::kTenantRevision:
    case v1::MetadataRecord::kTenantLease:
    case v1::MetadataRecord::kTenantCompaction:
    case v1::MetadataRecord::kTenantContent:
    case v1::MetadataRecord::kTenantPurge:
    case v1::MetadataRecord::kEtcdMember:
      return {.is_private = true, .is_of_tenant = true};
    case v1::MetadataRecord::kVacatedPort:
      return {.since = kTenantProtectionLevel, .is_private = true, .is_of_tenant = true};
  }
  return {};
}

inline bool IsPrivate(const v1::MetadataRecord& record) {
  return TraitsOf(record.record_case()).is_private;
}

}  // namespace kvorum
