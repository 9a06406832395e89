#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/cli/import/dump.h"
#include "client/cli/import/entry_writer.h"
#include "client/cli/import/import_limits.h"

namespace kvorum::client::cli {

struct ImportArgs {
  std::string file;
  std::string name_space;
  std::string prefix;
  bool strips_prefix = false;
  bool overwrites = false;
  bool prunes = false;
  bool skips_unfit = false;
  bool is_dry_run = false;
  bool yes = false;
  std::string follow;   // the watch command; empty to import only the dump
  std::string until;    // an etcd key
  ImportLimits limits;  // read from the cluster

  // Returns the entry key for a key of the other store, or nullopt if it is not imported.
  std::optional<std::string> EntryKeyOf(const std::string& foreign) const;
};

// Returns why the key or value is invalid for an entry, or an empty string if both are valid.
std::string WhyUnfit(const std::string& key, const std::string& value, const ImportLimits& limits);

enum class ImportAction { kCreate, kUpdate, kDelete, kSame, kSkip, kConflict, kUnfit };

struct ImportStep {
  ImportAction action = ImportAction::kCreate;
  std::string why;
};

// The changes that make the entries match a dump. The plan is computed from the current entries on
// each run, so an interrupted import can resume without saved state.
struct ImportPlan {
  std::map<std::string, ImportStep> steps;  // by key
  EntryChanges changes;
  std::string excess;  // the namespace limit that would be exceeded, or empty

  int64_t Count(ImportAction action) const;
};

// Computes the plan without side effects. `present` must hold all entries of the namespace.
ImportPlan PlanImport(const ImportArgs& args, const ForeignDump& dump,
                      const v1::ListEntriesResponse& present);

// Returns true if a broker or client session owns `entry`. An import never changes such entries.
bool LivesWithSession(const v1::Entry& entry);

}  // namespace kvorum::client::cli
