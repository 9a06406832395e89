#include "server/metadata/metadata_delta.h"

#include <charconv>
#include <system_error>
#include <utility>

#include "server/base/check.h"
#include "server/base/overloaded.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

template <typename Image, typename Record>
concept Replays =
    requires(Image image, const Record& record, Offset offset) { image.Replay(record, offset); };

template <typename Image, typename Record>
void ReplayIfIts(ImageDelta<Image>& domain, const Record& record, Offset offset) {
  if constexpr (Replays<Image, Record>) {
    domain.Change().Replay(record, offset);
  }
}

}  // namespace

MetadataDelta::MetadataDelta(const MetadataImage& base, const MetadataImage* twin)
    : domains_(base.images()),
      twin_entries_(twin == nullptr ? nullptr : &twin->entries()),
      twin_tenants_(twin == nullptr ? nullptr : &twin->tenants()) {}

template <typename Record>
void MetadataDelta::ReplayInItsDomain(const Record& record, Offset offset) {
  std::apply(
      [&]<typename... Images>(ImageDelta<Images>&... domains) {
        static_assert((Replays<Images, Record> + ...) == 1,
                      "one of the Domains has a Replay for each kind of record");
        (ReplayIfIts(domains, record, offset), ...);
      },
      domains_);
}

template <typename Record>
void MetadataDelta::FollowMinInsync(const Record& record, const std::string* value, Offset offset) {
  if (record.name() != kMinInsyncReplicas) {
    return;
  }
  int32_t number = 0;
  if (value != nullptr) {
    const auto [end, error] = std::from_chars(value->data(), value->data() + value->size(), number);
    KVORUM_CHECK(error == std::errc() && number > 0, "offset {}: {}", offset,
                 record.ShortDebugString());
  }
  if (record.resource_type() == v1::CONFIG_RESOURCE_TYPE_TOPIC) {
    Change<TopicsImage>().SetMinInsyncConfig(record.resource_name(), number);
  } else if (record.resource_type() == v1::CONFIG_RESOURCE_TYPE_BROKER &&
             record.resource_name().empty()) {
    Change<TopicsImage>().SetDefaultMinInsync(number);
  }
}

// Only the logs of earlier releases have levels below kMinMetadataLevel, and downgrades to them.
void MetadataDelta::ReplayFeatureLevel(const v1::FeatureLevelRecord& record, Offset offset) {
  constexpr int32_t kRequestOwnersLevel = 6;
  constexpr int32_t kAclRangesLevel = 6;
  constexpr int32_t kStoreLevel = 10;
  const bool had_stats = Get<FeaturesImage>().metadata_level() >= kStoreLevel;
  ReplayInItsDomain(record, offset);
  if (had_stats && Get<FeaturesImage>().metadata_level() < kStoreLevel) {
    Change<EntriesImage>().DropStats();
    Change<StoreImage>().SetClock(0);
  }
  if (Get<FeaturesImage>().metadata_level() < kRequestOwnersLevel &&
      Get<RequestsImage>().HasOwners()) {
    Change<RequestsImage>().DropOwners();
  }
  if (Get<FeaturesImage>().metadata_level() < kTenantIsolationLevel &&
      Get<SessionsImage>().longest_ttl_ms() != 0) {
    Change<SessionsImage>().DropLongestTtl();
  }
  if (Get<FeaturesImage>().metadata_level() < kTenantIsolationLevel &&
      Get<TenantsImage>().HasOrigins()) {
    Change<TenantsImage>().DropOrigins();
  }
  if (!Get<FeaturesImage>().has_tenant_protection() && !Get<TenantsImage>().vacated_ports.empty()) {
    Change<TenantsImage>().DropVacatedPorts();
  }
  const bool matches_ranges = Get<FeaturesImage>().metadata_level() >= kAclRangesLevel;
  if (Get<AclsImage>().matches_ranges != matches_ranges) {
    Change<AclsImage>().matches_ranges = matches_ranges;
  }
}

template <typename Record, typename Items>
void MetadataDelta::ReplayAndMarkBrokers(const Record& record, Offset offset, const Items& items,
                                         std::set<BrokerId> BrokersImage::* marks) {
  ReplayInItsDomain(record, offset);
  std::set<BrokerId> ids;
  for (const auto& item : items) {
    ids.insert(BrokerId(item.broker_id()));
  }
  if (Get<BrokersImage>().*marks != ids) {
    Change<BrokersImage>().*marks = std::move(ids);
  }
}

void MetadataDelta::ReplayRegistration(const v1::RegisterBrokerRecord& record, Offset offset) {
  const Broker* before = Get<BrokersImage>().Find(BrokerId{record.broker_id()});
  const bool is_new_session =
      before != nullptr && before->epoch != BrokerEpoch{record.broker_epoch()};
  ReplayInItsDomain(record, offset);
  if (is_new_session) {
    Get<EntriesImage>().CheckOwnsNothing(BrokerId{record.broker_id()}, offset);
  }
}

