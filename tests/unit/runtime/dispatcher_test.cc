#include "server/runtime/dispatcher.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "storage/memory/memory_storage.h"

namespace kvorum {
namespace {

// Runs a node whose queue of writes for the disk is always full.
class FullQueueTest : public ::testing::Test,
                      private PeerTransport,
                      private NodeObserver,
                      private RequestObserver {
 protected:
  FullQueueTest() {
    NodeConfig config;
    config.raft.cluster_id = "test";
    config.raft.generation = 1;
    config.raft.self = {NodeId(1), Uuid::FromBytes("0123456789abcdef").value()};
    config.raft.bootstrap_servers = {{"peer", 7401}};
    config.max_inflight_append_bytes = 0;
    runner_.Start({.node = std::move(config),
                   .publisher = {},
                   .storage = storage_,
                   .transport = *this,
                   .observer = *this,
                   .recovered = recovered_});
  }

  // A shutdown refuses the waiting writes, which the loop could otherwise never finish.
  ~FullQueueTest() override { runner_.Shutdown(Duration::zero()); }

  // Returns a future that is ready once the request has been answered.
  template <typename Request>
  std::future<void> Submit(const Request& request) {
    const auto answered = std::make_shared<std::promise<void>>();
    Dispatch(runner_, KindOf<Request>(), {.observer = *this, .method = "test"}, request, {},
             [answered](const auto& /*reply*/) { answered->set_value(); });
    return answered->get_future();
  }

 private:
  void Send(raft::SendRequest /*request*/) override {}
  void OnRaftTrace(const raft::RaftTrace& /*trace*/) override {}
  void OnLeadership(const raft::LeadershipChange& /*change*/) override {}
  void OnActiveController(Epoch /*epoch*/, bool /*active*/) override {}
  void OnReadiness(bool /*is_ready*/) override {}
  void OnAnswered(const Answered& /*answered*/) override {}
  void OnDequeued(Duration /*waited*/) override {}

  MemoryDisk disk_{"test"};
  MemoryStorage storage_{disk_};
  const RecoveredState recovered_ = storage_.Recover().value();
  NodeRunner runner_{/*max_requests=*/100};
};

TEST_F(FullQueueTest, RenewalsPassTheWritesThatWaitForTheDisk) {
  constexpr auto kLimit = std::chrono::seconds(30);
  const std::future<void> write = Submit(v1::RegisterBrokerRequest());
  EXPECT_EQ(Submit(v1::ClaimPartitionsRequest()).wait_for(kLimit), std::future_status::ready);
  EXPECT_EQ(Submit(v1::RenewSessionRequest()).wait_for(kLimit), std::future_status::ready);
  EXPECT_EQ(write.wait_for(Duration::zero()), std::future_status::timeout);
}

}  // namespace
}  // namespace kvorum
