#include "server/commands/voters/voter_lists.h"

#include <map>
#include <utility>

#include "server/base/kafka_profile.h"

namespace kvorum {
namespace {

// Returns the members of the list `hash`, if all are among the `reporters` of that hash. A
// controller can also report a list that omits it, so this tries subsets, the whole set first.
std::optional<std::set<NodeId>> FindListMembers(uint64_t hash, const std::set<NodeId>& reporters) {
  constexpr size_t kMaxOptionalMembers = 8;
  const size_t subsets = reporters.size() > kMaxOptionalMembers ? 1 : size_t{1} << reporters.size();
  for (size_t omitted = 0; omitted < subsets; ++omitted) {
    std::set<NodeId> members;
    uint64_t sum = 0;
    size_t rest = omitted;
    for (const NodeId id : reporters) {
      if (std::exchange(rest, rest / 2) % 2 == 0) {
        members.insert(id);
        sum += StaticVoterHash(id.value());
      }
    }
    if (sum == hash) {
      return members;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::set<NodeId>> FindAgreedList(const std::vector<VoterListReport>& reports) {
  std::map<uint64_t, std::set<NodeId>> reporters;
  std::set<uint64_t> of_voters;
  for (const VoterListReport& report : reports) {
    reporters[report.hash].insert(report.node_id);
    if (report.is_voter && report.hash != 0) {
      of_voters.insert(report.hash);
    }
  }
  std::optional<std::set<NodeId>> agreed;
  for (const uint64_t hash : of_voters) {
    if (std::optional<std::set<NodeId>> members = FindListMembers(hash, reporters[hash])) {
      if (agreed.has_value()) {
        return std::nullopt;
      }
      agreed = std::move(members);
    }
  }
  return agreed;
}

}  // namespace kvorum
