#include "server/cmd/manual.h"

namespace kvorum {
namespace {

// Every command needs an example, and a test parses them all. The top-level page shows the first
// example of the first four commands.
constexpr char kExamples[] = R"(
# Try Kvorum with one controller on localhost:7400
kvorumd dev
# Also serve etcd's API, on port 2379
kvorumd dev --etcd
# Test a broker against three controllers with injected faults
kvorumd dev --controllers 3 --trouble 1

# Start controller 1. With an empty data directory, it waits for 'kvorumctl cluster init'
kvorumd run --node-id 1 --data-dir /var/lib/kvorum/data
# Read the settings from a file
kvorumd run --config /etc/kvorum/kvorumd.toml

# Check a settings file and print the effective values
kvorumd config --config /etc/kvorum/kvorumd.toml

# Check a data directory for corruption
kvorumd verify --data-dir /var/lib/kvorum/data

# Use as a readiness probe
kvorumd check ready

# Prepare the only voter of a new cluster, with a directory id from 'kvorumd random-id'
kvorumd format --data-dir /var/lib/kvorum/data --cluster-id prod --node-id 1 \
    --initial-voters 1@c1:7401:3f2b8c1e-7a54-4d09-9e61-0c5d2a7b4f18

# Generate a directory id
kvorumd random-id

# Print the log as JSON
kvorumd dump-log --data-dir /var/lib/kvorum/data --output json

# Summarize the newest snapshot
kvorumd dump-snapshot --data-dir /var/lib/kvorum/data --summary

# Find out which of two surviving directories has the most complete log
kvorumd recover inspect --data-dir /mnt/copy-1 --data-dir /mnt/copy-2
# Make the node with that log the only voter
kvorumd recover apply --data-dir /var/lib/kvorum/data --yes-lose-data

# Write a snapshot for a static KRaft quorum
kvorumd kafka export --data-dir /mnt/copy-1 --data-dir /mnt/copy-2 --output-dir . --static-quorum
# Let an exported node start again
kvorumd kafka cancel-export --data-dir /var/lib/kvorum/data
# Prepare the only controller of a new Kafka cluster
kvorumd kafka format --config controller.properties --cluster-id prod --standalone
# Check a controller while KRaft still runs
kvorumd kafka check controller.properties
# Run in its place, and serve metrics
kvorumd kafka start controller.properties --override kvorum.http-listener=0.0.0.0:9404
# Let a controller that missed a hand-back run KRaft again
kvorumd kafka release controller.properties

# Print the metadata directory of a controller
kvorumd kafka directory controller.properties

# Ask which program a launcher must start for this node
kvorumd kafka choose server.properties --enabled true

# Print the version
kvorumd version

# Print the help of a subcommand
kvorumd help recover apply
)";

}  // namespace

const client::cli::Manual& KvorumdManual() {
  static const client::cli::Manual manual{
      .groups = {{"Controller commands", {"run", "dev", "config", "check"}},
                 {"Offline commands",
                  {"format", "verify", "recover", "dump-log", "dump-snapshot", "kafka"}}},
      .examples = kExamples,
      .footer =
          "Run 'kvorumd help COMMAND' for a command's options. Use kvorumctl to manage a cluster.",
      .command_footer = "",
      .equivalents = {{"start", "run"}, {"serve", "run"}}};
  return manual;
}

}  // namespace kvorum
