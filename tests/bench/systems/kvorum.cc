#include <cstdlib>
#include <mutex>
#include <thread>

#include "kvorum/v1/entry.grpc.pb.h"
#include "kvorum/v1/metadata.grpc.pb.h"
#include "kvorum/v1/pipeline.grpc.pb.h"
#include "server/base/check.h"
#include "tests/bench/systems/system.h"
#include "tests/support/cluster.h"

namespace kvorum::bench {
namespace {

v1::PutEntryRequest EntryPut(uint64_t n) {
  v1::PutEntryRequest request;
  request.set_key(KeyOf(n));
  request.set_value(Value());
  return request;
}

// Sends one new write for each result that it receives. A write's tag is its send time.
std::optional<LoadResult> RunPipeline(const Address& leader, const LoadOptions& options) {
  constexpr int kWritesPerMessage = 250;
  v1::PipelineService::Stub stub(MakeChannels(leader, 1).front());
  grpc::ClientContext context;
  const auto call = stub.Write(&context);
  Tally tally(options);
  uint64_t n = 0;
  int open = 0;
  v1::WriteResponse response;
  for (bool goes_on = true; goes_on || open > 0;) {
    while (goes_on && open < options.in_flight) {
      v1::WriteRequest request;
      for (; open < options.in_flight && request.writes_size() < kWritesPerMessage; ++open) {
        v1::PipelinedWrite& write = *request.add_writes();
        write.set_tag(Tally::Clock::now().time_since_epoch().count());
        *write.mutable_put_entry() = EntryPut(n++);
      }
      call->Write(request);
    }
    if (!call->Read(&response)) {
      break;
    }
    for (const v1::PipelinedResult& result : response.results()) {
      const Tally::Clock::time_point sent{Tally::Clock::duration(result.tag())};
      goes_on = tally.Add(sent, result.has_put_entry());
      --open;
    }
  }
  call->WritesDone();
  const grpc::Status end = call->Finish();
  if (end.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    return std::nullopt;  // an earlier build
  }
  KVORUM_CHECK(end.ok(), "the pipeline broke: {}", end.error_message());
  return tally.Summarize();
}

LoadResult RunThreads(client::ControllerClient& client, const LoadOptions& options) {
  std::mutex mutex;
  Tally tally(options);
  std::vector<std::jthread> threads;
  threads.reserve(options.in_flight);
  for (int first = 0; first < options.in_flight; ++first) {
    threads.emplace_back([&, first] {
      for (uint64_t n = first;; n += options.in_flight) {
        const auto sent = Tally::Clock::now();
        const bool is_ok = client.PutEntry(EntryPut(n)).ok();
        const std::lock_guard<std::mutex> lock(mutex);
        if (!tally.Add(sent, is_ok)) {
          return;
        }
      }
    });
  }
  threads.clear();
  return tally.Summarize();
}

class Kvorum : public System {
 public:
  explicit Kvorum(bool is_secure) : cluster_({.is_secure = is_secure}) {
    cluster_.StartAll();
    leader_ = cluster_.WaitForLeader();
    KVORUM_CHECK(leader_ >= 0, "no leader; logs in {}", cluster_.path());
  }

  std::optional<LoadResult> Run(Work work, const LoadOptions& options) override {
    const Address leader{cluster_.endpoint(leader_), cluster_.credentials()};
    switch (work) {
      case Work::kPut:
        return RunPuts(leader, options);
      case Work::kPipeline:
        return RunPipeline(leader, options);
      case Work::kClient:
      case Work::kClientUnary: {
        client::ControllerClient client(cluster_.MakeClient()->endpoints(),
                                        {.batches_calls = work == Work::kClient});
        return RunThreads(client, options);
      }
      case Work::kBatch:
        return RunCalls<v1::MetadataService, v1::CommitResponse>(
            leader, options, [](auto& stub, auto& context, auto& queue, uint64_t n) {
              v1::CommitRequest request;
              for (uint64_t i = 0; i < kPutsPerBatch; ++i) {
                *request.add_operations()->mutable_put_entry() = EntryPut(n * kPutsPerBatch + i);
              }
              return stub.AsyncCommit(&context, request, &queue);
            });
      case Work::kRead:
      case Work::kLocalRead:
        break;
    }
    return RunCalls<v1::EntryService, v1::GetEntryResponse>(
        leader, options, [work](auto& stub, auto& context, auto& queue, uint64_t n) {
          v1::GetEntryRequest request;
          request.set_key(KeyOf(n % kReadKeys));
          if (work == Work::kLocalRead) {
            request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
          }
          return stub.AsyncGet(&context, request, &queue);
        });
  }

  RawCall Put(const std::string& key, const std::string& value) const override {
    v1::PutEntryRequest request;
    request.set_key(key);
    request.set_value(value);
    return {"/kvorum.v1.EntryService/Put", request.SerializeAsString()};
  }

  // An empty request subscribes to everything.
  RawCall Subscribe() const override { return {"/kvorum.v1.MetadataStreamService/Subscribe", ""}; }

  std::vector<Member> members() override {
    std::vector<Member> all;
    for (int place = 0; place < cluster_.size(); ++place) {
      const int node = (leader_ + place) % cluster_.size();
      all.push_back(
          {cluster_.process(node).pid(), {cluster_.endpoint(node), cluster_.credentials()}});
    }
    return all;
  }

  std::string version() override {
    const std::string output =
        testing::RunCommand({testing::Cluster::BinaryPath("kvorumd"), "--version"}).output;
    return output.substr(0, output.find('\n'));
  }

 private:
  testing::Cluster cluster_;
  int leader_ = -1;
};

}  // namespace

std::unique_ptr<System> StartKvorum(const std::string& daemon, bool is_secure) {
  setenv("KVORUM_TEST_DAEMON", daemon.c_str(), 1);
  return std::make_unique<Kvorum>(is_secure);
}

}  // namespace kvorum::bench
