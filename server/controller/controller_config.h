#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/commands/access/authorization.h"
#include "server/commands/common/command.h"
#include "server/commands/requests/request_expiry.h"
#include "server/controller/broker_network.h"

namespace kvorum::controller {

// Settings of the active controller. Names and defaults of the keys: config/server_config.h.
struct ControllerConfig {
  AccessPolicy access;  // by which requests are judged
  CommandPolicy policy;
  MetadataLimits limits;
  BudgetRegistry* budgets = nullptr;  // optional; set by NodeRunner
  Duration broker_session_timeout = std::chrono::milliseconds(9000);
  BrokerNetwork* broker_network = nullptr;  // null: gRPC brokers are not fenced early
  // A NoOp record after this long without any; zero: never. Keeps the committed end moving.
  Duration max_idle_interval = std::chrono::milliseconds(500);
  // How often partitions get their preferred leader back, zero: never; and how many at a time.
  Duration leader_balance_interval = std::chrono::seconds(300);
  size_t leader_balance_max_changes = 1'000;
  // How often leaders are elected uncleanly, zero: never; as many at a time.
  Duration unclean_election_interval = std::chrono::seconds(300);
  Duration default_command_timeout = std::chrono::seconds(30);
  // The metadata level of a new cluster. With 0, the leader neither writes nor raises a level,
  // which suits tests that count records.
  int32_t bootstrap_metadata_level = 0;
  bool accepts_upgrade_changes = false;  // see CheckRaiseKeepsMeaning
  // More pending replies are refused, or twice as many for broker reports. The listeners' budgets
  // are fair among owners, so this default is above their sum.
  size_t max_pending_replies = 100'000;
  int32_t tenant_slice = 1'000;  // keys that the leader changes for one tenant in one step
  // Returns when the server certificate of this name expires, or nullopt if it cannot be loaded. It
  // is null without an etcd listener.
  std::function<std::optional<int64_t>(const std::string&)> port_certificate_expiry_ms = nullptr;
  RequestRetention requests;
  size_t max_recent_changes = 100'000;  // known to if_unchanged_since; some 100 bytes each
  size_t max_applied_waits = 5'000;     // writes that wait for brokers; more of these are shed
  size_t max_lock_waits = 5'000;        // calls that wait for locks; likewise
};

}  // namespace kvorum::controller
