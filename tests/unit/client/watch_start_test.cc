// Tests how a MetadataWatcher begins: like a read, or at the position of one.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <mutex>
#include <vector>

#include "client/cpp/src/stream_start.h"
#include "client/kvorum.h"
#include "client/metadata_watcher.h"
#include "tests/unit/client/fake_controller.h"
#include "tests/unit/client/recording_listener.h"

namespace kvorum::client {
namespace {

TEST(StreamStartTest, NeedsALeaderUntilTheTimeHasPassedAndEveryEndpointWasTried) {
  const std::vector<std::string> all = {"a", "b"};
  const TimePoint first = TimePoint::Steady::now();
  const TimePoint late = first + StreamStart::kLeaderWait;
  StreamStart start;
  EXPECT_TRUE(start.NeedsLeader("a", all, first));
  EXPECT_TRUE(start.NeedsLeader("a", all, late));
  EXPECT_TRUE(start.NeedsLeader("b", all, late));
  EXPECT_FALSE(start.NeedsLeader("a", all, late));
  start.Reset();
  for (const char* endpoint : {"a", "b", "a"}) {
    EXPECT_TRUE(start.NeedsLeader(endpoint, all, late));
  }
}

class WatchStartTest : public ::testing::Test {
 protected:
  using Answer = std::function<grpc::Status(const v1::SubscribeRequest&, testing::FakeStream&)>;

  void Serve(Answer answer) {
    server_.on_subscribe = [this, answer](const v1::SubscribeRequest& request,
                                          testing::FakeStream& stream) {
      std::unique_lock lock(mutex_);
      requests_.push_back(request);
      lock.unlock();
      return answer(request, stream);
    };
  }

  static grpc::Status SendEmptySnapshot(const v1::SubscribeRequest&, testing::FakeStream& stream) {
    stream.SendHello(testing::At(50, 1), true);
    stream.SendSnapshot({}, testing::At(50, 1));
    stream.WaitForCancel();
    return grpc::Status::OK;
  }

  std::vector<v1::SubscribeRequest> requests() {
    const std::scoped_lock lock(mutex_);
    return requests_;
  }

  // Watches the changes from offset 10 until the watcher stops, and returns its reason.
  v1::ErrorReason ReasonOfEnd() {
    std::promise<v1::ErrorReason> reason;
    MetadataWatcher watcher(
        endpoints_,
        {.resume_from = testing::At(10, 1),
         .on_warning = nullptr,
         .changes_only = true,
         .on_refusal = [&](const CallError& error) { reason.set_value(error.reason); }},
        listener_);
    watcher.Start();
    EXPECT_TRUE(testing::Eventually([&] { return watcher.status().refusal.has_value(); }));
    watcher.Stop();
    return watcher.status().refusal.has_value() ? reason.get_future().get() : v1::UNKNOWN;
  }

