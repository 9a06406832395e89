#include "server/etcd/front/request_form.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/metadata/tenants/key_version.h"

// NOLINTBEGIN(misc-no-recursion): protobuf limits the depth of a request to 100.
namespace kvorum::etcd {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using Branch = google::protobuf::RepeatedPtrField<RequestOp>;

absl::Status Refuse(bool is_wrong, Error error) {
  return is_wrong ? ToStatus(error) : absl::OkStatus();
}

absl::Status CheckTree(const TxnRequest& txn, int max_operations);

absl::Status CheckOperation(const RequestOp& operation, int max_operations) {
  switch (operation.request_case()) {
    case RequestOp::kRequestRange:
      return CheckForm(operation.request_range());
    case RequestOp::kRequestPut: {
      const etcdserverpb::PutRequest& put = operation.request_put();
      KVORUM_RETURN_IF_ERROR(Refuse(put.key().empty(), Error::kEmptyKey));
      KVORUM_RETURN_IF_ERROR(
          Refuse(put.ignore_value() && !put.value().empty(), Error::kValueProvided));
      return Refuse(put.ignore_lease() && put.lease() != 0, Error::kLeaseProvided);
    }
    case RequestOp::kRequestDeleteRange:
      return Refuse(operation.request_delete_range().key().empty(), Error::kEmptyKey);
    case RequestOp::kRequestTxn:
      return CheckTree(operation.request_txn(), max_operations);
    default:
      return ToStatus(Error::kKeyNotFound);
  }
}

absl::Status CheckTree(const TxnRequest& txn, int max_operations) {
  const int count = std::max({txn.compare_size(), txn.success_size(), txn.failure_size()});
  KVORUM_RETURN_IF_ERROR(Refuse(count > max_operations, Error::kTooManyOps));
  for (const Compare& compare : txn.compare()) {
    KVORUM_RETURN_IF_ERROR(Refuse(compare.key().empty(), Error::kEmptyKey));
  }
  for (const Branch* branch : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& operation : *branch) {
      KVORUM_RETURN_IF_ERROR(CheckOperation(operation, max_operations - count));
    }
  }
  return absl::OkStatus();
}

// The keys that a branch may put, and the ranges that it may delete.
class BranchWrites {
 public:
  // Returns false if the branch may write one key twice. Deletions may overlap.
  bool Collect(const Branch& branch) {
    for (const RequestOp& operation : branch) {
      if (operation.has_request_delete_range()) {
        const etcdserverpb::DeleteRangeRequest& range = operation.request_delete_range();
        AddDeletion({range.key(), range.range_end()});
      }
    }
    return std::ranges::all_of(branch,
                               [this](const RequestOp& operation) {
                                 return !operation.has_request_txn() ||
                                        AddNested(operation.request_txn());
                               }) &&
           std::ranges::all_of(branch, [this](const RequestOp& operation) {
             return !operation.has_request_put() || AddPut(operation.request_put().key());
           });
  }

 private:
  // etcd's check overlooks a range without an upper bound. The leader refuses it after a put.
  void AddDeletion(const tenants::KeyRange& range) {
    std::string start(range.key);
    std::string end = range.is_single() ? start + '\0' : std::string(range.end);
    if (start < end) {
      Merge(std::move(start), std::move(end));
    }
  }

  void Merge(std::string start, std::string end) {
    for (auto at = deleted_.lower_bound(start); at != deleted_.end() && at->second <= end;) {
      start = std::min(start, at->second);
      end = std::max(end, at->first);
      at = deleted_.erase(at);
    }
    deleted_.emplace(std::move(end), std::move(start));
  }

  bool AddPut(std::string_view key) {
    const auto range = deleted_.upper_bound(key);
    return (range == deleted_.end() || key < range->second) && puts_.insert(key).second;
  }

  bool AddNested(const TxnRequest& txn) {
    BranchWrites success;
    BranchWrites failure;
    if (!success.Collect(txn.success()) || !failure.Collect(txn.failure())) {
      return false;
    }
    success.puts_.merge(failure.puts_);  // only one of the branches runs
    if (!std::ranges::all_of(success.puts_, [this](std::string_view key) { return AddPut(key); })) {
      return false;
    }
    for (const BranchWrites* nested : {&success, &failure}) {
      for (const auto& [end, start] : nested->deleted_) {
        Merge(start, end);
      }
    }
    return true;
  }

  std::set<std::string_view> puts_;
  std::map<std::string, std::string, std::less<>> deleted_;  // disjoint; each start by its end
};

