#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "etcd/rpc.pb.h"
#include "server/etcd/front/ports.h"
#include "server/metadata/tenants/key_version.h"

namespace kvorum::etcd {

// The version of etcd that the listener reports. Clients switch features by it.
inline constexpr char kServedVersion[] = "3.7.0";

// This member's view of itself and the cluster. Only Front changes it.
struct Member {
  FrontConfig config;
  CommittedView view = CommittedView::Of(MetadataImage());
  publish::LeaderView leader = {};
  publish::Freshness freshness = {};
  std::vector<NodeId> voters = {};
  int64_t spare_memory = std::numeric_limits<int64_t>::max();
  bool has_caught_up = false;  // since its start
  bool is_stopping = false;

  // Returns etcd's "no leader" if this member has not caught up, is superseded, or is stale for a
  // call that requires a leader.
  absl::Status CheckAvailable(TimePoint now, bool requires_leader) const;

  // Returns etcd's id of a controller. It is never 0, and its hexadecimal form ends with the node
  // id. From level 13 it is below 2^53, so that JSON readers with doubles can tell members apart.
  uint64_t IdOf(NodeId node) const;

  etcdserverpb::ResponseHeader MakeHeader(TenantId tenant, tenants::Revision revision) const;
  // Appends the same header as the first field of a response.
  void AppendHeader(TenantId tenant, tenants::Revision revision, std::string& out) const;
};

// Returns the status with which etcd reports the same error. One that etcd lacks has our own text.
absl::Status ToStatus(v1::TenantError error);

}  // namespace kvorum::etcd
