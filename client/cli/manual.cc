#include "client/cli/manual.h"

namespace kvorum::client::cli {
namespace {

// Every command needs an example, and a test parses them all. Put common options after the command.
// The top-level page shows the first example of the first four commands.
constexpr char kExamples[] = R"(
# Check the health of a cluster
kvorumctl status --endpoints c1:7400,c2:7400,c3:7400
# Wait until it is safe to restart the next controller
kvorumctl status --until-tolerates 1 --timeout 2m

# Create a topic with 6 partitions of 3 replicas each
kvorumctl topic create orders -p 6 -r 3
# Create a compacted topic unless it exists
kvorumctl topic create users --config cleanup.policy=compact --if-not-exists
# List the topics whose names begin with "orders"
kvorumctl topic list --prefix orders
# Show the leader and replicas of each partition
kvorumctl topic describe orders
# Delete two topics
kvorumctl topic delete orders users
# Check a deletion without applying it
kvorumctl topic delete orders --dry-run
# Increase the number of partitions to 12
kvorumctl topic grow orders --partitions 12
# Add 3 partitions
kvorumctl topic add-partitions orders --num 3
# Give each partition three replicas, and wait for the copies
kvorumctl topic set-replicas orders 3 --wait finished
# Find the node that serves a key
kvorumctl topic owner carts customer-17

# Write a key
kvorumctl entry put config/mode fast --namespace app
# Replace a value only if it is still at version 42
kvorumctl entry put config/rules --value-file rules.json --expected-version 42
# Write a key that is deleted after an hour
kvorumctl entry put jobs/17 running --ttl 1h
# Read several keys with their statistics
kvorumctl entry get config/mode config/rules --stats
# Print only the value
kvorumctl entry get config/mode --namespace app --raw
# List the keys under a prefix
kvorumctl entry list --namespace app --prefix config/ --keys-only
# List the last ten keys of a range
kvorumctl entry list --prefix ledgers/ --end ledgers/0500 --reverse --limit 10
# Count the direct children of a prefix
kvorumctl entry list --prefix tenants/ --delimiter / --count
# Delete a key
kvorumctl entry delete config/mode --namespace app
# Delete all keys under a prefix
kvorumctl entry delete --prefix config/ --namespace app --yes
# Delete a range in one commit
kvorumctl entry delete-range --prefix ledgers/ --end ledgers/0042 --yes
# Show the size and limits of each namespace
kvorumctl entry namespaces
# List the limits that differ from the defaults
kvorumctl entry limit
# Let a namespace hold more
kvorumctl entry limit --namespace app --max-entries 500000 --max-bytes 200MiB
# Restore the default limit of the whole store
kvorumctl entry limit --store --max-bytes default
# Preview the import of a dump from 'etcdctl get --prefix /app/ -w json'
kvorumctl entry import dump.json --namespace app --dry-run
# Import the dump, then copy changes until /app/switched is written in etcd
kvorumctl entry import dump.json --namespace app \
    --follow 'etcdctl watch --prefix /app/' --until /app/switched

# Back up all metadata
kvorumctl backup save prod.backup
# Verify a backup without a cluster
kvorumctl backup check prod.backup

# Create a cluster from three new controllers
kvorumctl cluster init --cluster-id prod --endpoints c1:7400,c2:7400,c3:7400
# Restore a backup on three new controllers
kvorumctl cluster init --from-backup prod.backup --endpoints c1:7400,c2:7400,c3:7400 --timeout 5m
# Take over running Kafka brokers, with a file from 'kvorumctl kafka import'
kvorumctl cluster init --from-backup kraft.backup --take-over --endpoints c1:7400,c2:7400,c3:7400
# Check which cluster each controller belongs to
kvorumctl cluster describe --endpoints c1:7400,c2:7400,c3:7400
# Let brokers become active after a restore
kvorumctl cluster resume
# Reopen the Kafka listener after a restore, once all Kafka brokers are stopped
kvorumctl cluster resume --brokers-stopped

# Show the leader and the lag of each controller
kvorumctl quorum describe
# Add controller 4, which was started with an empty data directory
kvorumctl quorum add-voter 4 --at c4:7400
# Preview the removal of controller 3
kvorumctl quorum remove-voter 3
# Remove it
kvorumctl quorum remove-voter 3 --yes
# Record the new address of controller 2
kvorumctl quorum update-voter 2 --controller-endpoint c2.example.com:7401
# Make controller 2 the leader
kvorumctl quorum transfer-leadership 2
# Make controller 3 a voter again after restarting it with an empty data directory
kvorumctl quorum replace-disk 3 --at c3:7400

# Create a snapshot on each of three controllers
kvorumctl snapshot make --endpoints c1:7400,c2:7400,c3:7400

# Show the current and supported levels
kvorumctl feature list
# Enable a new metadata level after upgrading all controllers
kvorumctl feature upgrade metadata.version=13
# Check whether a feature can return to a lower level
kvorumctl feature downgrade eligible.leader.replicas.version=0 --dry-run

# Prepare a cluster for Kafka 4.1 brokers
kvorumctl kafka enable --release 4.1 --min-insync-replicas 2
# Print the settings for a broker's server.properties
kvorumctl kafka broker-config
# List the obstacles to a move from KRaft
kvorumctl kafka import --check --config controller.properties /mnt/copy-1
# Turn the directories of stopped KRaft controllers into a backup
kvorumctl kafka import --config controller.properties --to kraft.backup c1 c2 c3
# Rebuild empty controllers from copies of two brokers' metadata directories
kvorumctl kafka recover broker-1 broker-2
# See what a return to KRaft would leave behind
kvorumctl kafka hand-back --dry-run

# List all brokers
kvorumctl broker list
# Find brokers that are behind on metadata
kvorumctl broker lag
# Show broker 3
kvorumctl broker describe 3
# Move leaderships off broker 3 before maintenance
kvorumctl broker drain 3
# Fail if the broker still leads a partition afterwards
kvorumctl broker drain 3 --require-empty
# Drain broker 3 only if it can stop now
kvorumctl broker drain 3 --if-safe
# Check that brokers 3 and 4 can stop together
kvorumctl broker can-stop 3 4
# Print the batches for a rolling restart
kvorumctl broker can-stop --plan
# Move all replicas off broker 3
kvorumctl broker remove 3 --wait finished
# Return broker 3 to service
kvorumctl broker undrain 3
# Remove broker 3 after moving its replicas
kvorumctl broker unregister 3
# Run your own broker against 'kvorumd dev --trouble 1' and check its behavior
kvorumctl broker check --id 1 -- ./my-broker --id 1

# Show the progress and each broker's load
kvorumctl balance status
# Show what a rebalance would move
kvorumctl balance run --dry-run
# Fill a new broker
kvorumctl balance run --wait finished
# Replace lost brokers and fill new ones automatically
kvorumctl balance set --heal-after 30m --on-new-broker on --rate 100MB/s
# Start no further moves
kvorumctl balance pause
# Continue after a pause
kvorumctl balance resume
# Drop all goals, and wait until the running moves are reverted
kvorumctl balance cancel --wait finished

# List the partitions that lack in-sync replicas
kvorumctl partition list --under-replicated
# Return the leaderships of a topic to its preferred replicas
kvorumctl partition elect orders
# List the leaders that an unclean election would choose for all offline partitions
kvorumctl partition elect --all --unclean --dry-run
# Move partition 0 of a topic to brokers 4, 5 and 6
kvorumctl partition reassign orders:0=4,5,6
# Plan moves that empty broker 3
kvorumctl partition reassign --propose --without 3 -o json > moves.json
# Apply the plan, keep a way back, and wait until all replicas are copied
kvorumctl partition reassign --file moves.json --rollback-file undo.json --wait finished
# Cancel a move
kvorumctl partition reassign orders:0 --cancel
# Show the progress of running moves
kvorumctl partition reassignments
# Wait for them for at most an hour
kvorumctl partition reassignments --wait finished --timeout 1h
# Take partition 7 of an exclusive topic out of service
kvorumctl partition park carts 7
# Let nodes serve it again
kvorumctl partition release carts 7
# Move it to the node with this name
kvorumctl partition move carts 7 --to carts-7d9f-x2k4q

# Report the crash of a node whose option 'witness' names this socket
kvorumctl node witness /run/kvorum/witness.sock --tls-directory certs/carts

# Show the configs that are set for a topic
kvorumctl config get --topic orders
# Keep a topic's records for seven days
kvorumctl config set --topic orders retention.ms=7d
# Return to the default retention
kvorumctl config unset --topic orders retention.ms

# List the policies with their rules
kvorumctl policy list
# Show one policy
kvorumctl policy get production
# Require three replicas, and forbid deletion
kvorumctl policy set production --topics 'prod.*' --min-replicas 3 --protect
# Log the topics that keep records for more than 30 days
kvorumctl policy set retention --config 'retention.ms<=30d' --warn
# Remove a policy and its protection
kvorumctl policy delete production
# Find the existing topics that violate a policy
kvorumctl policy check
# List the quotas of all users
kvorumctl quota list --user '*'
# Limit a user to producing 1 MiB per second
kvorumctl quota set --user alice producer_byte_rate=1MiB
# Remove that limit
kvorumctl quota unset --user alice producer_byte_rate

# Allocate a block of ids to broker 1, whose epoch is 42
kvorumctl producer-id allocate --broker 1 --broker-epoch 42

# Run a job on at most one machine at a time
kvorumctl lock nightly-report -- ./report.sh
# Skip the job if it is already running
kvorumctl lock nightly-report --try -- ./report.sh

# Campaign as "host-a" and lead until Ctrl-C
kvorumctl elect scheduler host-a
# Print the current leader
kvorumctl elect scheduler --show

# Keep a session open while a program runs
kvorumctl session keep --ttl 30s -- ./worker.sh
# List the open sessions
kvorumctl session list
# Close a session, using an id from 'session list'
kvorumctl session close 3f2b8c1e-7a54-4d09-9e61-0c5d2a7b4f18

# Check a list of operations without applying it
kvorumctl commit --file ops.json --dry-run
# Apply it
kvorumctl commit --file ops.json

# Stream the changes of one topic from now on
kvorumctl watch --topic orders --from now
# Stream the entries under a prefix as JSON
kvorumctl watch --namespace app --prefix config/ -o json

# Allow a user to read a topic
kvorumctl acl create --principal User:alice --operation read --resource-type topic --name orders
# Allow a user to read the entries under config/ in the namespace app
kvorumctl acl create --principal User:alice --operation read --resource-type entry \
    --name app/config/ --pattern prefixed
# List the ACLs of a user
kvorumctl acl list --principal User:alice
# Show what a deletion would remove
kvorumctl acl delete --principal User:alice --dry-run
# Delete the ACLs of a user
kvorumctl acl delete --principal User:alice --yes
# Lock out a principal whose certificate was stolen
kvorumctl acl block User:broker-7
# Undo a block
kvorumctl acl unblock User:broker-7
# List the blocked principals
kvorumctl acl blocked

# Create a private etcd for a program that logs in with a password
kvorumctl tenant create patroni --principal User:patroni --password-file secret
# Create one for clients without credentials
kvorumctl tenant create default --principal User:ANONYMOUS --max-bytes 1GiB
# Create one on its own port, where etcdctl can manage users and roles
kvorumctl tenant create vitess --port 2401 --principal User:ANONYMOUS
# Raise a tenant's limits
kvorumctl tenant alter patroni --max-bytes 512MiB --max-history-bytes 512MiB
# List all tenants
kvorumctl tenant list
# Show a tenant's use and principals
kvorumctl tenant describe patroni
# Find the tenant that causes the most work
kvorumctl tenant top
# Find the prefixes and keys that fill a tenant
kvorumctl tenant usage kubernetes --prefix /registry/
# Show who changed a key
kvorumctl tenant history kubernetes --key /registry/namespaces/shop
# Bring back the keys that were deleted in the last ten minutes
kvorumctl tenant undo patroni --prefix /service/ --to 10m
# Let the owner of a certificate read a tenant
kvorumctl tenant bind patroni --principal User:monitor --read-only
# Change a password
kvorumctl tenant bind patroni --principal User:patroni --password-file new-secret
# Revoke a principal's access
kvorumctl tenant unbind patroni --principal User:monitor
# Check whether the output of 'etcdctl snapshot save' fits a tenant
kvorumctl tenant import patroni snapshot.db --dry-run
# Restore one tenant from that file
kvorumctl tenant import patroni snapshot.db --replace
# Restore one tenant from a backup of the cluster
kvorumctl tenant import patroni cluster.backup --replace
# Take one team out of a shared etcd
kvorumctl tenant import shop snapshot.db.gz --prefix /shop/
# Move an etcd in with its users, roles and passwords
kvorumctl tenant import vitess snapshot.db --with-users
# Bring back a deleted tenant with its users, port and limits
kvorumctl tenant import vitess cluster.backup --with-users
# Save a tenant as a snapshot that etcd can restore
kvorumctl tenant export patroni snapshot.db
# Do the same from a backup, without a cluster
kvorumctl tenant export patroni snapshot.db --from-backup cluster.backup
# Check a running etcd, and estimate the pause of its move
kvorumctl tenant move-in shop --from etcd-a:2379 --stop-with ./stop.sh --dry-run
# Replace that etcd with the tenant
kvorumctl tenant move-in shop --from etcd-a:2379,etcd-b:2379,etcd-c:2379 --stop-with ./stop.sh
# Stop a tenant's writes, so that an export has all of them
kvorumctl tenant freeze shop
# Let it serve again
kvorumctl tenant thaw shop
# Delete a tenant
kvorumctl tenant delete patroni

# Set a user's password from a file
kvorumctl credential set alice --password-file alice.txt --mechanism SHA-512
# List all users
kvorumctl credential list
# Delete a user's credential
kvorumctl credential delete alice --mechanism SHA-512

# Find out why a TLS connection fails
kvorumctl tls check --endpoints c1:7400 --tls-directory certs/admin
# Create certificates for a test cluster
kvorumctl tls dev-certificates certs --brokers 3 --users alice

# Show the principal of a certificate
kvorumctl whoami --tls-directory certs/admin

# Show who changed a topic
kvorumctl history topic orders
# Show what a user changed in the last day
kvorumctl history --principal User:alice --since 1d

# Collect diagnostics for a bug report
kvorumctl bundle diagnostics.txt

# Measure a cluster for 30 seconds
kvorumctl bench --for 30s --clients 16

# Save the connection settings of a cluster
kvorumctl context set prod --endpoints c1:7400,c2:7400,c3:7400 --tls-directory certs/admin
# Use them for all later commands
kvorumctl context use prod
# List the saved contexts
kvorumctl context list
# Delete a saved context
kvorumctl context delete staging

# Install completion for bash
kvorumctl completion bash > ~/.local/share/bash-completion/completions/kvorumctl

# Print the version as JSON
kvorumctl version -o json

# Print the help of a subcommand
kvorumctl help topic create
)";

constexpr char kFooter[] = R"(Exit codes:
  0  success                            5  unavailable or no leader
  1  failure, or output not written     6  timeout, or outcome unknown
  2  usage error                        7  unhealthy
  3  not found                          8  permission denied
  4  conflict or failed precondition

Every command accepts the options above. Run 'kvorumctl help COMMAND' for its own options.)";

}  // namespace

