#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/etcd/front/range_scan.h"
#include "server/etcd/front/scan_call.h"
#include "server/metadata/tenants/keyspace.h"

namespace kvorum::etcd {

// Builds the response to a transaction from its outcome and this member's own history, so that no
// value travels back from the leader. A range, like the previous keys of a write, is a read at the
// place before the operation's first change.
class TxnResponse final : public Scan {
 public:
  // Builds all fields but the header: of a TxnResponse, or if `is_one_operation` is set, of the
  // response to that. `txn` must outlive this object. REQUIRES: `outcome` is that of `txn`.
  TxnResponse(const etcdserverpb::TxnRequest& txn, v1::TenantOutcome outcome,
              bool is_one_operation);

  bool Step(const tenants::Keyspace& keyspace, Work& budget) override;
  size_t held_bytes() const override;

 private:
  struct Read {
    const etcdserverpb::RangeRequest* options;
    tenants::KeyRange range;
    int32_t index;  // of the next change
  };

  int32_t NextStep();
  // Follows the executed operations, and counts their changes in `changes_`.
  void ListReads(const etcdserverpb::TxnRequest& txn, std::vector<Read>& reads);
  void AppendBranch(const etcdserverpb::TxnRequest& txn, ResponseParts& out);
  // Returns the number of the field of ResponseOp that holds the response.
  int AppendOperation(const etcdserverpb::RequestOp& operation, ResponseParts& out);

  const etcdserverpb::TxnRequest& txn_;
  const v1::TenantOutcome outcome_;
  const bool is_one_operation_;
  tenants::Revision before_{0};  // the revision before the transaction
  std::vector<RangeScan> scans_;
  size_t scanned_ = 0;
  size_t scanned_bytes_ = 0;  // that the complete scans hold
  // The position of a pass over the executed operations.
  int next_step_ = 0;
  size_t next_scan_ = 0;
  int32_t changes_ = 0;
  int64_t operations_ = 0;
};

}  // namespace kvorum::etcd
