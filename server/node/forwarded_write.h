#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "kvorum/v1/tenant_write.pb.h"
#include "server/base/one_way_flag.h"
#include "server/base/time.h"

namespace kvorum {

// A tenant's write on its way from the etcd listener to the leader.
struct ForwardedWrite {
  static constexpr Duration kTimeout = std::chrono::seconds(7);  // as in etcd

  v1::TenantWrite write;
  // If it is set before the write is sent, the write is dropped. It can be null.
  std::shared_ptr<const OneWayFlag> is_cancelled;
  // Is called once on the node loop, after the image that contains the result has been published.
  // It gets nullopt if the outcome is unknown.
  std::function<void(std::optional<v1::TenantWriteResult>)> done;
};

}  // namespace kvorum
