#include "server/cmd/level_check.h"

#include <fmt/format.h>

#include <chrono>
#include <future>
#include <string>
#include <tuple>
#include <vector>

#include "server/base/errors.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "server/cmd/verify.h"
#include "server/commands/features/level_raise.h"
#include "server/rpc/cluster/cluster_probe.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

constexpr Duration kLevelProbeTimeout = std::chrono::seconds(2);

// Fails if the controller at `address` is of an earlier release, and has a leader and a level that
// this release cannot write. The local log cannot show that, because it may be behind.
absl::Status CheckPeerLevel(const raft::PeerAddress& address, const MetaProperties& own,
                            const rpc::Security& security) {
  const auto node = rpc::AskForCluster(address, kLevelProbeTimeout, security);
  if (!node.ok() || node->cluster_id() != own.cluster_id || node->generation() != own.generation) {
    return absl::OkStatus();
  }
  const absl::StatusOr<HostPort> clients = ParseHostPort(node->client_endpoint());
  if (!clients.ok()) {
    return absl::OkStatus();
  }
  const v1::DescribeFeaturesResponse response =
      rpc::AskForFeatures({clients->host, clients->port}, kLevelProbeTimeout, security)
          .value_or(v1::DescribeFeaturesResponse());
  for (const v1::FeatureInfo& feature : response.features()) {
    if (feature.name() == kMetadataVersionFeature &&
        feature.finalized_level() < kMinMetadataLevel &&
        feature.min_supported_level() < kMinMetadataLevel) {
      return RefusalError(
          RefusalCause::kOldLevel,
          fmt::format("node {0} runs this cluster with an earlier release at {1} {2}, and this "
                      "release needs {3}. Run `kvorumctl feature upgrade {1}={3}` while all "
                      "controllers run 0.7.0, or stop them all and then start them with this "
                      "release",
                      node->self().node_id(), kMetadataVersionFeature, feature.finalized_level(),
                      kMinMetadataLevel));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckPeerLevels(const ServerConfig& config, const OfflineReplica& replica,
                             const rpc::Security& security) {
  std::vector<std::future<absl::Status>> checks;
  const auto check = [&](const raft::PeerAddress& address) {
    checks.push_back(std::async(
        [&, address] { return CheckPeerLevel(address, replica.properties(), security); }));
  };
  const raft::VoterSet voters = replica.Voters();
  for (const auto& [id, voter] : voters.voters()) {
    if (id != replica.properties().node_id) {
      check(voter.address);
    }
  }
  for (const HostPort& server : config.quorum_bootstrap_servers) {
    check({server.host, server.port});
  }
  absl::Status status;
  for (std::future<absl::Status>& result : checks) {
    status.Update(result.get());
  }
  return status;
}

}  // namespace

absl::Status CheckStoredLevel(const ServerConfig& config, const rpc::Security& security) {
  // This file spares later starts a second read of the log. It is deleted together with the log.
  // Its name has the level, because earlier releases have checked for a lower one.
  const std::string checked_name = fmt::format("level-{}-checked", kMinMetadataLevel);
  const std::string log_directory = LogDirectory(config.data_dir);
  const std::string checked = log_directory + "/" + checked_name;
  if (ReadSmallFile(checked, /*max_bytes=*/0).ok()) {
    return absl::OkStatus();
  }
  const absl::StatusOr<OfflineReplica> replica = OfflineReplica::Open(config.data_dir);
  const auto image = replica.ok() ? LoadFinalImage(*replica) : replica.status();
  if (!image.ok()) {
    return absl::OkStatus();
  }
  if ((*image)->provenance().end_offset == Offset(0) || !NeedsLevelRaise(**image)) {
    std::ignore = WriteFileAtOnce(log_directory, checked, "");
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(CheckPeerLevels(config, *replica, security));
  const absl::Status meaning = CheckRaiseKeepsMeaning(**image);
  return meaning.ok() || config.accept_upgrade_changes
             ? absl::OkStatus()
             : RefusalError(RefusalCause::kOldLevel, MessageOf(meaning));
}

}  // namespace kvorum
