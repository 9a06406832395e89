#include "tests/sim/tenants/expected_reply.h"

#include <algorithm>
#include <compare>
#include <utility>
#include <vector>

#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"

// NOLINTBEGIN(misc-no-recursion): the drawn transactions are shallow.
namespace kvorum::sim {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RangeRequest;

bool HoldsForVersion(const Compare& compare, const mvccpb::KeyValue& version) {
  std::strong_ordering order = version.value().compare(compare.value()) <=> 0;
  if (compare.target() == Compare::VERSION) {
    order = version.version() <=> compare.version();
  } else if (compare.target() == Compare::CREATE) {
    order = version.create_revision() <=> compare.create_revision();
  } else if (compare.target() == Compare::MOD) {
    order = version.mod_revision() <=> compare.mod_revision();
  } else if (compare.target() == Compare::LEASE) {
    order = version.lease() <=> compare.lease();
  }
  switch (compare.result()) {
    case Compare::EQUAL:
      return std::is_eq(order);
    case Compare::GREATER:
      return std::is_gt(order);
    case Compare::LESS:
      return std::is_lt(order);
    default:
      return std::is_neq(order);
  }
}

std::vector<mvccpb::KeyValue> VersionsIn(const PlainKeys& keys, const std::string& start,
                                         const std::string& end) {
  std::vector<mvccpb::KeyValue> versions;
  for (const auto& [key, version] : keys) {
    if (IsInEtcdRange(key, start, end)) {
      versions.push_back(version);
    }
  }
  return versions;
}

bool HoldsForKeys(const Compare& compare, const PlainKeys& keys) {
  const auto versions = VersionsIn(keys, compare.key(), compare.range_end());
  if (versions.empty()) {
    return compare.target() != Compare::VALUE && HoldsForVersion(compare, {});
  }
  return std::ranges::all_of(versions,
                             [&](const auto& one) { return HoldsForVersion(compare, one); });
}

// It sorts only by the key and by `mod_revision`, because the clients ask for nothing else.
void ReadPlainRange(const PlainKeys& keys, const RangeRequest& range,
                    etcdserverpb::RangeResponse& response) {
  std::vector<mvccpb::KeyValue> found = VersionsIn(keys, range.key(), range.range_end());
  response.set_count(std::ssize(found));
  std::erase_if(found, [&](const mvccpb::KeyValue& version) {
    return range.count_only() || version.mod_revision() < range.min_mod_revision();
  });
  if (range.sort_target() == RangeRequest::MOD) {
    std::ranges::stable_sort(found, {}, &mvccpb::KeyValue::mod_revision);
  } else if (range.sort_order() == RangeRequest::DESCEND) {
    std::ranges::reverse(found);
  }
  if (range.limit() > 0 && std::ssize(found) > range.limit()) {
    found.resize(static_cast<size_t>(range.limit()));
    response.set_more(true);
  }
  for (mvccpb::KeyValue& version : found) {
    if (range.keys_only()) {
      version.clear_value();
    }
    *response.add_kvs() = std::move(version);
  }
}

int64_t BytesOfKeys(const PlainKeys& keys) {
  int64_t bytes = 0;
  for (const auto& [key, version] : keys) {
    bytes += ChargedBytes(version);
  }
  return bytes;
}

class PlainTransaction {
 public:
  PlainTransaction(const TenantTimeline& tenant, const PlainTenant& state)
      : tenant_(tenant), state_(state), next_(*state.keys, state.revision) {}

  ExpectedReply Execute(const etcdserverpb::TxnRequest& txn) {
    ExpectedReply reply;
    if (const absl::Status status = Run(txn, reply.body); !status.ok()) {
      return {status};
    }
    const int64_t bytes = BytesOfKeys(next_.keys());
    if (bytes > BytesOfKeys(*state_.keys) && bytes > state_.settings->max_bytes()) {
      return {ToStatus(etcd::Error::kNoSpace)};
    }
    reply.revision = next_.revision();
    reply.effect = next_.Effect();
    reply.grows = has_put_;
    return reply;
  }

