#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/bench/load.h"
#include "tests/support/process.h"

namespace kvorum::bench {

enum class Work {
  kPut,          // a call for each write
  kPipeline,     // the same writes on one stream
  kClient,       // the same writes from threads of one ControllerClient, with request ids
  kClientUnary,  // like kClient, with the pipeline turned off
  kBatch,        // transactions of kPutsPerBatch writes
  kRead,         // linearizable, of the first kReadKeys keys
  kLocalRead,
};
inline constexpr uint64_t kPutsPerBatch = 100;
inline constexpr uint64_t kReadKeys = 1'000;

// Runs three processes on loopback with fsync until destroyed. The load goes to the leader.
class System {
 public:
  virtual ~System() = default;
  // Returns nullopt if this system is not measured with that workload.
  virtual std::optional<LoadResult> Run(Work work, const LoadOptions& options) = 0;
  // Returns the process ids, with the leader's first.
  virtual std::vector<pid_t> pids() = 0;

 protected:
  static std::vector<pid_t> LeaderFirst(const std::vector<testing::Process>& all, int leader) {
    return {all[leader].pid(), all[(leader + 1) % 3].pid(), all[(leader + 2) % 3].pid()};
  }
};

// `daemon` is the path of a kvorumd binary.
std::unique_ptr<System> StartKvorum(const std::string& daemon, bool is_secure);
std::unique_ptr<System> StartEtcd();
std::unique_ptr<System> StartZooKeeper();

}  // namespace kvorum::bench
