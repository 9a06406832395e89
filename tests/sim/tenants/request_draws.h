#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "etcd/rpc.pb.h"
#include "server/base/random.h"
#include "tests/sim/tenants/tenant_model.h"

namespace kvorum::sim {

// All keys that clients write. The earlier ones are drawn more often.
inline constexpr std::array<std::string_view, 9> kTenantKeys = {"b",
                                                                "ab",
                                                                "b\xff",
                                                                "a",
                                                                std::string_view("a\0", 2),
                                                                "c",
                                                                "ba",
                                                                "\xff",
                                                                std::string_view("\0", 1)};
inline constexpr int64_t kTenantLeaseIds = 4;

// Draws one well-formed request. It looks at the tenant's newest state, so that comparisons,
// revisions and leases are mostly current, and sometimes just miss.
class RequestDraws {
 public:
  RequestDraws(Random& random, const PlainTenant& state) : random_(random), state_(state) {}

  // Returns a Txn that holds one operation.
  etcdserverpb::TxnRequest DrawRead();
  etcdserverpb::TxnRequest DrawWrite();
  etcdserverpb::TxnRequest DrawTxn(int depth = 0);
  etcdserverpb::WatchCreateRequest DrawWatch();
  int64_t DrawRevision();
  int64_t DrawLease();

 private:
  std::string DrawKey();
  std::pair<std::string, std::string> DrawBounds();
  void DrawRange(etcdserverpb::RangeRequest& range);
  // It draws a read instead of an operation that would write a key of this request again.
  void DrawChange(etcdserverpb::RequestOp& operation);
  void DrawPut(const std::string& key, etcdserverpb::PutRequest& put);
  void DrawComparison(etcdserverpb::Compare& compare);

  Random& random_;
  const PlainTenant& state_;
  std::set<std::string> put_keys_;
  std::set<std::string> deleted_keys_;
};

}  // namespace kvorum::sim
