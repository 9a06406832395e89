#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>

#include "absl/status/statusor.h"
#include "server/base/mutex.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"

namespace kvorum {

// Keeps at most one renewal of each node in the queue of the node loop, so that nodes which repeat
// their calls cannot add to the work of a slow controller. Owned by NodeRunner. Thread-safe.
class QueuedRenewals {
 public:
  struct Call {
    controller::Command command;  // a ClaimPartitionsRequest
    RequestContext context;
    std::function<void(absl::StatusOr<controller::CommandReply>)> done;
  };
  // A node's id and epoch, the caller's principal, and whether the call is only a witness's check.
  using Key = std::tuple<int32_t, int64_t, std::string, bool>;

  static Key KeyOf(const Call& call);

  // Stores `call`. Returns true if the caller must queue a task that takes it. Otherwise, `call`
  // has taken the place of an earlier one, which has been refused.
  bool Add(const Key& key, Call call) EXCLUDES_LOCK(mutex_);
  // Returns the newest call. REQUIRES: one call for each time that Add has returned true.
  Call Take(const Key& key) EXCLUDES_LOCK(mutex_);

 private:
  Mutex mutex_;
  std::map<Key, Call> calls_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