 private:
  absl::Status Run(const etcdserverpb::TxnRequest& txn, etcdserverpb::TxnResponse& response) {
    response.set_succeeded(std::ranges::all_of(
        txn.compare(), [this](const Compare& one) { return HoldsForKeys(one, *state_.keys); }));
    for (const auto& operation : response.succeeded() ? txn.success() : txn.failure()) {
      etcdserverpb::ResponseOp& result = *response.add_responses();
      if (operation.has_request_range()) {
        KVORUM_RETURN_IF_ERROR(Read(operation.request_range(), *result.mutable_response_range()));
      } else if (operation.has_request_put()) {
        KVORUM_RETURN_IF_ERROR(Put(operation.request_put(), *result.mutable_response_put()));
      } else if (operation.has_request_delete_range()) {
        Delete(operation.request_delete_range(), *result.mutable_response_delete_range());
      } else {
        result.mutable_response_txn()->mutable_header();
        KVORUM_RETURN_IF_ERROR(Run(operation.request_txn(), *result.mutable_response_txn()));
      }
    }
    return absl::OkStatus();
  }

  absl::Status Read(const RangeRequest& range, etcdserverpb::RangeResponse& response) const {
    const int64_t wanted = range.revision();
    if (wanted > state_.revision) {
      return ToStatus(etcd::Error::kFutureRevision);
    }
    if (wanted > 0 && wanted < state_.compacted) {
      return ToStatus(etcd::Error::kCompacted);
    }
    ReadPlainRange(wanted > 0 ? *tenant_.keys.at(wanted) : next_.keys(), range, response);
    response.mutable_header()->set_revision(next_.revision());
    return absl::OkStatus();
  }

  absl::Status Put(const etcdserverpb::PutRequest& put, etcdserverpb::PutResponse& response) {
    if (put.lease() != 0 && !state_.leases.contains(put.lease())) {
      return ToStatus(etcd::Error::kLeaseNotFound);
    }
    const auto before = VersionsIn(next_.keys(), put.key(), "");
    if (before.empty() && (put.ignore_value() || put.ignore_lease())) {
      return ToStatus(etcd::Error::kKeyNotFound);
    }
    next_.Put(put.key(), put.ignore_value() ? before[0].value() : put.value(),
              put.ignore_lease() ? before[0].lease() : put.lease());
    has_put_ = true;
    if (put.prev_kv() && !before.empty()) {
      *response.mutable_prev_kv() = before[0];
    }
    response.mutable_header()->set_revision(next_.revision());
    return absl::OkStatus();
  }

  void Delete(const etcdserverpb::DeleteRangeRequest& range,
              etcdserverpb::DeleteRangeResponse& response) {
    const auto before = VersionsIn(next_.keys(), range.key(), range.range_end());
    next_.Delete(range.key(), range.range_end());
    response.set_deleted(std::ssize(before));
    if (range.prev_kv()) {
      response.mutable_prev_kvs()->Add(before.begin(), before.end());
    }
    response.mutable_header()->set_revision(next_.revision());
  }

  const TenantTimeline& tenant_;
  const PlainTenant& state_;
  PlainRevision next_;
  bool has_put_ = false;
};

ExpectedReply ExpectCompaction(const PlainTenant& state, int64_t revision) {
  if (revision <= state.compacted || revision > state.revision) {
    return {ToStatus(revision > state.revision ? etcd::Error::kFutureRevision
                                               : etcd::Error::kCompacted)};
  }
  return {.revision = state.revision, .effect = EffectOfCompaction(revision)};
}

ExpectedReply ExpectRevocation(const PlainTenant& state, int64_t lease) {
  if (!state.leases.contains(lease)) {
    return {ToStatus(etcd::Error::kLeaseNotFound)};
  }
  PlainRevision next(*state.keys, state.revision);
  next.EndLease(lease);
  return {.revision = next.revision(), .effect = next.Effect()};
}

}  // namespace

ExpectedReply ExpectReply(const TenantTimeline& tenant, const PlainTenant& state,
                          const EtcdRequest& request) {
  if (const auto* txn = std::get_if<etcdserverpb::TxnRequest>(&request)) {
    return PlainTransaction(tenant, state).Execute(*txn);
  }
  if (const auto* compaction = std::get_if<etcdserverpb::CompactionRequest>(&request)) {
    return ExpectCompaction(state, compaction->revision());
  }
  if (const auto* revoke = std::get_if<etcdserverpb::LeaseRevokeRequest>(&request)) {
    return ExpectRevocation(state, revoke->id());
  }
  const auto& grant = std::get<etcdserverpb::LeaseGrantRequest>(request);
  if (state.leases.contains(grant.id())) {
    return {ToStatus(etcd::Error::kLeaseExists)};
  }
  return {.revision = state.revision,
          .effect = EffectOfGrant(grant.id(), std::max<int64_t>(grant.ttl(), 2)),
          .grows = true};
}

}  // namespace kvorum::sim
// NOLINTEND(misc-no-recursion)
