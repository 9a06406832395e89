#include "server/runtime/queued_renewals.h"

#include <utility>
#include <variant>

#include "server/base/errors.h"

namespace kvorum {

QueuedRenewals::Key QueuedRenewals::KeyOf(const Call& call) {
  const auto& request = std::get<v1::ClaimPartitionsRequest>(call.command);
  return {request.broker_id(), request.broker_epoch(),
          call.context.caller == nullptr ? std::string() : call.context.caller->principal,
          request.options().validate_only()};
}

bool QueuedRenewals::Add(const Key& key, Call call) {
  {
    const MutexLock lock(mutex_);
    const auto [entry, is_new] = calls_.try_emplace(key);
    std::swap(entry->second, call);
    if (is_new) {
      return true;
    }
  }
  // No library repeats a call after this error, or stops because of it.
  call.done(MakeError(ErrorReason::LIMIT_EXCEEDED,
                      "a newer renewal of this node has replaced this one in the queue"));
  return false;
}

QueuedRenewals::Call QueuedRenewals::Take(const Key& key) {
  const MutexLock lock(mutex_);
  return std::move(calls_.extract(key).mapped());
}

}  // namespace kvorum
