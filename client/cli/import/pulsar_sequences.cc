#include "client/cli/import/pulsar_sequences.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"

namespace kvorum::client::cli {
namespace {

constexpr std::string_view kShortIds = "/ledgers/idgen";
// After 2^31 ledgers, BookKeeper uses one numbered node for each further 2^31.
constexpr std::string_view kLongIds = "/ledgers/idgen-long/HOB-";
constexpr int kIdBitsPerNode = 31;
constexpr std::string_view kOtherCounters = "/counters/";

// Returns the next number of the sequence at `path`, or 0 if Pulsar has no sequence there.
uint64_t NextNumber(std::string_view path, uint32_t counter) {
  if (path == kShortIds || path.starts_with(kOtherCounters)) {
    return counter;
  }
  uint32_t node = 0;
  if (path.starts_with(kLongIds) &&
      absl::SimpleAtoi(std::string(path.substr(kLongIds.size())), &node)) {
    return (uint64_t{node} << kIdBitsPerNode) + counter;
  }
  return 0;
}

}  // namespace

std::vector<ForeignKey> PulsarSequenceNodes(const SequenceCounters& counters) {
  std::vector<ForeignKey> nodes;
  for (const auto& [generator, unused] : counters) {
    if (!generator.ends_with(kShortIds)) {
      continue;
    }
    const std::string root = generator.substr(0, generator.size() - kShortIds.size());
    uint64_t next = 0;
    for (auto at = counters.lower_bound(root); at != counters.end() && at->first.starts_with(root);
         ++at) {
      const std::string_view path = std::string_view(at->first).substr(root.size());
      next = std::max(next, NextNumber(path, at->second));
    }
    nodes.push_back({.key = generator + "/NEXT", .value = std::to_string(next)});
  }
  return nodes;
}

}  // namespace kvorum::client::cli