  std::mutex mutex_;
  std::vector<v1::SubscribeRequest> requests_;
  testing::FakeController server_;
  testing::RecordingListener listener_;
  const std::shared_ptr<Endpoints> endpoints_ =
      std::make_shared<Endpoints>(std::vector{server_.endpoint()});
};

TEST_F(WatchStartTest, BeginsAfterItsClientsWriteAndWithoutALeaderOnlyWithAWarning) {
  server_.on_put = [](const v1::PutEntryRequest&, v1::PutEntryResponse& response) {
    *response.mutable_header()->mutable_applied() = testing::At(42, 1);
    return grpc::Status::OK;
  };
  Serve([](const v1::SubscribeRequest& request, testing::FakeStream& stream) {
    return request.start().consistency() == v1::CONSISTENCY_LOCAL
               ? SendEmptySnapshot(request, stream)
               : testing::LeaderNotAvailable();
  });
  ASSERT_TRUE(ControllerClient(endpoints_).PutEntry({}).ok());
  std::string warnings;
  MetadataWatcher watcher(
      endpoints_, {.on_warning = [&](const std::string& line) { warnings += line; }}, listener_);
  watcher.Start();
  ASSERT_TRUE(testing::Eventually([&] { return watcher.status().live; }));
  watcher.Stop();
  EXPECT_EQ(requests().front().start().consistency(), v1::CONSISTENCY_LINEARIZABLE);
  for (const v1::SubscribeRequest& request : requests()) {
    EXPECT_EQ(request.start().min_position().offset(), 42);
  }
  EXPECT_THAT(warnings, ::testing::HasSubstr("no leader confirmed the start"));
  EXPECT_TRUE(watcher.status().began_unconfirmed);
  EXPECT_EQ(endpoints_->seen().Get()->offset(), 50);
}

TEST_F(WatchStartTest, OnlyASnapshotThatNoLeaderHasConfirmedMayBeStale) {
  std::atomic<bool> has_leader = true;
  Serve([&](const v1::SubscribeRequest& request, testing::FakeStream& stream) {
    return has_leader || request.start().consistency() == v1::CONSISTENCY_LOCAL
               ? SendEmptySnapshot(request, stream)
               : testing::LeaderNotAvailable();
  });
  const auto store =
      Kvorum::Connect(server_.endpoint(), {.discovery = MemberDiscovery::kOff}).value();
  for (const bool is_confirmed : {true, false}) {
    has_leader = is_confirmed;
    std::promise<bool> may_be_stale;
    std::future<bool> first = may_be_stale.get_future();
    const auto watch = store->WatchBatches(
        {}, [&](const EntryBatch& batch) { may_be_stale.set_value(batch.may_be_stale); });
    ASSERT_TRUE(watch.ok()) << ToText(watch.error());
    EXPECT_EQ(first.get(), !is_confirmed);
  }
}

TEST_F(WatchStartTest, ABrokerDoesNotWaitForALeader) {
  Serve(SendEmptySnapshot);
  MetadataWatcher watcher(endpoints_, {}, listener_);
  watcher.SetBroker(1, 5);
  watcher.Start();
  ASSERT_TRUE(testing::Eventually([&] { return watcher.status().live; }));
  EXPECT_FALSE(requests().front().has_start());
  EXPECT_FALSE(requests().front().skip_empty_commits());
}

TEST_F(WatchStartTest, ChangesResumeWithTheFilterOfTheFirstStreamAndEndInAnotherGeneration) {
  Serve([](const v1::SubscribeRequest& request, testing::FakeStream& stream) {
    if (!request.resume_any_filter()) {
      return testing::MakeStatus({grpc::StatusCode::FAILED_PRECONDITION, "GENERATION_MISMATCH"});
    }
    stream.SendHello(request.resume_from(), false, 1000, /*filter_id=*/77);
    stream.SendCommit(10, testing::At(12, 1), {});
    return grpc::Status::OK;
  });
  EXPECT_EQ(ReasonOfEnd(), v1::GENERATION_MISMATCH);
  ASSERT_EQ(requests().size(), 2U);
  EXPECT_EQ(requests()[1].resume_filter_id(), 77U);
  EXPECT_EQ(requests()[1].resume_from().offset(), 12);
  EXPECT_EQ(listener_.Calls(), "commit 10-12 x0");
}

TEST_F(WatchStartTest, ChangesEndInsteadOfTakingASnapshot) {
  const std::vector<std::pair<v1::Reset::Reason, v1::ErrorReason>> cases = {
      {v1::Reset::REASON_UNSPECIFIED, v1::POSITION_OUT_OF_RANGE},  // sent without a Reset
      {v1::Reset::REASON_GENERATION, v1::GENERATION_MISMATCH},
      {v1::Reset::REASON_DIVERGED, v1::POSITION_DISCARDED},
      {v1::Reset::REASON_COMPACTED, v1::POSITION_OUT_OF_RANGE},
      {v1::Reset::REASON_FILTER, v1::POSITION_OUT_OF_RANGE}};
  Serve([this, cases](const v1::SubscribeRequest&, testing::FakeStream& stream) {
    v1::MetadataUpdate update;
    update.mutable_reset()->set_reason(cases.at(requests().size() - 1).first);
    stream.SendHello(testing::At(50, 1), true);
    if (update.reset().reason() != v1::Reset::REASON_UNSPECIFIED) {
      stream.Send(update);
    }
    stream.SendSnapshot({}, testing::At(50, 1));
    return grpc::Status::OK;
  });
  for (const auto& [reset, reason] : cases) {
    EXPECT_EQ(ReasonOfEnd(), reason) << v1::Reset::Reason_Name(reset);
  }
  EXPECT_EQ(listener_.Calls(), "");
}

TEST_F(WatchStartTest, ChangesEndAtAGap) {
  Serve([](const v1::SubscribeRequest& request, testing::FakeStream& stream) {
    stream.SendHello(request.resume_from(), false);
    stream.SendCommit(11, testing::At(12, 1), {});
    return grpc::Status::OK;
  });
  EXPECT_EQ(ReasonOfEnd(), v1::POSITION_OUT_OF_RANGE);
  EXPECT_EQ(requests().size(), 1U);
}

}  // namespace
}  // namespace kvorum::client
