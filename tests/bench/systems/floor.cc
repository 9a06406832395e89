#include <fmt/format.h>

#include <chrono>

#include "server/base/check.h"
#include "tests/bench/systems/etcd_api.h"
#include "tests/support/cluster.h"
#include "tests/support/process.h"

namespace kvorum::bench {
namespace {

class Floor : public EtcdApi {
 public:
  explicit Floor(const std::string& api)
      : directory_("kvorum-bench-floor"),
        address_{fmt::format("127.0.0.1:{}", testing::FreePorts(1).front())},
        process_({testing::Cluster::BinaryPath("bare_server"), api, address_.endpoint},
                 directory_.path() + "/log") {
    // A new channel for each attempt avoids gRPC's reconnect backoff of one second.
    while (!MakeChannels(address_, 1)
                .front()
                ->WaitForConnected(std::chrono::system_clock::now() +
                                   std::chrono::milliseconds(200))) {
      KVORUM_CHECK(process_.is_running(), "bare_server has exited; log in {}", directory_.path());
    }
  }

  std::optional<LoadResult> Run(Work work, const LoadOptions& options) override {
    return work == Work::kPut ? EtcdApi::Run(work, options) : std::nullopt;
  }

  std::vector<Member> members() override { return {{process_.pid(), address_}}; }

  std::string version() override {
    return fmt::format("one bare gRPC {} server, without storage or replication", grpc::Version());
  }

 private:
  testing::TemporaryDirectory directory_;
  const Address address_;
  testing::Process process_;
};

}  // namespace

std::unique_ptr<System> StartFloor(const std::string& api) { return std::make_unique<Floor>(api); }

}  // namespace kvorum::bench
