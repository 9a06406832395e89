#include "server/etcd/front/txn_response.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/base/check.h"

// NOLINTBEGIN(misc-no-recursion): protobuf limits the depth of a request to 100.
namespace kvorum::etcd {

namespace pb = etcdserverpb;

TxnResponse::TxnResponse(const pb::TxnRequest& txn, v1::TenantOutcome outcome,
                         bool is_one_operation)
    : txn_(txn), outcome_(std::move(outcome)), is_one_operation_(is_one_operation) {
  std::vector<Read> reads;
  ListReads(txn, reads);
  before_ = tenants::Revision(outcome_.revision() - (changes_ > 0 ? 1 : 0));
  scans_.reserve(reads.size());
  for (const Read& read : reads) {
    const tenants::Revision wanted(read.options->revision());
    scans_.emplace_back(*read.options, read.range,
                        wanted > tenants::kNoRevision ? tenants::Place::After(wanted)
                                                      : tenants::Place{before_ + 1, read.index});
    first_place = std::min(first_place, scans_.back().place());
  }
  next_step_ = 0;
  changes_ = 0;
}

int32_t TxnResponse::NextStep() {
  return next_step_ < outcome_.steps_size() ? outcome_.steps(next_step_++) : 0;
}

void TxnResponse::ListReads(const pb::TxnRequest& txn, std::vector<Read>& reads) {
  const pb::RangeRequest* plain = &pb::RangeRequest::default_instance();
  for (const pb::RequestOp& operation : NextStep() != 0 ? txn.success() : txn.failure()) {
    if (operation.has_request_range()) {
      const pb::RangeRequest& range = operation.request_range();
      reads.push_back({&range, {range.key(), range.range_end()}, changes_});
    } else if (operation.has_request_put()) {
      if (operation.request_put().prev_kv()) {
        reads.push_back({plain, {operation.request_put().key(), {}}, changes_});
      }
      ++changes_;
    } else if (operation.has_request_delete_range()) {
      if (const pb::DeleteRangeRequest& range = operation.request_delete_range(); range.prev_kv()) {
        reads.push_back({plain, {range.key(), range.range_end()}, changes_});
      }
      changes_ += NextStep();
    } else {
      ListReads(operation.request_txn(), reads);
    }
  }
}

bool TxnResponse::Step(const tenants::Keyspace& keyspace, Work& budget) {
  for (; scanned_ < scans_.size(); ++scanned_, budget -= tenants::kWorkOfItem) {
    if (budget <= kNoWork || !scans_[scanned_].Step(keyspace, budget)) {
      return false;
    }
    scanned_bytes_ += scans_[scanned_].held_bytes();
  }
  if (is_one_operation_) {
    NextStep();
    AppendOperation(txn_.success(0), response);
  } else {
    AppendBranch(txn_, response);
  }
  KVORUM_CHECK(next_scan_ == scans_.size(), "a response has used {} of its {} reads", next_scan_,
               scans_.size());
  budget -= operations_ * tenants::kWorkOfItem;
  scans_ = std::vector<RangeScan>();
  scanned_bytes_ = 0;
  return true;
}

size_t TxnResponse::held_bytes() const {
  return scans_.capacity() * sizeof(RangeScan) + scanned_bytes_ +
         (scanned_ < scans_.size() ? scans_[scanned_].held_bytes() : 0);
}

void TxnResponse::AppendBranch(const pb::TxnRequest& txn, ResponseParts& out) {
  const bool has_succeeded = NextStep() != 0;
  wire::AppendNumber(pb::TxnResponse::kSucceededFieldNumber, has_succeeded ? 1 : 0, out.text());
  for (const pb::RequestOp& operation : has_succeeded ? txn.success() : txn.failure()) {
    ++operations_;
    ResponseParts inner;
    const int field = AppendOperation(operation, inner);
    // An inner header has only the revision so far, and that of a nested transaction is empty.
    std::string header;
    if (!operation.has_request_txn()) {
      wire::AppendNumber(pb::ResponseHeader::kRevisionFieldNumber,
                         before_.value() + (changes_ > 0 ? 1 : 0), header);
    }
    std::string header_field;
    wire::AppendBytes(1, header, header_field);
    inner.Prepend(header_field);
    inner.Wrap(field);
    inner.Wrap(pb::TxnResponse::kResponsesFieldNumber);
    out.Append(std::move(inner));
  }
}

int TxnResponse::AppendOperation(const pb::RequestOp& operation, ResponseParts& out) {
  if (operation.has_request_range()) {
    RangeScan& scan = scans_[next_scan_++];
    scan.MoveKeysTo(pb::RangeResponse::kKvsFieldNumber, out);
    scan.AppendTail(out.text());
    return pb::ResponseOp::kResponseRangeFieldNumber;
  }
  if (operation.has_request_put()) {
    ++changes_;
    if (operation.request_put().prev_kv()) {
      scans_[next_scan_++].MoveKeysTo(pb::PutResponse::kPrevKvFieldNumber, out);
    }
    return pb::ResponseOp::kResponsePutFieldNumber;
  }
  if (operation.has_request_delete_range()) {
    const int32_t deleted = NextStep();
    changes_ += deleted;
    wire::AppendNumber(pb::DeleteRangeResponse::kDeletedFieldNumber, deleted, out.text());
    if (operation.request_delete_range().prev_kv()) {
      scans_[next_scan_++].MoveKeysTo(pb::DeleteRangeResponse::kPrevKvsFieldNumber, out);
    }
    return pb::ResponseOp::kResponseDeleteRangeFieldNumber;
  }
  AppendBranch(operation.request_txn(), out);
  return pb::ResponseOp::kResponseTxnFieldNumber;
}

}  // namespace kvorum::etcd
// NOLINTEND(misc-no-recursion)
