#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/cli.h"
#include "kvorum/v1/stream.pb.h"

namespace kvorum::client::cli {

struct SelectionArgs {
  std::vector<std::string> kinds;
  std::vector<std::string> topics;
  std::optional<std::string> prefix;
  std::optional<std::string> name_space;
};

void AddSelectionFlags(CLI::App& watch, SelectionArgs& args);

// Selects the records that `watch` shows. The controller cannot filter past commits, so every
// record is also checked here. Use from one thread at a time.
class WatchSelection {
 public:
  explicit WatchSelection(const SelectionArgs& args);

  bool is_all() const { return kinds_.empty(); }
  v1::SubscribeFilter ToFilter() const;
  // Resolves the topic ids for an unfiltered stream, because partition records have no topic name.
  std::optional<CallError> LookUpTopics(const CommandContext& context);
  // Returns true if `record` is selected. Records must be passed in order, because the ids of new
  // topics are learned from them.
  bool Takes(const v1::MetadataRecord& record);

 private:
  std::set<std::string> kinds_;  // in the spelling of SubscribeFilter
  const std::set<std::string> topics_;
  std::optional<std::set<std::string>> topic_ids_;  // absent if the controller filters
  const bool is_by_key_;
  const std::string prefix_;
  const std::string namespace_;
};

}  // namespace kvorum::client::cli
