#include "server/etcd/front/txn_response.h"

#include <algorithm>
#include <utility>

#include "server/metadata/tenants/range_reader.h"

// NOLINTBEGIN(misc-no-recursion): protobuf limits the depth of a request to 100.
namespace kvorum::etcd {

namespace pb = etcdserverpb;

TxnResponse::TxnResponse(const pb::TxnRequest& txn, v1::TenantOutcome outcome)
    : txn_(txn), outcome_(std::move(outcome)) {
  std::vector<Read> reads;
  ListReads(txn, reads);
  before_ = outcome_.revision() - (changes_ > 0 ? 1 : 0);
  scans_.reserve(reads.size());
  for (const Read& read : reads) {
    const tenants::Revision wanted = read.options->revision();
    scans_.emplace_back(
        *read.options, read.range,
        wanted > 0 ? tenants::Place::After(wanted) : tenants::Place{before_ + 1, read.index});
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

bool TxnResponse::CanRead(const tenants::Keyspace& keyspace) const {
  return std::all_of(
      scans_.begin() + static_cast<ptrdiff_t>(scanned_), scans_.end(),
      [&](const RangeScan& scan) { return tenants::CanReadAt(keyspace, scan.place()); });
}

bool TxnResponse::Step(const tenants::Keyspace& keyspace, int64_t& budget) {
  for (; scanned_ < scans_.size() && scans_[scanned_].Step(keyspace, budget); ++scanned_) {
    scanned_bytes_ += scans_[scanned_].bytes();
  }
  return scanned_ == scans_.size();
}

size_t TxnResponse::bytes() const {
  return scanned_bytes_ + (scanned_ < scans_.size() ? scans_[scanned_].bytes() : 0);
}

void TxnResponse::AppendOnlyOperation(std::string& out) {
  NextStep();
  AppendOperation(txn_.success(0), out);
}

void TxnResponse::AppendBranch(const pb::TxnRequest& txn, std::string& out) {
  const bool has_succeeded = NextStep() != 0;
  wire::AppendNumber(pb::TxnResponse::kSucceededFieldNumber, has_succeeded ? 1 : 0, out);
  for (const pb::RequestOp& operation : has_succeeded ? txn.success() : txn.failure()) {
    std::string response;
    const int field = AppendOperation(operation, response);
    // An inner header has only the revision so far, and that of a nested transaction is empty.
    std::string header;
    if (!operation.has_request_txn()) {
      wire::AppendNumber(pb::ResponseHeader::kRevisionFieldNumber, before_ + (changes_ > 0 ? 1 : 0),
                         header);
    }
    wire::AppendBytes(1, header, response);
    std::string wrapped;
    wire::AppendBytes(field, std::exchange(response, {}), wrapped);
    wire::AppendBytes(pb::TxnResponse::kResponsesFieldNumber, wrapped, out);
  }
}

int TxnResponse::AppendOperation(const pb::RequestOp& operation, std::string& out) {
  if (operation.has_request_range()) {
    AppendNextKeys(pb::RangeResponse::kKvsFieldNumber, out).AppendTail(out);
    return pb::ResponseOp::kResponseRangeFieldNumber;
  }
  if (operation.has_request_put()) {
    ++changes_;
    if (operation.request_put().prev_kv()) {
      AppendNextKeys(pb::PutResponse::kPrevKvFieldNumber, out);
    }
    return pb::ResponseOp::kResponsePutFieldNumber;
  }
  if (operation.has_request_delete_range()) {
    const int32_t deleted = NextStep();
    changes_ += deleted;
    wire::AppendNumber(pb::DeleteRangeResponse::kDeletedFieldNumber, deleted, out);
    if (operation.request_delete_range().prev_kv()) {
      AppendNextKeys(pb::DeleteRangeResponse::kPrevKvsFieldNumber, out);
    }
    return pb::ResponseOp::kResponseDeleteRangeFieldNumber;
  }
  AppendBranch(operation.request_txn(), out);
  return pb::ResponseOp::kResponseTxnFieldNumber;
}

const RangeScan& TxnResponse::AppendNextKeys(int field, std::string& out) {
  const RangeScan& scan = scans_[next_scan_++];
  out.reserve(out.size() + scan.bytes());
  for (const tenants::KeyVersion& version : scan.keys()) {
    wire::AppendKey(field, version, scan.detail(), out);
  }
  return scan;
}

}  // namespace kvorum::etcd
// NOLINTEND(misc-no-recursion)
