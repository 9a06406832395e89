#include "server/bootstrap/join.h"

#include <fmt/format.h>

#include <string_view>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/offline/format.h"
#include "storage/datadir/small_file.h"
#include "storage/datadir/waiting_identity.h"

namespace kvorum {
namespace {

constexpr std::string_view kServersFile = "quorum.servers";
constexpr size_t kMaxServersBytes = 64 * 1024;

std::string ServersPath(const std::string& data_dir) {
  return fmt::format("{}/{}", data_dir, kServersFile);
}

// Validates the request and returns the controller addresses in it.
absl::StatusOr<std::vector<HostPort>> ServersOf(const v1::JoinRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClusterId(request.cluster_id()));
  if (request.generation() == 0) {
    return InvalidRequest("generation: required; DescribeQuorum returns the cluster's generation");
  }
  if (request.controllers().empty() ||
      request.controllers_size() > static_cast<int>(kMaxInitialVoters)) {
    return InvalidRequest(fmt::format("controllers: got {}, but 1 to {} are allowed",
                                      request.controllers_size(), kMaxInitialVoters));
  }
  std::vector<HostPort> servers;
  for (const v1::Endpoint& endpoint : request.controllers()) {
    const HostPort server{endpoint.host(), static_cast<uint16_t>(endpoint.port())};
    // Parse the address as it will be read back, so that a host cannot inject another line.
    const absl::StatusOr<HostPort> parsed = ParseHostPort(server.ToString());
    if (endpoint.port() > UINT16_MAX || server.port == 0 || !parsed.ok() || *parsed != server) {
      return InvalidRequest(fmt::format("controllers: \"{}\" needs a host and a port above 0",
                                        endpoint.ShortDebugString()));
    }
    servers.push_back(server);
  }
  return servers;
}

}  // namespace

absl::StatusOr<MetaProperties> FormatToFollow(const ServerConfig& config, const ReplicaKey& self,
                                              const v1::JoinRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<HostPort> servers, ServersOf(request));
  std::string text = "# Controllers of the cluster that this one was told to join.\n";
  for (const HostPort& server : servers) {
    text += server.ToString() + "\n";
  }
  KVORUM_RETURN_IF_ERROR(WriteFileAtOnce(config.data_dir, ServersPath(config.data_dir), text));
  return Format({.data_dir = config.data_dir,
                 .cluster_id = request.cluster_id(),
                 .node_id = self.node_id.value(),
                 .initial_voters = {},
                 .generation = request.generation(),
                 .directory_id = self.directory_id.ToString()});
}

absl::StatusOr<MetaProperties> FormatForgottenToFollow(const ServerConfig& config,
                                                       const ReplicaKey& next,
                                                       const v1::JoinRequest& request) {
  KVORUM_RETURN_IF_ERROR(ServersOf(request).status());  // validate before anything is deleted
  if (!absl::IsNotFound(ReadMetaProperties(config.data_dir).status())) {
    KVORUM_RETURN_IF_ERROR(RemoveFormat(config.data_dir));
  }
  return FormatToFollow(config, next, request);
}

absl::StatusOr<v1::JoinResponse> AnswerAsMember(const v1::DescribeNodeResponse& member,
                                                const v1::JoinRequest& request) {
  if (member.cluster_id() != request.cluster_id() || member.generation() != request.generation()) {
    return MakeError(
        ErrorReason::CLUSTER_ALREADY_INITIALIZED,
        fmt::format("node {} belongs to generation {:016x} of cluster {} already; only a "
                    "controller on an empty directory can join another cluster",
                    member.self().node_id(), member.generation(), member.cluster_id()));
  }
  v1::JoinResponse response;
  *response.mutable_self() = member.self();
  return response;
}

std::vector<HostPort> ReadToldServers(const std::string& data_dir) {
  std::vector<HostPort> servers;
  const absl::StatusOr<std::string> text = ReadSmallFile(ServersPath(data_dir), kMaxServersBytes);
  std::string_view rest = text.ok() ? std::string_view(*text) : std::string_view();
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (line.empty() || line.front() == '#') {
      continue;
    }
    if (const absl::StatusOr<HostPort> server = ParseHostPort(line); server.ok()) {
      servers.push_back(*server);
    } else {
      LogWarning("node", "{}: ignoring \"{}\", which is not a valid host:port",
                 ServersPath(data_dir), line);
    }
  }
  return servers;
}

}  // namespace kvorum
