#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/bench/load.h"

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

// A gRPC method and its serialized request.
struct RawCall {
  std::string method;
  std::string request;

  grpc::ByteBuffer Bytes() const {
    const grpc::Slice slice(request);
    return {&slice, 1};
  }
};

struct Member {
  pid_t pid = 0;
  Address address;
};

// Runs its servers on loopback until destroyed. The load goes to the leader.
class System {
 public:
  virtual ~System() = default;
  // Returns nullopt if this system is not measured with that workload.
  virtual std::optional<LoadResult> Run(Work work, const LoadOptions& options) = 0;
  // Returns a unary call that writes one key.
  virtual RawCall Put(const std::string& key, const std::string& value) const = 0;
  // Returns a streaming call that responds at once and then delivers every write.
  virtual RawCall Subscribe() const = 0;
  // Returns the servers, with the leader first.
  virtual std::vector<Member> members() = 0;
  virtual std::string version() = 0;
};

// These start three members with fsync. `daemon` and `program` are paths.
std::unique_ptr<System> StartKvorum(const std::string& daemon, bool is_secure);
std::unique_ptr<System> StartEtcd(const std::string& program);
// Starts one bare_server.
std::unique_ptr<System> StartFloor(const std::string& api);

}  // namespace kvorum::bench
