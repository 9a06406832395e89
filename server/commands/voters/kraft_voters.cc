#include "server/commands/voters/kraft_voters.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/commands/voters/voter_lists.h"
#include "server/metadata/common/record_visit.h"

namespace kvorum {
namespace {

bool ContainAgreedList(const std::vector<VoterLevels>& voters) {
  std::vector<VoterListReport> reports;
  for (const VoterLevels& voter : voters) {
    if (voter.profile.has_value()) {
      reports.push_back({voter.node_id, voter.profile->static_voters_hash, /*is_voter=*/true});
    }
  }
  return FindAgreedList(reports).has_value();
}

}  // namespace

v1::MetadataRecord WithKraftVoters(const v1::KafkaClusterRecord& cluster,
                                   const std::vector<VoterLevels>& voters, bool is_static) {
  v1::MetadataRecord record;
  v1::KafkaClusterRecord& next = *record.mutable_kafka_cluster() = cluster;
  next.clear_kraft_voters();
  for (const VoterLevels& voter : voters) {
    if (voter.profile.has_value() && voter.kafka.has_value()) {
      v1::KafkaVoter& entry = *next.add_kraft_voters() = *voter.kafka;
      entry.set_directory_id(is_static ? "" : voter.profile->directory_id.ToBytes());
    } else if (const auto* known = FindKafkaVoter(cluster.kraft_voters(), voter.node_id.value())) {
      *next.add_kraft_voters() = *known;
    }
  }
  return record;
}

std::vector<v1::MetadataRecord> UpdateKraftVoters(const MetadataImage& image, uint64_t generation,
                                                  const std::vector<VoterLevels>& voters) {
  const KafkaImage& kafka = image.kafka();
  const auto with_files = std::find_if(voters.begin(), voters.end(),
                                       [](const auto& voter) { return voter.profile.has_value(); });
  if (with_files == voters.end() || !kafka.is_enabled() || kafka.IsHeld(generation)) {
    return {};
  }
  // A static quorum keeps the entry of a voter that an operator has removed against the files. That
  // controller thereby knows that it must stay out (raft rule M9).
  if (HasStaticQuorum(*kafka.cluster) && !ContainAgreedList(voters)) {
    return {};
  }
  // After a restore, the controllers' files decide the kind of quorum.
  const bool is_static = kafka.cluster->kraft_voters().empty()
                             ? with_files->profile->static_voters_hash != 0
                             : HasStaticQuorum(*kafka.cluster);
  const v1::MetadataRecord record = WithKraftVoters(*kafka.cluster, voters, is_static);
  if (record.kafka_cluster().SerializeAsString() == kafka.cluster->SerializeAsString()) {
    return {};
  }
  return {record};
}

absl::Status SetKraftVersion(const CommandContext& context, int32_t level,
                             std::vector<v1::MetadataRecord>& records) {
  const v1::KafkaClusterRecord& cluster = *context.image.kafka().cluster;
  const int32_t current = HasStaticQuorum(cluster) ? 0 : 1;
  if (level == current) {
    return absl::OkStatus();
  }
  const auto refuse = [&](const std::string& why) {
    return MakeError(
        ErrorReason::INVALID_UPDATE_VERSION,
        fmt::format("kraft.version cannot change from {} to {}: {}", current, level, why));
  };
  if (level != 1) {
    return refuse("it can only be upgraded to 1");
  }
  const std::vector<VoterLevels> voters = context.voters();
  for (const VoterLevels& voter : voters) {
    if (!voter.profile.has_value() || !voter.kafka.has_value() ||
        voter.profile->directory_id.is_zero()) {
      return refuse(
          fmt::format("controller {} has not reported a directory.id; start it with this release's "
                      "`kvorumd kafka start`",
                      voter.node_id));
    }
  }
  records.push_back(WithKraftVoters(cluster, voters, /*is_static=*/false));
  return absl::OkStatus();
}

}  // namespace kvorum
