#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "etcd/rpc.grpc.pb.h"
#include "server/base/check.h"
#include "tests/bench/systems/etcd_api.h"
#include "tests/support/process.h"

namespace kvorum::bench {
namespace {

class Etcd : public EtcdApi {
 public:
  explicit Etcd(const std::string& program)
      : directory_("kvorum-bench-etcd"), ports_(testing::FreePorts(2 * kSize)) {
    std::string peers;
    for (int i = 0; i < kSize; ++i) {
      peers += fmt::format("{}m{}={}", i == 0 ? "" : ",", i, PeerUrl(i));
    }
    for (int i = 0; i < kSize; ++i) {
      const std::string client = "http://" + Endpoint(i);
      processes_.emplace_back(
          std::vector<std::string>{
              program, "--name", fmt::format("m{}", i), "--data-dir",
              fmt::format("{}/m{}", directory_.path(), i), "--listen-client-urls", client,
              "--advertise-client-urls", client, "--listen-peer-urls", PeerUrl(i),
              "--initial-advertise-peer-urls", PeerUrl(i), "--initial-cluster", peers,
              // Without a separate HTTP listener, gRPC shares its port through a multiplexer.
              "--listen-client-http-urls", fmt::format("unix://{}/m{}.http", directory_.path(), i),
              "--log-level", "error", "--quota-backend-bytes", "8000000000"},
          fmt::format("{}/m{}.log", directory_.path(), i));
    }
    const auto give_up = Tally::Clock::now() + std::chrono::minutes(1);
    while (!FindLeader()) {
      KVORUM_CHECK(Tally::Clock::now() < give_up, "etcd has no leader; logs in {}",
                   directory_.path());
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
  }

  std::vector<Member> members() override {
    std::vector<Member> all;
    for (int place = 0; place < kSize; ++place) {
      const int i = (leader_ + place) % kSize;
      all.push_back({processes_[i].pid(), {Endpoint(i)}});
    }
    return all;
  }

  std::string version() override { return version_; }

 private:
  static constexpr int kSize = 3;

  std::string Endpoint(int i) const { return fmt::format("127.0.0.1:{}", ports_[i]); }
  std::string PeerUrl(int i) const { return fmt::format("http://127.0.0.1:{}", ports_[kSize + i]); }

  // Returns true if all members answer and one of them is the leader.
  bool FindLeader() {
    leader_ = -1;
    for (int i = 0; i < kSize; ++i) {
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(5));
      etcdserverpb::Maintenance::Stub stub(MakeChannels({Endpoint(i)}, 1).front());
      etcdserverpb::StatusResponse status;
      if (!stub.Status(&context, {}, &status).ok()) {
        return false;
      }
      version_ = status.version();
      if (status.leader() == status.header().member_id()) {
        leader_ = i;
      }
    }
    return leader_ >= 0;
  }

  testing::TemporaryDirectory directory_;
  std::vector<int> ports_;  // for clients, then for peers
  std::vector<testing::Process> processes_;
  int leader_ = -1;
  std::string version_;
};

}  // namespace

std::unique_ptr<System> StartEtcd(const std::string& program) {
  return std::make_unique<Etcd>(program);
}

}  // namespace kvorum::bench
