#include "server/bootstrap/initialize_request.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/restore.h"
#include "server/offline/format.h"
#include "server/offline/initial_voters.h"

namespace kvorum {
namespace {

absl::StatusOr<InitialVoter> FromProto(const v1::ClusterVoter& voter) {
  const std::optional<Uuid> directory = Uuid::Parse(voter.directory_id());
  const v1::Endpoint& endpoint = voter.controller_endpoint();
  if (voter.node_id() < 0 || !directory.has_value() || directory->is_zero() ||
      endpoint.host().empty() || endpoint.port() == 0 || endpoint.port() > UINT16_MAX) {
    return InvalidRequest(fmt::format(
        "voters: \"{}\" needs a node id from 0, a directory id (UUID), and a controller endpoint "
        "with host and port",
        voter.ShortDebugString()));
  }
  return InitialVoter{{NodeId(voter.node_id()), *directory},
                      endpoint.host(),
                      static_cast<uint16_t>(endpoint.port())};
}

}  // namespace

absl::StatusOr<std::vector<InitialVoter>> VotersFrom(const v1::InitializeRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClusterId(request.cluster_id()));
  if (request.voters().empty() || request.voters_size() > static_cast<int>(kMaxInitialVoters)) {
    return InvalidRequest(fmt::format("voters: got {}, but 1 to {} are allowed",
                                      request.voters_size(), kMaxInitialVoters));
  }
  std::vector<InitialVoter> voters;
  for (const v1::ClusterVoter& voter : request.voters()) {
    KVORUM_ASSIGN_OR_RETURN(InitialVoter parsed, FromProto(voter));
    voters.push_back(std::move(parsed));
  }
  KVORUM_RETURN_IF_ERROR(CheckAndSortVoters("voters", voters));
  if (request.has_origin()) {
    KVORUM_RETURN_IF_ERROR(CheckOrigin(request.origin()));
  }
  return voters;
}

uint64_t GenerationFrom(const v1::InitializeRequest& request,
                        const std::vector<InitialVoter>& voters) {
  const uint64_t generation = GenerationOf(request.cluster_id(), voters);
  return request.has_origin() ? GenerationOfRestored(generation, request.origin()) : generation;
}

absl::Status CompareWith(const MetaProperties& properties, const v1::InitializeRequest& request,
                         const std::vector<InitialVoter>& voters) {
  if (request.cluster_id() == properties.cluster_id && voters == properties.initial_voters) {
    if (GenerationFrom(request, voters) == properties.generation) {
      return absl::OkStatus();
    }
    return MakeError(ErrorReason::CLUSTER_ALREADY_INITIALIZED,
                     fmt::format("node {} belongs to generation {:016x} of cluster {} already, "
                                 "which was not created from {}",
                                 properties.node_id, properties.generation, properties.cluster_id,
                                 request.has_origin() ? "this backup" : "an empty log"));
  }
  return MakeError(
      ErrorReason::CLUSTER_ALREADY_INITIALIZED,
      fmt::format("node {} belongs to cluster {} of {} initial voters already; it cannot join "
                  "another. Create a new cluster from empty data directories, or add a controller "
                  "to this one with `kvorumctl quorum add-voter`",
                  properties.node_id, properties.cluster_id, properties.initial_voters.size()));
}

}  // namespace kvorum
