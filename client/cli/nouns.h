#pragma once

#include <algorithm>
#include <iterator>

#include "client/cli/cli.h"
#include "kvorum/v1/maintenance.pb.h"

namespace kvorum::client::cli {

struct Noun {
  void (*add_verbs)(CLI::App&, CommandContext&);
  v1::ThingKind shows = v1::THING_KIND_UNSPECIFIED;
};

// Declares and calls the function that registers a noun's verbs.
#define KVORUM_VERBS(add)                      \
  [](CLI::App& app, CommandContext& context) { \
    void add(CLI::App&, CommandContext&);      \
    add(app, context);                         \
  }

// The only list of kvorumctl's commands, in help order. An entry that adds verbs to another entry's
// noun must come after it.
constexpr Noun kNouns[] = {
    {KVORUM_VERBS(AddStatusCommand), v1::THING_KIND_LEADER},
    {KVORUM_VERBS(AddQuorumCommands), v1::THING_KIND_VOTERS},
    {KVORUM_VERBS(AddClusterCommands)},
    {KVORUM_VERBS(AddRestoreCommands)},
    {KVORUM_VERBS(AddKafkaCommands)},
    {KVORUM_VERBS(AddKafkaHandBackCommand)},
    {KVORUM_VERBS(AddKafkaImportCommand)},
    {KVORUM_VERBS(AddKafkaRecoverCommand)},
    {KVORUM_VERBS(AddSnapshotCommands)},
    {KVORUM_VERBS(AddBackupCommands)},
    {KVORUM_VERBS(AddBrokerCommands), v1::THING_KIND_BROKER},
    {KVORUM_VERBS(AddBrokerCheckCommand)},
    {KVORUM_VERBS(AddCanStopCommand)},
    {KVORUM_VERBS(AddTopicCommands), v1::THING_KIND_TOPIC},
    {KVORUM_VERBS(AddTopicOwnerCommand)},
    {KVORUM_VERBS(AddPartitionCommands), v1::THING_KIND_PARTITION},
    {KVORUM_VERBS(AddReassignCommands)},
    {KVORUM_VERBS(AddPartitionOwnerCommands)},
    {KVORUM_VERBS(AddNodeCommands)},
    {KVORUM_VERBS(AddBalanceCommands), v1::THING_KIND_BALANCE},
    {KVORUM_VERBS(AddEntryCommands), v1::THING_KIND_ENTRY},
    {KVORUM_VERBS(AddEntryLimitCommands), v1::THING_KIND_ENTRY_LIMITS},
    {KVORUM_VERBS(AddImportCommand)},
    {KVORUM_VERBS(AddSessionCommands)},
    {KVORUM_VERBS(AddLockCommands)},
    {KVORUM_VERBS(AddTenantCommands), v1::THING_KIND_TENANT},
    {KVORUM_VERBS(AddTenantTopCommand)},
    {KVORUM_VERBS(AddTenantUsageCommand)},
    {KVORUM_VERBS(AddTenantHistoryCommand)},
    {KVORUM_VERBS(AddTenantUndoCommand)},
    {KVORUM_VERBS(AddTenantImportCommand)},
    {KVORUM_VERBS(AddTenantExportCommand)},
    {KVORUM_VERBS(AddTenantMoveCommand)},
    {KVORUM_VERBS(AddTenantFreezeCommands)},
    {KVORUM_VERBS(AddConfigCommands), v1::THING_KIND_CONFIG},
    {KVORUM_VERBS(AddQuotaCommands), v1::THING_KIND_QUOTA},
    {KVORUM_VERBS(AddPolicyCommands), v1::THING_KIND_POLICY},
    {KVORUM_VERBS(AddAclCommands), v1::THING_KIND_ACL},
    {KVORUM_VERBS(AddAclBlockCommands), v1::THING_KIND_BLOCK},
    {KVORUM_VERBS(AddCredentialCommands), v1::THING_KIND_CREDENTIAL},
    {KVORUM_VERBS(AddFeatureCommands), v1::THING_KIND_FEATURE},
    {KVORUM_VERBS(AddProducerIdCommands), v1::THING_KIND_PRODUCER_IDS},
    {KVORUM_VERBS(AddCommitCommand)},
    {KVORUM_VERBS(AddWatchCommand)},
    {KVORUM_VERBS(AddHistoryCommand)},
    {KVORUM_VERBS(AddTlsCommands)},
    {KVORUM_VERBS(AddWhoAmICommand)},
    {KVORUM_VERBS(AddBundleCommand)},
    {KVORUM_VERBS(AddBenchCommand)},
    {KVORUM_VERBS(AddContextCommands)},
    {KVORUM_VERBS(AddCompletionCommand)},
};

#undef KVORUM_VERBS

static_assert(std::count_if(std::begin(kNouns), std::end(kNouns),
                            [](const Noun& noun) {
                              return noun.shows != v1::THING_KIND_UNSPECIFIED;
                            }) == v1::ThingKind_MAX,
              "each ThingKind has a noun that shows it");

}  // namespace kvorum::client::cli
