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

// Which records a watch shows. The controller filters where it can, which it cannot for commits of
// the past; so each record is judged here as well. Owned by the watch; one thread at a time.
class WatchSelection {
 public:
  explicit WatchSelection(const SelectionArgs& args);

  bool is_all() const { return kinds_.empty(); }
  v1::SubscribeFilter ToFilter() const;
  // For a stream without that filter: partitions name their topic by its id alone.
  std::optional<CallError> LookUpTopics(const CommandContext& context);
  // Must see the records in order: it learns the ids of new topics from them.
  bool Takes(const v1::MetadataRecord& record);

 private:
  std::set<std::string> kinds_;  // as filters spell them
  const std::set<std::string> topics_;
  std::optional<std::set<std::string>> topic_ids_;  // absent: the controller selects partitions
  const bool is_by_key_;
  const std::string prefix_;
  const std::string namespace_;
};

}  // namespace kvorum::client::cli
