#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "kvorum/v1/balance.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Produces a BalanceRecord, or no record if nothing changes.
absl::StatusOr<CommandResult<v1::AlterBalanceResponse>> Execute(
    const CommandContext& context, const v1::AlterBalanceRequest& request);

// Applies the effect that an accepted `change` has on the outcome.
void UpdateOutcome(const v1::BalanceChange& change, v1::BalanceOutcome& outcome);

// Pausing and cancelling must work while disks are full.
inline bool MayGrow(const v1::AlterBalanceRequest& request, const MetadataImage&) {
  return request.change().action() != v1::BalanceChange::ACTION_PAUSE &&
         request.change().action() != v1::BalanceChange::ACTION_CANCEL;
}

// These need nothing beyond the rule of their method.
inline void AppendPermissions(const v1::AlterBalanceRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DescribeBalanceRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::CheckStopRequest&, RequiredPermissions&) {}

// Returns the message for `brokers` that prevent a rebalance because they lack a rack.
std::string MissingRacksText(const BrokerList& brokers);

}  // namespace kvorum
