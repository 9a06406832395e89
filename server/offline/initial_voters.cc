#include "server/offline/initial_voters.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/host_port.h"

namespace kvorum {
namespace {

// "id@host:port:directory-id"
absl::StatusOr<InitialVoter> ParseVoter(std::string_view text) {
  const auto invalid = [text](std::string_view why) {
    return InvalidRequest(fmt::format(
        "--initial-voters: \"{}\" must be <node id>@<host>:<port>:<directory id>: {}", text, why));
  };
  const size_t at = text.find('@');
  const size_t colon = text.rfind(':');
  if (at == std::string_view::npos || colon == std::string_view::npos || colon < at) {
    return invalid("'@' or ':' is missing");
  }
  int32_t node_id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + at, node_id);
  if (error != std::errc() || end != text.data() + at || node_id < 0) {
    return invalid("the node id must be a number, 0 or greater");
  }
  const std::optional<Uuid> directory = Uuid::Parse(text.substr(colon + 1));
  if (!directory.has_value() || directory->is_zero()) {
    return invalid("the directory id must be a UUID; `kvorumd random-id` generates one");
  }
  const absl::StatusOr<HostPort> address = ParseHostPort(text.substr(at + 1, colon - at - 1));
  if (!address.ok()) {
    return invalid(std::string(address.status().message()));
  }
  if (address->port == 0 || address->is_wildcard()) {
    return invalid("the other controllers must be able to connect to this address");
  }
  return InitialVoter{{NodeId(node_id), *directory}, address->host, address->port};
}

}  // namespace

absl::Status CheckAndSortVoters(std::string_view what, std::vector<InitialVoter>& voters) {
  std::set<NodeId> nodes;
  std::set<Uuid> directories;
  for (const InitialVoter& voter : voters) {
    if (!nodes.insert(voter.key.node_id).second) {
      return InvalidRequest(fmt::format("{}: node {} is listed twice", what, voter.key.node_id));
    }
    if (!directories.insert(voter.key.directory_id).second) {
      return InvalidRequest(
          fmt::format("{}: directory id {} is listed twice; every node needs its own", what,
                      voter.key.directory_id));
    }
  }
  std::sort(voters.begin(), voters.end(), [](const InitialVoter& a, const InitialVoter& b) {
    return a.key.node_id < b.key.node_id;
  });
  return absl::OkStatus();
}

absl::StatusOr<std::vector<InitialVoter>> ParseInitialVoters(std::string_view text) {
  std::vector<InitialVoter> voters;
  for (const std::string& item : SplitList(text)) {
    KVORUM_ASSIGN_OR_RETURN(InitialVoter voter, ParseVoter(item));
    voters.push_back(std::move(voter));
    if (voters.size() > kMaxInitialVoters) {
      return InvalidRequest(
          fmt::format("--initial-voters: more than {} voters are not allowed", kMaxInitialVoters));
    }
  }
  if (voters.empty()) {
    return InvalidRequest("--initial-voters: at least one must be given");
  }
  KVORUM_RETURN_IF_ERROR(CheckAndSortVoters("--initial-voters", voters));
  return voters;
}

}  // namespace kvorum
