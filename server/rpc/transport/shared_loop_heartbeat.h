#pragma once

#include <functional>
#include <string>
#include <utility>

#include "server/base/heartbeat.h"
#include "server/base/mutex.h"
#include "server/net/http/shared_loop.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {

// Gives `loop` a heartbeat until it is destroyed. Call it without the loop's lock.
inline void StartHeartbeat(std::string name, http::SharedLoop& loop) {
  const MutexLock lock(loop.mutex());
  BeatOnTimer(std::move(name), [&loop](Duration delay, std::function<void()> task) {
    loop.RunAt(ReadSteadyTime() + delay, std::move(task));
  });
}

}  // namespace kvorum::rpc
