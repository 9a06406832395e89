#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <vector>

#include "client/flags/command_line.h"
#include "kvorum/v1/kafka.pb.h"

namespace kvorum::client::cli {

// Adds the flags that `kafka hand-back` and `kafka export` share. `overrides` must outlive the
// parse.
inline void AddHandBackFlags(CLI::App& command, v1::HandBackOverrides& overrides) {
  command
      .add_option_function<std::vector<int32_t>>(
          "--stopped-brokers",
          [&overrides](const std::vector<int32_t>& ids) {
            overrides.mutable_stopped_brokers()->Add(ids.begin(), ids.end());
          },
          "Confirm that these brokers are stopped, for example 4,5")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(AtLeast(0));
  command.add_flag_callback(
      "--allow-empty-cluster", [&overrides] { overrides.set_allow_empty_cluster(true); },
      "Continue although the cluster is new and has no topics");
  command.add_flag_callback(
      "--allow-empty-leaders", [&overrides] { overrides.set_allow_empty_leaders(true); },
      "Continue although KRaft may elect replicas that have lost their records");
}

}  // namespace kvorum::client::cli
