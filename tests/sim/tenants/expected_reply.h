#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "etcd/rpc.pb.h"
#include "tests/sim/tenants/tenant_model.h"

namespace kvorum::sim {

// A request whose reply follows from one state. Range, Put and DeleteRange are a Txn here.
using EtcdRequest = std::variant<etcdserverpb::TxnRequest, etcdserverpb::CompactionRequest,
                                 etcdserverpb::LeaseGrantRequest, etcdserverpb::LeaseRevokeRequest>;

struct ExpectedReply {
  absl::Status status = {};
  int64_t revision = 0;                 // of the header
  etcdserverpb::TxnResponse body = {};  // without its header; empty for the other requests
  std::string effect = {};              // empty if the request appends no record
  bool grows = false;                   // short disks may refuse it
};

// Executes `request` by etcd's rules on `state`, which is one of the states of `tenant`.
ExpectedReply ExpectReply(const TenantTimeline& tenant, const PlainTenant& state,
                          const EtcdRequest& request);

}  // namespace kvorum::sim
