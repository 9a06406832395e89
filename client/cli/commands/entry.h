#pragma once

#include <string>

#include "client/cli/cli.h"

// The parts of `kvorumctl entry` that its files share.
namespace kvorum::client::cli {

// Each of these adds verbs to the noun `entry`.
void AddEntryGetCommand(CLI::App& entry, CommandContext& context);
void AddEntryListCommand(CLI::App& entry, CommandContext& context);
void AddDeleteRangeCommand(CLI::App& entry, CommandContext& context);

void AddNamespaceOption(CLI::App& command, std::string& name_space);
void AddListLimitOption(CLI::App& command, int& limit);

// Returns the first `limit` namespaces, with the store's use and the changed limits.
Result<v1::ListEntryNamespacesResponse> ListNamespaces(const CommandContext& context, int limit);

}  // namespace kvorum::client::cli
