#pragma once

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Declares and calls the function by which the file of a noun adds its verbs.
#define KVORUM_NOUN(add)                \
  void add(CLI::App&, CommandContext&); \
  add(app, context)

// The only list of kvorumctl's commands, in the order of its help. A file that adds verbs to the
// noun of another file stands behind that one.
inline void AddNouns(CLI::App& app, CommandContext& context) {
  KVORUM_NOUN(AddStatusCommand);
  KVORUM_NOUN(AddQuorumCommands);
  KVORUM_NOUN(AddClusterCommands);
  KVORUM_NOUN(AddRestoreCommands);
  KVORUM_NOUN(AddSnapshotCommands);
  KVORUM_NOUN(AddBackupCommands);
  KVORUM_NOUN(AddBrokerCommands);
  KVORUM_NOUN(AddBrokerCheckCommand);
  KVORUM_NOUN(AddTopicCommands);
  KVORUM_NOUN(AddPartitionCommands);
  KVORUM_NOUN(AddEntryCommands);
  KVORUM_NOUN(AddImportCommand);
  KVORUM_NOUN(AddSessionCommands);
  KVORUM_NOUN(AddLockCommands);
  KVORUM_NOUN(AddConfigCommands);
  KVORUM_NOUN(AddQuotaCommands);
  KVORUM_NOUN(AddAclCommands);
  KVORUM_NOUN(AddCredentialCommands);
  KVORUM_NOUN(AddFeatureCommands);
  KVORUM_NOUN(AddProducerIdCommands);
  KVORUM_NOUN(AddCommitCommand);
  KVORUM_NOUN(AddWatchCommand);
  KVORUM_NOUN(AddHistoryCommand);
  KVORUM_NOUN(AddTlsCommands);
  KVORUM_NOUN(AddWhoAmICommand);
  KVORUM_NOUN(AddBundleCommand);
  KVORUM_NOUN(AddBenchCommand);
  KVORUM_NOUN(AddContextCommands);
  KVORUM_NOUN(AddCompletionCommand);
}

#undef KVORUM_NOUN

}  // namespace kvorum::client::cli
