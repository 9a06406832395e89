#include "server/etcd/front/request_form.h"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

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

// Counts the fields of a TxnRequest, or of a RequestOp if `is_operation` is set.
absl::Status CountItems(google::protobuf::io::CodedInputStream& in, bool is_operation, int depth,
                        int& items) {
  using Wire = google::protobuf::internal::WireFormatLite;
  if (depth > kMaxTxnDepth) {
    return absl::InvalidArgumentError(
        fmt::format("kvorum: transactions can nest at most {} deep", kMaxTxnDepth));
  }
  items -= is_operation ? 1 : 0;  // its one field was counted with the operation
  for (uint32_t tag = in.ReadTag(); tag != 0; tag = in.ReadTag()) {
    KVORUM_RETURN_IF_ERROR(Refuse(++items > kMaxTxnItems, Error::kTooManyOps));
    const int field = Wire::GetTagFieldNumber(tag);
    const bool is_nested = is_operation ? field == RequestOp::kRequestTxnFieldNumber
                                        : field == TxnRequest::kSuccessFieldNumber ||
                                              field == TxnRequest::kFailureFieldNumber;
    int size = 0;
    if (!is_nested || Wire::GetTagWireType(tag) != Wire::WIRETYPE_LENGTH_DELIMITED) {
      if (!Wire::SkipField(&in, tag)) {
        break;
      }
    } else if (in.ReadVarintSizeAsInt(&size) && size > 0) {
      const auto outer = in.PushLimit(size);
      KVORUM_RETURN_IF_ERROR(CountItems(in, !is_operation, depth + (is_operation ? 1 : 0), items));
      in.PopLimit(outer);
    }
  }
  return absl::OkStatus();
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

  bool Touches(std::string_view key) const {
    const auto range = deleted_.upper_bound(key);
    return (range != deleted_.end() && range->second <= key) || puts_.contains(key);
  }

  bool AddPut(std::string_view key) { return !Touches(key) && puts_.insert(key).second; }

  bool AddNested(const TxnRequest& txn) {
    BranchWrites success;
    BranchWrites failure;
    if (!success.Collect(txn.success()) || !failure.Collect(txn.failure())) {
      return false;
    }
    success.Absorb(std::move(failure));  // only one of the branches runs
    if (TouchesAny(success.puts_)) {
      return false;
    }
    Absorb(std::move(success));
    return true;
  }

  // These two iterate over the smaller side, so that deep nesting does not multiply the work.
  bool TouchesAny(const std::set<std::string_view>& keys) const {
    if (keys.size() <= size()) {
      return std::ranges::any_of(keys, [this](std::string_view key) { return Touches(key); });
    }
    return std::ranges::any_of(puts_, [&](std::string_view key) { return keys.contains(key); }) ||
           std::ranges::any_of(deleted_, [&](const auto& range) {
             const auto key = keys.lower_bound(range.second);
             return key != keys.end() && *key < range.first;
           });
  }

  void Absorb(BranchWrites other) {
    if (other.size() > size()) {
      std::swap(*this, other);
    }
    puts_.merge(other.puts_);
    for (const auto& [end, start] : other.deleted_) {
      Merge(start, end);
    }
  }

  size_t size() const { return puts_.size() + deleted_.size(); }

  std::set<std::string_view> puts_;
  std::map<std::string, std::string, std::less<>> deleted_;  // disjoint; each start by its end
};

void MoveComparison(Compare& compare, v1::TenantTransaction::Comparison& out) {
  using Out = v1::TenantTransaction::Comparison;
  out.set_key(compare.key());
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

void CollectReads(const TxnRequest& txn, v1::TenantReads& reads) {
  const auto add = [&reads](const std::string& key, const std::string& end) {
    v1::TenantReads::Range& range = *reads.add_ranges();
    range.set_key(key);
    range.set_range_end(end);
  };
  for (const Compare& compare : txn.compare()) {
    add(compare.key(), compare.range_end());
  }
  for (const Branch* branch : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& operation : *branch) {
      if (operation.has_request_range()) {
        add(operation.request_range().key(), operation.request_range().range_end());
      } else if (operation.request_put().prev_kv()) {
        add(operation.request_put().key(), "");
      } else if (operation.request_delete_range().prev_kv()) {
        add(operation.request_delete_range().key(), operation.request_delete_range().range_end());
      } else if (operation.has_request_txn()) {
        CollectReads(operation.request_txn(), reads);
      }
    }
  }
}

template <typename Predicate>
bool AllOperations(const TxnRequest& txn, const Predicate& holds) {
  return std::ranges::all_of(txn.success(), holds) && std::ranges::all_of(txn.failure(), holds);
}

}  // namespace

absl::StatusOr<size_t> CheckTxnSize(std::string_view message) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(message.data()),
                                            static_cast<int>(message.size()));
  int items = 0;
  KVORUM_RETURN_IF_ERROR(CountItems(in, /*is_operation=*/false, /*depth=*/1, items));
  return static_cast<size_t>(std::max(items, 0));
}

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

v1::TenantReads ReadsOf(const TxnRequest& txn) {
  v1::TenantReads reads;
  CollectReads(txn, reads);
  return reads;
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
