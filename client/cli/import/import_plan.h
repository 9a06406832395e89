#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/cli/import/dump.h"
#include "client/cli/import/entry_writer.h"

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
  std::string follow;  // a command; empty: the dump is all
  std::string until;   // a key of etcd

  // The key of the entry for a key of the other store; nullopt: it is not imported.
  std::optional<std::string> EntryKeyOf(const std::string& foreign) const;
};

// Why no entry can have this key and value; empty: one can.
std::string WhyUnfit(const std::string& key, const std::string& value);

enum class ImportAction { kCreate, kUpdate, kDelete, kSame, kSkip, kConflict, kUnfit };

struct ImportStep {
  ImportAction action = ImportAction::kCreate;
  std::string why;
};

// What it takes to make the entries equal to a dump. It is made anew from what is there, so an
// import that was stopped goes on without a state of its own. Plain value.
struct ImportPlan {
  std::map<std::string, ImportStep> steps;  // by key
  EntryChanges changes;
  std::string excess;  // which limit of a namespace the result is beyond; empty: none

  int64_t Count(ImportAction action) const;
};

// `present`: all entries of the namespace. Pure.
ImportPlan PlanImport(const ImportArgs& args, const ForeignDump& dump,
                      const v1::ListEntriesResponse& present);

// Whether `entry` goes with a broker's or a client's session; an import leaves those alone.
bool LivesWithSession(const v1::Entry& entry);

}  // namespace kvorum::client::cli
