#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/integration/test_util.h"

namespace kvorum::testing {

// A fixture that saves a backup of one cluster and restores it into another.
class RestoreFixture : public ::testing::Test {
 protected:
  RestoreFixture();

  static ClusterOptions OnEmptyDisks();
  static CommandResult Kvorumctl(const std::string& endpoints, std::vector<std::string> args);
  // Returns whether the controller is still waiting to join a cluster.
  static bool IsWaiting(const Cluster& cluster, int index);
  // Starts all controllers of an OnEmptyDisks cluster. Fails fatally unless they wait to join.
  static void StartWaiting(Cluster& cluster);

  // These run `backup save` into file_, and `cluster init --from-backup` from that file.
  CommandResult Save(const Cluster& cluster, std::vector<std::string> more = {}) const;
  CommandResult Restore(const Cluster& cluster, std::vector<std::string> more = {}) const;

  TemporaryDirectory directory_;
  const std::string file_;
};

}  // namespace kvorum::testing
