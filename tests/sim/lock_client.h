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

// Contends for a lock with a new session each time, and writes what the lock guards. It is killed,
// stopped and cut off at any point, and never looks at its own clock: it writes under a number
// until that is refused. Owned by the simulation.
class LockClient {
 public:
  LockClient(World& world, LockChecker& checker, int index, Random random);

  void Start() { Act(); }
  // Leaves its session to expire.
  void Stop() { is_stopped_ = true; }

 private:
  // What dies with the process.
  struct Attempt {
    std::string session_id;  // empty: none yet
    std::string key;
    Duration ttl{};
    int64_t number = 0;       // 0: not granted yet
    bool is_calling = false;  // to open or to acquire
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

  // `then` gets the answer, or an error in its place, unless another attempt has begun since.
  // The call goes to `via` if it is set, and otherwise to the presumed leader.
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
