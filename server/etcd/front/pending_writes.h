#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Collects the writes of a turn for the node, and passes each result to its call. The result of a
// large revision arrives when that is opened, and is held until the tenant has reached it.
class PendingWrites {
 public:
  using Done = std::function<void(std::optional<v1::TenantWriteResult>)>;

  explicit PendingWrites(Backend& backend) : backend_(backend) {}

  void Add(v1::TenantWrite write, std::shared_ptr<const OneWayFlag> is_cancelled, Done done);
  void Flush();

  // `image` is the newest one. It contains the write's record.
  void OnFinished(WriteFinished finished, const TenantsImage& image);
  // Passes on the held results whose revisions are complete or were dropped.
  void OnImage(const TenantsImage& image);
  // Gives up on the held results, because this member no longer follows a leader.
  void FailHeld();

 private:
  struct Write {
    TenantId tenant = kNoTenant;
    Done done;
    v1::TenantWriteResult result = {};
  };

  void PassOnOrHold(Write write, const TenantsImage& image);

  Backend& backend_;
  uint64_t last_id_ = 0;
  std::vector<OutgoingWrite> unsent_;
  std::map<uint64_t, Write> waiting_;
  std::vector<Write> held_;
};

}  // namespace kvorum::etcd
