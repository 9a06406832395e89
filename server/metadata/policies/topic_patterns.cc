#include "server/metadata/policies/topic_patterns.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>

namespace kvorum {
namespace {

constexpr auto kExemptTopics = std::to_array<std::string_view>(
    {"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata"});

// After a mismatch, only the most recent `*` needs to take another character.
bool MatchesPattern(std::string_view pattern, std::string_view name) {
  size_t in_pattern = 0;
  size_t after_star = 0;
  size_t star_end = 0;  // in `name`
  for (size_t in_name = 0; in_name < name.size();) {
    const char wanted = in_pattern < pattern.size() ? pattern[in_pattern] : '\0';
    ++in_pattern;
    if (wanted == '*') {
      after_star = in_pattern;
      star_end = in_name;
    } else if (wanted == '?' || wanted == name[in_name]) {
      ++in_name;
    } else if (after_star > 0) {
      in_pattern = after_star;
      in_name = ++star_end;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == std::string_view::npos;
}

}  // namespace

bool MatchesAny(const TopicPatterns& patterns, std::string_view name) {
  return std::any_of(patterns.begin(), patterns.end(),
                     [name](const std::string& pattern) { return MatchesPattern(pattern, name); });
}

bool IsExemptFromPolicies(std::string_view topic) {
  return std::ranges::find(kExemptTopics, topic) != kExemptTopics.end();
}

void VisitSelected(const TopicPolicy& policy, const TopicsImage& topics,
                   absl::FunctionRef<bool(const Topic&)> visit) {
  std::set<std::string_view> prefixes;
  for (const std::string& pattern : policy.topics()) {
    prefixes.insert(LiteralPrefix(pattern));
  }
  std::optional<std::string_view> visited;
  for (const std::string_view prefix : prefixes) {
    if (visited.has_value() && prefix.starts_with(*visited)) {
      continue;
    }
    visited = prefix;
    for (auto at = topics.by_name.lower_bound(prefix);
         at != topics.by_name.end() && at->key.starts_with(prefix); ++at) {
      if (Selects(policy, at->key) && !IsExemptFromPolicies(at->key) &&
          !visit(*topics.Find(at->value.id))) {
        return;
      }
    }
  }
}

int32_t CountSelected(const TopicPolicy& policy, const TopicsImage& topics) {
  int32_t count = 0;
  VisitSelected(policy, topics, [&count](const Topic& /*topic*/) {
    ++count;
    return true;
  });
  for (const std::string_view name : kExemptTopics) {
    count += policy.protect() && topics.Find(name) != nullptr && Selects(policy, name) ? 1 : 0;
  }
  return count;
}

}  // namespace kvorum