void MetadataDelta::ReplayAndCountPartitions(const v1::PartitionRecord& record, Offset offset) {
  ReplayInItsDomain(record, offset);
  if (!Get<PoliciesImage>().totals.empty()) {
    const Topic& topic = *Get<TopicsImage>().Find(Uuid::FromBytes(record.topic_id()).value());
    Change<PoliciesImage>().CountPartitions(*topic.name, 1);
  }
}

void MetadataDelta::ReplayRemoveTopic(const v1::RemoveTopicRecord& record, Offset offset) {
  const Topic* topic = Get<TopicsImage>().Find(record.name());
  if (topic != nullptr && !Get<PoliciesImage>().totals.empty()) {
    Change<PoliciesImage>().CountPartitions(record.name(), -topic->partition_count());
  }
  ReplayInItsDomain(record, offset);
  Change<ConfigsImage>().ForgetTopic(record, offset, Get<TopicsImage>());
}

// The two images of a leader share the values in these records.
template <typename Record>
concept HasTenantValues = std::is_same_v<Record, v1::TenantRevisionRecord> ||
                          std::is_same_v<Record, v1::TenantContentRecord>;

void MetadataDelta::Replay(const v1::MetadataRecord& record, Offset offset) {
  VisitRecord(
      record,
      Overloaded{
          [](const v1::NoOpRecord&) {},
          [](const v1::WriteReasonRecord&) {},
          [&](const auto& inner) { ReplayInItsDomain(inner, offset); },
          // These records affect more than one domain.
          [&](const v1::RegisterBrokerRecord& inner) { ReplayRegistration(inner, offset); },
          [&](const v1::StalledBrokersRecord& inner) {
            ReplayAndMarkBrokers(inner, offset, inner.brokers(), &BrokersImage::stalled);
          },
          [&](const v1::BalanceRecord& inner) {
            ReplayAndMarkBrokers(inner, offset, inner.removals(), &BrokersImage::removing);
          },
          [&](const v1::UnregisterBrokerRecord& inner) {
            ReplayInItsDomain(inner, offset);
            Get<EntriesImage>().CheckOwnsNothing(BrokerId{inner.broker_id()}, offset);
          },
          [&](const v1::BrokerRegistrationChangeRecord& inner) {
            ReplayInItsDomain(inner, offset);
            if (inner.fenced()) {
              Get<EntriesImage>().CheckOwnsNothing(BrokerId{inner.broker_id()}, offset);
            }
          },
          [&](const v1::RemoveSessionRecord& inner) {
            ReplayInItsDomain(inner, offset);
            KVORUM_CHECK(Get<EntriesImage>().OfSession(inner.session_id()).empty(),
                         "offset {}: session {} ends before its entries", offset,
                         inner.session_id());
          },
          [&](const v1::FeatureLevelRecord& inner) { ReplayFeatureLevel(inner, offset); },
          [&](const v1::PartitionRecord& inner) { ReplayAndCountPartitions(inner, offset); },
          [&](const v1::RemoveTopicRecord& inner) { ReplayRemoveTopic(inner, offset); },
          [&](const v1::TopicPolicyRecord& inner) {
            Change<PoliciesImage>().Replay(inner, offset, Get<TopicsImage>());
          },
          [&](const v1::BlockRecord& inner) {
            ReplayInItsDomain(inner, offset);
            Change<AclsImage>().SetHasBlockRecord(inner.principal(), true);
          },
          [&](const v1::RemoveBlockRecord& inner) {
            ReplayInItsDomain(inner, offset);
            Change<AclsImage>().SetHasBlockRecord(inner.principal(), false);
          },
          [&](const v1::EntryRecord& inner) {
            Change<EntriesImage>().Replay(inner, offset, Get<BrokersImage>(), twin_entries_);
          },
          [&](const HasTenantValues auto& inner) {
            Change<TenantsImage>().Replay(inner, offset, twin_tenants_);
          },
          [&](const v1::ConfigRecord& inner) {
            Change<ConfigsImage>().Replay(inner, offset, Get<TopicsImage>());
            FollowMinInsync(inner, &inner.value(), offset);
          },
          [&](const v1::RemoveConfigRecord& inner) {
            ReplayInItsDomain(inner, offset);
            FollowMinInsync(inner, nullptr, offset);
          },
      });
}

std::shared_ptr<const MetadataImage> MetadataDelta::Apply(const Provenance& provenance) {
  MetadataImage::Images images = std::apply(
      [](auto&... domains) { return MetadataImage::Images(domains.Apply()...); }, domains_);
  return std::make_shared<const MetadataImage>(provenance, std::move(images));
}

}  // namespace kvorum