const Manual& KvorumctlManual() {
  static const Manual manual{
      // The order follows the sections of the manual.
      .groups = {{"Broker commands",
                  {"topic", "partition", "broker", "balance", "config", "quota", "policy",
                   "producer-id", "watch"}},
                 {"Store commands", {"entry", "commit", "lock", "elect", "session"}},
                 {"etcd commands", {"tenant"}},
                 {"Partitioned service commands", {"node"}},
                 {"Kafka commands", {"kafka"}},
                 {"Cluster commands",
                  {"status", "cluster", "quorum", "backup", "snapshot", "feature"}},
                 {"Security commands", {"acl", "credential", "tls", "whoami"}},
                 {"Troubleshooting commands", {"history", "bundle", "bench"}}},
      .examples = kExamples,
      .footer = kFooter,
      .command_footer =
          "Run 'kvorumctl --help' for common options, such as --endpoints and -o, and exit codes.",
      // Commands of etcdctl, rpk and kubectl.
      .equivalents = {{"get", "entry get"},
                      {"put", "entry put"},
                      {"del", "entry delete"},
                      {"entry get --prefix", "entry list --prefix"},
                      {"entry put --lease", "entry put --ttl"},
                      {"snapshot save", "backup save"},
                      {"snapshot status", "backup check"},
                      {"snapshot restore", "cluster init --from-backup"},
                      {"backup restore", "cluster init --from-backup"},
                      {"cluster restore", "cluster init --from-backup"},
                      {"restore", "cluster init --from-backup"},
                      {"cluster health", "status"},
                      {"cluster status", "status"},
                      {"health", "status"},
                      {"endpoint", "status"},
                      {"member", "quorum"},
                      {"move-leader", "quorum transfer-leadership"},
                      {"put", "entry put"},
                      {"del", "entry delete"},
                      {"txn", "commit"},
                      {"lease", "session"},
                      {"user", "credential"},
                      {"topic alter-config", "config set --topic"},
                      {"broker cordon", "broker drain"},
                      {"broker uncordon", "broker undrain"},
                      {"config use-context", "context use"},
                      {"config get-contexts", "context list"},
                      {"profile", "context"}}};
  return manual;
}

}  // namespace kvorum::client::cli
