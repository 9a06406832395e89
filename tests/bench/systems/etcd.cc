#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "etcd_kv.grpc.pb.h"
#include "server/base/check.h"
#include "tests/bench/systems/system.h"
#include "tests/support/process.h"

namespace kvorum::bench {
namespace {

namespace etcd = etcdserverpb;

etcd::PutRequest EtcdPut(uint64_t n) {
  etcd::PutRequest request;
  request.set_key(KeyOf(n));
  request.set_value(Value());
  return request;
}

class Etcd : public System {
 public:
  Etcd() : directory_("kvorum-bench-etcd"), ports_(testing::FreePorts(6)) {
    std::string members;
    for (int i = 0; i < 3; ++i) {
      members += fmt::format("{}m{}=http://127.0.0.1:{}", i == 0 ? "" : ",", i, PeerPort(i));
    }
    for (int i = 0; i < 3; ++i) {
      const std::string client = fmt::format("http://127.0.0.1:{}", ClientPort(i));
      const std::string peer = fmt::format("http://127.0.0.1:{}", PeerPort(i));
      processes_.emplace_back(
          std::vector<std::string>{
              "etcd", "--name", fmt::format("m{}", i), "--data-dir",
              fmt::format("{}/m{}", directory_.path(), i), "--listen-client-urls", client,
              "--advertise-client-urls", client, "--listen-peer-urls", peer,
              "--initial-advertise-peer-urls", peer, "--initial-cluster", members, "--log-level",
              "error", "--quota-backend-bytes", "8000000000"},
          fmt::format("{}/m{}.log", directory_.path(), i));
    }
    leader_ = FindLeader();
  }

  std::optional<LoadResult> Run(Work work, const LoadOptions& options) override {
    const Address leader{fmt::format("127.0.0.1:{}", ClientPort(leader_))};
    switch (work) {
      case Work::kPut:
        return RunCalls<etcd::KV, etcd::PutResponse>(
            leader, options, [](auto& stub, auto& context, auto& queue, uint64_t n) {
              return stub.AsyncPut(&context, EtcdPut(n), &queue);
            });
      case Work::kBatch:
        return RunCalls<etcd::KV, etcd::TxnResponse>(
            leader, options, [](auto& stub, auto& context, auto& queue, uint64_t n) {
              etcd::TxnRequest request;
              for (uint64_t i = 0; i < kPutsPerBatch; ++i) {
                *request.add_success()->mutable_request_put() = EtcdPut(n * kPutsPerBatch + i);
              }
              return stub.AsyncTxn(&context, request, &queue);
            });
      case Work::kRead:
      case Work::kLocalRead:
        return RunCalls<etcd::KV, etcd::RangeResponse>(
            leader, options, [work](auto& stub, auto& context, auto& queue, uint64_t n) {
              etcd::RangeRequest request;
              request.set_key(KeyOf(n % kReadKeys));
              request.set_serializable(work == Work::kLocalRead);
              return stub.AsyncRange(&context, request, &queue);
            });
      default:
        return std::nullopt;
    }
  }

  std::vector<pid_t> pids() override { return LeaderFirst(processes_, leader_); }

 private:
  int ClientPort(int i) const { return ports_[static_cast<size_t>(2 * i)]; }
  int PeerPort(int i) const { return ports_[static_cast<size_t>(2 * i + 1)]; }

  // Returns the member that reports itself as leader. etcdctl waits for the connection.
  int FindLeader() {
    for (int attempt = 0; attempt < 60; ++attempt) {
      for (int i = 0; i < 3; ++i) {
        setenv("ETCDCTL_API", "3", 1);
        const auto status = testing::RunCommand({"etcdctl", "--endpoints",
                                                 fmt::format("127.0.0.1:{}", ClientPort(i)),
                                                 "endpoint", "status", "--write-out=simple"});
        // endpoint, id, version, size, is leader, …
        std::vector<std::string> columns;
        size_t start = 0;
        while (start <= status.output.size()) {
          const size_t end = std::min(status.output.find(", ", start), status.output.size());
          columns.push_back(status.output.substr(start, end - start));
          start = end + 2;
        }
        if (status.exit_code == 0 && columns.size() > 4 && columns[4] == "true") {
          return i;
        }
      }
    }
    KVORUM_CHECK(false, "etcd has no leader; logs in {}", directory_.path());
  }

  testing::TemporaryDirectory directory_;
  std::vector<int> ports_;
  std::vector<testing::Process> processes_;
  int leader_ = 0;
};

}  // namespace

std::unique_ptr<System> StartEtcd() { return std::make_unique<Etcd>(); }

}  // namespace kvorum::bench
