#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum {

// How much of each kind of metadata a cluster holds: what is over is LIMIT_EXCEEDED. Checked when
// commands plan, never on replay, so that a limit may change. Plain value, with the limits as they
// are; tests lower them.
struct MetadataLimits {
  size_t max_topics = 2'000'000;
  size_t max_partitions = 10'000'000;
  size_t max_configs = 1'000'000;       // values that are set
  int64_t max_config_bytes = int64_t{128} << 20;  // of names and values
  size_t max_quota_entities = 100'000;  // that have limits
  size_t max_acls = 100'000;
  size_t max_blocks = 10'000;  // their DENY ACLs may exceed max_acls
  size_t max_policies = 5'000;
  size_t max_scram_credentials = 100'000;
  size_t max_features = 1'000;  // with a finalized level
  size_t max_entry_namespaces = 1'000;
  int64_t max_entries_per_namespace = 100'000;
  int64_t max_entry_bytes_per_namespace = int64_t{64} << 20;  // of keys and values
  int64_t max_entries = 1'000'000;
  int64_t max_entry_bytes = int64_t{256} << 20;
  // The four limits above are defaults; see entries/entry_limits.h.
  size_t max_entry_limits = 10'000;  // scopes with a changed limit
  // Locks up to these totals are granted in each namespace even if it or the store is full.
  int64_t reserved_locks_per_namespace = 1'000;
  int64_t reserved_lock_bytes_per_namespace = int64_t{256} << 10;
  size_t max_owned_entries_per_broker = 1'000;  // they go in one commit with its session
  // The commit that ends a session deletes its entries, so these two follow from kMaxRecordsPerBatch
  // and kMaxBatchBytes.
  size_t max_entries_per_session = 9'999;
  int64_t max_name_bytes_per_session = 3'900'000;  // of namespaces and keys
  size_t max_sessions = 100'000;
  size_t max_sessions_per_principal = 10'000;  // where it is known who asks
  size_t max_ephemeral_nodes = 5'000;
  size_t max_ephemeral_nodes_per_principal = 2'000;
};

}  // namespace kvorum
