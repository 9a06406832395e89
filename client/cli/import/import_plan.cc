#include "client/cli/import/import_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/common/text/utf8.h"

namespace kvorum::client::cli {
namespace {

constexpr size_t kMaxEntryKeySize = 512;  // see entry.proto

// Returns true if `key` contains C0, DEL or C1. UTF-8 encodes C1 as 0xc2 and a byte below 0xa0.
bool HasControlCharacter(const std::string& key) {
  return std::any_of(key.begin(), key.end(), [](uint8_t c) { return c < 0x20 || c == 0x7f; }) ||
         std::adjacent_find(key.begin(), key.end(), [](uint8_t a, uint8_t b) {
           return a == 0xc2 && b < 0xa0;
         }) != key.end();
}

void PlanForeignKey(const ImportArgs& args, const std::string& key, const ForeignKey& foreign,
                    ImportPlan& plan) {
  const auto [at, is_first] = plan.steps.try_emplace(key);
  const std::string unfit =
      is_first ? WhyUnfit(key, foreign.value, args.limits) : "the dump has it twice";
  if (foreign.is_ephemeral && is_first) {
    at->second = {ImportAction::kSkip, "it is ephemeral, so its owner must write it again"};
  } else if (!unfit.empty()) {
    at->second = {args.skips_unfit ? ImportAction::kSkip : ImportAction::kUnfit, unfit};
    plan.changes.erase(key);
  } else {
    plan.changes[key] = foreign.value;
  }
}

// Plans an existing entry whose source key is skipped. An earlier import may have written it, and
// it must not keep a value that the source no longer has.
void PlanSkippedEntry(const ImportArgs& args, const v1::Entry& entry,
                      const std::string& source_value, ImportPlan& plan) {
  ImportStep& step = plan.steps[entry.key()];
  const bool is_stale = entry.value() != source_value;
  if (args.prunes || (is_stale && args.overwrites)) {
    step = {ImportAction::kDelete, "the key is skipped: " + step.why};
    plan.changes[entry.key()] = std::nullopt;
  } else if (is_stale) {
    step = {ImportAction::kConflict,
            "the entry has another value, and the key is skipped: " + step.why};
  }
}

void PlanPresentEntry(const ImportArgs& args, const v1::Entry& entry, ImportPlan& plan) {
  const std::string& key = entry.key();
  const auto change = plan.changes.find(key);
  if (change == plan.changes.end()) {
    if (args.prunes && (args.strips_prefix || key.starts_with(args.prefix)) &&
        !plan.steps.contains(key) && !LivesWithSession(entry)) {
      plan.steps[key] = {ImportAction::kDelete, "the dump does not have it"};
      plan.changes[key] = std::nullopt;
    }
    return;
  }
  ImportStep& step = plan.steps[key];
  if (LivesWithSession(entry)) {
    step = {ImportAction::kConflict, "the entry is ephemeral"};
  } else if (change->second == entry.value() && !entry.has_expires_in()) {
    step = {ImportAction::kSame, ""};
  } else {
    step = {
        args.overwrites ? ImportAction::kUpdate : ImportAction::kConflict,
        entry.has_expires_in() ? "the entry has a time to live" : "the entry has another value"};
  }
  if (step.action != ImportAction::kUpdate) {
    plan.changes.erase(change);
  }
}

std::string FindExcess(const EntryChanges& changes, const v1::ListEntriesResponse& present,
                       const ImportLimits& limits) {
  int64_t count = 0;
  int64_t bytes = 0;
  int64_t present_bytes = 0;
  for (const v1::Entry& entry : present.entries()) {
    const int64_t size = std::ssize(entry.key()) + std::ssize(entry.value());
    present_bytes += size;
    if (!changes.contains(entry.key())) {
      ++count;
      bytes += size;
    }
  }
  for (const auto& [key, value] : changes) {
    if (value.has_value()) {
      ++count;
      bytes += std::ssize(key) + std::ssize(*value);
    }
  }
  const int64_t added_count = count - present.entries_size();
  if (added_count > limits.free_entries || bytes - present_bytes > limits.free_bytes) {
    return fmt::format(
        "the store would grow by {} entries of {} bytes, but its limit allows {} more entries and "
        "{} more bytes",
        added_count, bytes - present_bytes, limits.free_entries, limits.free_bytes);
  }
  // A limit below the current use refuses only growth.
  return count <= std::max<int64_t>(limits.max_entries, present.entries_size()) &&
                 bytes <= std::max(limits.max_bytes, present_bytes)
             ? ""
             : fmt::format(
                   "the namespace would have {} entries of {} bytes, but the limit is {} entries "
                   "of {} bytes",
                   count, bytes, limits.max_entries, limits.max_bytes);
}

}  // namespace

std::optional<std::string> ImportArgs::EntryKeyOf(const std::string& foreign) const {
  if (!foreign.starts_with(prefix)) {
    return std::nullopt;
  }
  return foreign.substr(strips_prefix ? prefix.size() : 0);
}

std::string WhyUnfit(const std::string& key, const std::string& value, const ImportLimits& limits) {
  if (key.empty() || key.size() > kMaxEntryKeySize) {
    return fmt::format("its key has {} bytes, not 1 to {}", key.size(), kMaxEntryKeySize);
  }
  if (!IsUtf8(key) || HasControlCharacter(key)) {
    return "its key is not UTF-8, or has a control character";
  }
  return std::ssize(value) > limits.max_value_bytes
             ? fmt::format("its value has {} bytes, more than {}", value.size(),
                           limits.max_value_bytes)
             : "";
}

bool LivesWithSession(const v1::Entry& entry) {
  return entry.has_owner() || !entry.session_id().empty();
}

int64_t ImportPlan::Count(ImportAction action) const {
  return std::count_if(steps.begin(), steps.end(),
                       [action](const auto& step) { return step.second.action == action; });
}

ImportPlan PlanImport(const ImportArgs& args, const ForeignDump& dump,
                      const v1::ListEntriesResponse& present) {
  ImportPlan plan;
  std::map<std::string, const std::string*> skipped_values;
  for (const ForeignKey& foreign : dump.keys) {
    if (const std::optional<std::string> key = args.EntryKeyOf(foreign.key)) {
      PlanForeignKey(args, *key, foreign, plan);
      if (plan.steps[*key].action == ImportAction::kSkip) {
        skipped_values[*key] = &foreign.value;
      }
    }
  }
  for (const v1::Entry& entry : present.entries()) {
    const auto skipped = skipped_values.find(entry.key());
    if (skipped != skipped_values.end() && !LivesWithSession(entry)) {
      PlanSkippedEntry(args, entry, *skipped->second, plan);
    } else {
      PlanPresentEntry(args, entry, plan);
    }
  }
  plan.excess = FindExcess(plan.changes, present, args.limits);
  return plan;
}

}  // namespace kvorum::client::cli
