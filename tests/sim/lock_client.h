#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/base/random.h"
#include "tests/sim/checkers/lock_checker.h"
#include "tests/sim/client_call.h"
#include "tests/sim/controller_finder.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Contends for a lock, with a new session each time, and writes the entry that the lock guards. It
// can be killed, paused or partitioned at any point. It never checks its own clock, so it keeps
// writing with a fencing token until a write is rejected. Owned by the simulation.
class LockClient {
 public:
  LockClient(World& world, LockChecker& checker, int index, Random random);

  void Start() { Act(); }
  // Stops the client and lets its session expire.
  void Stop() { is_stopped_ = true; }

 private:
  // The state that is lost when the process dies.
  struct Attempt {
    std::string session_id;  // empty until a session is open
    std::string key;
    Duration ttl{};
    int64_t number = 0;       // the fencing token, or 0 until the lock is granted
    bool is_calling = false;  // an open or acquire call is pending
    TimePoint next_renewal;
  };

  void Act();
  void Suffer();
  void CutOffFrom(NodeId controller, Duration length);
  void BeginAnew();

  void Open();
  void Renew();
  void Acquire();
  void Write();
  void Close();

  // Sends `call` and passes the response or an error to `then`, unless another attempt has begun
  // since. The call goes to `via` if it is set, and otherwise to the presumed leader.
  template <typename T>
  void Send(ClientCall<T> call, std::function<void(const absl::StatusOr<T>&)> then,
            std::optional<NodeId> via = std::nullopt);

  World& world_;
  LockChecker& checker_;
  const int actor_;
  Random random_;
  ControllerFinder finder_;
  Attempt attempt_;
  int64_t attempt_count_ = 0;
  int64_t write_count_ = 0;
  TimePoint frozen_until_;
  bool is_stopped_ = false;
};

}  // namespace kvorum::sim
