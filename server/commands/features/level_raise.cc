#include "server/commands/features/level_raise.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <string>

#include "server/commands/acls/acl_ranges.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/partitions/election_rules.h"
#include "server/commands/partitions/rule_changes.h"

namespace kvorum {
namespace {

// The levels that changed the meaning of metadata that was already stored.
constexpr int32_t kMatchesRangesLevel = 6;
constexpr int32_t kKraftElectionsLevel = 7;
constexpr int32_t kServesTopicsLevel = 9;

bool AllowsAllOnTopic(const AclKey& key) {
  return key.type == v1::ACL_RESOURCE_TYPE_TOPIC && key.operation == v1::ACL_OPERATION_ALL &&
         key.permission == v1::ACL_PERMISSION_ALLOW;
}

std::vector<BrokerId> FindOutdatedBrokers(const MetadataImage& image) {
  std::vector<BrokerId> ids;
  for (const auto& [id, broker] : image.brokers().brokers) {
    if (!ExplainOutdatedBroker(*broker, kMinMetadataLevel).empty()) {
      ids.push_back(id);
    }
  }
  return ids;
}

}  // namespace

absl::Status CheckRaiseKeepsMeaning(const MetadataImage& image) {
  const int32_t level = image.features().metadata_level();
  std::vector<std::string> cases;
  if (level < kMatchesRangesLevel && image.acls().range_count > 0) {
    cases.push_back("These ACLs with a CIDR range match no client now, and would take effect: " +
                    ListAcls(image.acls(), HasRange));
  }
  if (level < kKraftElectionsLevel && !ElectionRules::Of(image).tracks_eligible) {
    cases.emplace_back(
        "Only the last in-sync replica of an offline partition could lead it, because "
        "eligible.leader.replicas.version is 0");
  }
  // A Kafka cluster has no nodes that serve partitions.
  if (level < kServesTopicsLevel && !image.kafka().is_enabled()) {
    if (const std::string acls = ListAcls(image.acls(), AllowsAllOnTopic); !acls.empty()) {
      cases.push_back("These ACLs would also allow serving the partitions of their topics: " +
                      acls);
    }
  }
  if (const std::vector<BrokerId> ids = FindOutdatedBrokers(image); !ids.empty()) {
    cases.push_back(fmt::format(
        "These brokers have declared a lower maximum level, and would be fenced until they are "
        "upgraded: {}",
        fmt::join(ids, ", ")));
  }
  if (cases.empty()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      fmt::format("this release must raise {} from {} to {}, which changes the meaning of stored "
                  "metadata. {}. Change that metadata with the earlier release, or set "
                  "accept-upgrade-changes = true on every controller",
                  kMetadataVersionFeature, level, kMinMetadataLevel, fmt::join(cases, ". ")));
}

absl::Status CheckVotersAllowRaise(const std::vector<VoterLevels>& voters) {
  for (const VoterLevels& voter : voters) {
    if (voter.levels.has_value() && voter.levels->max < kMinMetadataLevel) {
      return absl::FailedPreconditionError(fmt::format(
          "this release must raise {} to {} before it writes, but voter {} supports at "
          "most level {}; upgrade that voter",
          kMetadataVersionFeature, kMinMetadataLevel, voter.node_id, voter.levels->max));
    }
  }
  return absl::OkStatus();
}

std::vector<v1::MetadataRecord> PartitionUpdatesForRaise(const MetadataImage& image) {
  if (image.features().metadata_level() >= kKraftElectionsLevel) {
    return {};
  }
  return PartitionUpdates(image, image, /*has_new_rules=*/true);
}

}  // namespace kvorum
