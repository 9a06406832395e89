#pragma once

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "etcd/rpc.pb.h"
#include "kvorum/v1/tenant_write.pb.h"

// The checks of a request that need no state. They report the same first error as etcd.
namespace kvorum::etcd {

inline constexpr int kMaxTxnDepth = 32;
inline constexpr int kMaxTxnItems = 10'000;  // comparisons and operations of all levels

// Checks those two limits on a serialized TxnRequest, because parsing it takes time and memory for
// each item. It leaves a malformed message to the parser. Returns the number of items.
absl::StatusOr<size_t> CheckTxnSize(std::string_view message);

absl::Status CheckForm(const etcdserverpb::RangeRequest& range);
absl::Status CheckForm(const etcdserverpb::TxnRequest& txn, int max_operations);

bool HasRevisionFilter(const etcdserverpb::RangeRequest& range);
// Returns true if no branch of `txn` writes.
bool OnlyReads(const etcdserverpb::TxnRequest& txn);
// Returns true if all its operations are serializable ranges.
bool IsSerializable(const etcdserverpb::TxnRequest& txn);

// Returns the ranges that `txn` compares or returns, in any branch.
v1::TenantReads ReadsOf(const etcdserverpb::TxnRequest& txn);

// Translates `txn` for the leader. It moves the values out of `txn`, because no response needs
// them.
void MoveInto(etcdserverpb::TxnRequest& txn, v1::TenantTransaction& transaction);

}  // namespace kvorum::etcd