void MoveComparison(Compare& compare, v1::TenantTransaction::Comparison& out) {
  using Out = v1::TenantTransaction::Comparison;
  out.set_key(std::move(*compare.mutable_key()));
  out.set_range_end(compare.range_end());
  // An operand of another kind than the target counts as zero.
  switch (compare.target()) {
    case Compare::VERSION:
      out.set_field(Out::FIELD_VERSION);
      out.set_number(compare.version());
      break;
    case Compare::CREATE:
      out.set_field(Out::FIELD_CREATE_REVISION);
      out.set_number(compare.create_revision());
      break;
    case Compare::MOD:
      out.set_field(Out::FIELD_MOD_REVISION);
      out.set_number(compare.mod_revision());
      break;
    case Compare::LEASE:
      out.set_field(Out::FIELD_LEASE);
      out.set_number(compare.lease());
      break;
    case Compare::VALUE:
      out.set_field(Out::FIELD_VALUE);
      out.set_value(std::move(*compare.mutable_value()));
      break;
    default:
      break;
  }
  // An unknown result always holds.
  const Compare::CompareResult result = compare.result();
  out.set_if_less(result != Compare::EQUAL && result != Compare::GREATER);
  out.set_if_greater(result != Compare::EQUAL && result != Compare::LESS);
  out.set_if_equal(result == Compare::EQUAL || !Compare::CompareResult_IsValid(result));
}

void MoveOperation(RequestOp& operation, v1::TenantTransaction::Operation& out) {
  if (operation.has_request_put()) {
    etcdserverpb::PutRequest& put = *operation.mutable_request_put();
    v1::TenantTransaction::Put& moved = *out.mutable_put();
    moved.set_key(put.key());
    moved.set_value(std::move(*put.mutable_value()));
    moved.set_lease(put.lease());
    moved.set_keeps_value(put.ignore_value());
    moved.set_keeps_lease(put.ignore_lease());
  } else if (operation.has_request_delete_range()) {
    out.mutable_deletion()->set_key(operation.request_delete_range().key());
    out.mutable_deletion()->set_range_end(operation.request_delete_range().range_end());
  } else if (operation.has_request_txn()) {
    MoveInto(*operation.mutable_request_txn(), *out.mutable_transaction());
  } else {
    out.set_read_revision(operation.request_range().revision());
  }
}

template <typename Predicate>
bool AllOperations(const TxnRequest& txn, const Predicate& holds) {
  return std::ranges::all_of(txn.success(), holds) && std::ranges::all_of(txn.failure(), holds);
}

}  // namespace

absl::Status CheckForm(const etcdserverpb::RangeRequest& range) {
  using Range = etcdserverpb::RangeRequest;
  KVORUM_RETURN_IF_ERROR(Refuse(range.key().empty(), Error::kEmptyKey));
  return Refuse(!Range::SortOrder_IsValid(range.sort_order()) ||
                    !Range::SortTarget_IsValid(range.sort_target()),
                Error::kInvalidSortOption);
}

absl::Status CheckForm(const TxnRequest& txn, int max_operations) {
  KVORUM_RETURN_IF_ERROR(CheckTree(txn, max_operations));
  for (const Branch* branch : {&txn.success(), &txn.failure()}) {
    const bool is_trivial = branch->size() == 1 && !branch->begin()->has_request_txn();
    KVORUM_RETURN_IF_ERROR(
        Refuse(!is_trivial && !BranchWrites().Collect(*branch), Error::kDuplicateKey));
  }
  return absl::OkStatus();
}

bool HasRevisionFilter(const etcdserverpb::RangeRequest& range) {
  return range.min_mod_revision() != 0 || range.max_mod_revision() != 0 ||
         range.min_create_revision() != 0 || range.max_create_revision() != 0;
}

bool OnlyReads(const TxnRequest& txn) {
  return AllOperations(txn, [](const RequestOp& operation) {
    return operation.has_request_range() ||
           (operation.has_request_txn() && OnlyReads(operation.request_txn()));
  });
}

bool IsSerializable(const TxnRequest& txn) {
  return AllOperations(
      txn, [](const RequestOp& operation) { return operation.request_range().serializable(); });
}

void MoveInto(TxnRequest& txn, v1::TenantTransaction& transaction) {
  for (Compare& compare : *txn.mutable_compare()) {
    MoveComparison(compare, *transaction.add_comparisons());
  }
  for (RequestOp& operation : *txn.mutable_success()) {
    MoveOperation(operation, *transaction.add_success());
  }
  for (RequestOp& operation : *txn.mutable_failure()) {
    MoveOperation(operation, *transaction.add_failure());
  }
}

}  // namespace kvorum::etcd
// NOLINTEND(misc-no-recursion)
