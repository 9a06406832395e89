// Tests the rules by which ControllerClient batches concurrent calls.

#include <gtest/gtest.h>

#include <atomic>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "client/cpp/src/get_batcher.h"
#include "client/write_pipeline.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client {
namespace {

// The fake's responses say how they were reached: a version is kAlone or kInBatch.
class BatchingTest : public ::testing::Test {
 protected:
  using PipelineCall = testing::FakeController::PipelineCall;
  static constexpr int64_t kAlone = 1;
  static constexpr int64_t kInBatch = 2;

  BatchingTest() {
    server_.on_put = [this](const v1::PutEntryRequest& request, v1::PutEntryResponse& response) {
      HoldIfAsked(request.key());
      NoteId(request);
      response.set_version(kAlone);
      return grpc::Status::OK;
    };
    server_.on_get = [this](const v1::GetEntryRequest& request, v1::GetEntryResponse& response) {
      HoldIfAsked(request.key());
      response.mutable_entry()->set_version(kAlone);
      return grpc::Status::OK;
    };
    server_.on_get_many = [this](const auto& request, auto& response) {
      return AnswerGets(request, response);
    };
    server_.on_pipeline = [this](PipelineCall& call) { return AnswerWrites(call); };
  }
  ~BatchingTest() override {
    Release();
    threads_.clear();
  }

  // Creates the client, and keeps enough puts and gets in progress that the next call is batched.
  void StartBusyClient(ControllerClientOptions options = {}) {
    client_ = std::make_unique<ControllerClient>(
        std::make_shared<Endpoints>(std::vector{server_.endpoint()}, std::nullopt,
                                    MemberDiscovery::kOff),
        std::move(options));
    for (int i = 1; i < CallBatcher::kMinOverlap; ++i) {
      threads_.emplace_back([this] { Put("held"); });
      threads_.emplace_back([this] { Get("held"); });
    }
    ASSERT_TRUE(testing::Eventually([this] { return held_ == std::ssize(threads_); }));
  }

  // Returns kAlone or kInBatch, or the negated error reason.
  int64_t Put(const std::string& key, const CallOptions& call = kPatient,
              v1::PutEntryRequest request = {}) {
    request.set_key(key);
    const auto answer = client_->PutEntry(request, call);
    return answer.ok() ? answer->version() : -answer.error().reason;
  }
  int64_t Get(const std::string& key, const CallOptions& call = kPatient,
              v1::GetEntryRequest request = {}) {
    request.set_key(key);
    const auto answer = client_->GetEntry(request, call);
    return answer.ok() ? answer->entry().version() : -answer.error().reason;
  }

  // The key "missing" does not exist, and "unread" does not fit into the response.
  grpc::Status AnswerGets(const v1::GetEntriesRequest& request, v1::GetEntriesResponse& response) {
    ++batch_count_;
    HoldIfAsked(request.names(0).key());
    for (const v1::EntryKey& name : request.names()) {
      if (name.key() == "unread") {
        break;
      }
      v1::GetEntriesResponse::Result& result = *response.add_results();
      result.mutable_entry()->set_key(name.key());
      result.mutable_entry()->set_version(kInBatch);
      result.mutable_entry()->set_value(std::to_string(request.options().consistency()));
      if (name.key() == "missing") {
        result.mutable_status()->set_code(grpc::StatusCode::NOT_FOUND);
        result.mutable_status()->set_reason("UNKNOWN_KEY");
      }
    }
    return grpc::Status::OK;
  }

  // The key "ignored" gets no result, "last" ends the call, and "elsewhere" is for the leader.
  grpc::Status AnswerWrites(PipelineCall& call) {
    ++batch_count_;
    for (v1::WriteRequest request; call.Read(&request);) {
      v1::WriteResponse response;
      for (const v1::PipelinedWrite& write : request.writes()) {
        const std::string& key = write.put_entry().key();
        NoteId(write.put_entry());
        if (key == "last") {
          return grpc::Status::OK;
        }
        v1::PipelinedResult& result = *response.add_results();
        result.set_tag(key == "ignored" ? 0 : write.tag());
        result.mutable_put_entry()->set_version(kInBatch);
        if (key == "elsewhere") {
          result.mutable_failure()->set_code(grpc::StatusCode::UNAVAILABLE);
          result.mutable_failure()->set_details(testing::NotController("leader:1").error_details());
        }
      }
      call.Write(response);
    }
    return grpc::Status::OK;
  }

  void HoldIfAsked(const std::string& key) {
    if (key == "held") {
      ++held_;
      is_released_.wait(false);
    }
  }
  void Release() {
    is_released_ = true;
    is_released_.notify_all();
  }
  void NoteId(const v1::PutEntryRequest& request) {
    const std::scoped_lock lock(mutex_);
    request_ids_.push_back(request.options().request_id());
  }

  static inline const CallOptions kPatient = {.timeout = std::chrono::seconds(60),
                                              .attempt_timeout = std::chrono::seconds(60)};
  std::atomic<int> held_ = 0;
  std::atomic<bool> is_released_ = false;
  std::atomic<int> batch_count_ = 0;  // of pipelines and GetMany calls
  std::mutex mutex_;
  std::vector<std::string> request_ids_;
  testing::FakeController server_;
  std::unique_ptr<ControllerClient> client_;
  std::vector<std::jthread> threads_;
};

TEST_F(BatchingTest, BeginsAtFourOverlappingCallsAndKeepsEachResult) {
  StartBusyClient();
  EXPECT_EQ(batch_count_, 0);
  EXPECT_EQ(Put("k"), kInBatch);
  EXPECT_EQ(Get("k"), kInBatch);
  EXPECT_EQ(Get("missing"), -v1::UNKNOWN_KEY);
  EXPECT_EQ(Get("unread"), kAlone);
  Release();
  threads_.clear();
  EXPECT_EQ(Put("k"), kAlone);
  EXPECT_EQ(Get("k"), kAlone);
}

TEST_F(BatchingTest, AnOptionTurnsItOff) {
  StartBusyClient({.batches_calls = false});
  EXPECT_EQ(Put("k"), kAlone);
  EXPECT_EQ(Get("k"), kAlone);
}

TEST_F(BatchingTest, SomeCallsStaySeparate) {
  StartBusyClient();
  v1::PutEntryRequest large;
  large.set_value(std::string(WritePipeline::kMaxWriteBytes, 'v'));
  EXPECT_EQ(Put("k", kPatient, large), kAlone);
  v1::PutEntryRequest waiting;
  waiting.mutable_options()->set_wait(v1::WAIT_APPLIED_BY_ALL);
  EXPECT_EQ(Put("k", kPatient, waiting), kAlone);
  EXPECT_EQ(Put("k", {.endpoint = server_.endpoint()}), kAlone);
  EXPECT_EQ(Get("k", {.endpoint = server_.endpoint()}), kAlone);
  EXPECT_EQ(Get("k", {.prefers_leader = true}), kAlone);
}

TEST_F(BatchingTest, AfterARefusalCallsAreResentAndStaySeparate) {
  const auto refuse = [this](auto&&...) {
    ++batch_count_;
    return grpc::Status(grpc::StatusCode::PERMISSION_DENIED, "the proxy has no such route");
  };
  server_.on_pipeline = refuse;
  server_.on_get_many = refuse;
  StartBusyClient();
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Put("k"), kAlone);
    EXPECT_EQ(Get("k"), kAlone);
  }
  EXPECT_EQ(batch_count_, 2);
}

TEST_F(BatchingTest, WritesStaySeparateBehindAFollower) {
  StartBusyClient();
  EXPECT_EQ(Put("elsewhere"), kAlone);
  EXPECT_EQ(Put("k"), kAlone);
}

TEST_F(BatchingTest, WritesStaySeparateBehindAProxyThatHoldsThePipelineBack) {
  server_.on_pipeline = [this](PipelineCall&) {
    is_released_.wait(false);
    return grpc::Status::OK;
  };
  StartBusyClient();
  EXPECT_EQ(Put("k", {.attempt_timeout = std::chrono::milliseconds(1100)}), kAlone);
}

TEST_F(BatchingTest, AWriteThatAnEndedPipelineLeftUnansweredIsResentWithItsId) {
  StartBusyClient();
  EXPECT_EQ(Put("last"), kAlone);
  ASSERT_EQ(request_ids_.size(), 2U);
  EXPECT_EQ(request_ids_[0], request_ids_[1]);
  EXPECT_EQ(Put("k"), kInBatch);
}

TEST_F(BatchingTest, ATimeoutRetiresThePipeline) {
  StartBusyClient();
  WritePipeline pipeline;
  const auto channel = client_->endpoints()->Connect(server_.endpoint(), TimePoint::max());
  const auto write = [&](const std::string& key, std::chrono::milliseconds time) {
    v1::PipelinedWrite put;
    put.mutable_put_entry()->set_key(key);
    v1::PipelinedResult result;
    const auto status = pipeline.Write(channel, put, TimePoint::Steady::now() + time, result);
    return status.has_value() && status->ok();
  };
  EXPECT_TRUE(write("k", std::chrono::seconds(60)));
  const int before = batch_count_;
  EXPECT_FALSE(write("ignored", std::chrono::milliseconds(20)));
  EXPECT_TRUE(write("k", std::chrono::seconds(60)));
  EXPECT_EQ(batch_count_, before + 1);
}

TEST_F(BatchingTest, AGetJoinsOnlyAnUnsentBatchWithItsOptionsAndKeepsItsDeadline) {
  StartBusyClient();
  for (int i = 0; i < GetBatcher::kMaxCallsInFlight; ++i) {
    threads_.emplace_back([this] { Get("held"); });
    ASSERT_TRUE(testing::Eventually([this] { return held_ == std::ssize(threads_); }));
  }
  for (const std::string key : {"a", "b", "c"}) {
    threads_.emplace_back([this, key] {
      v1::GetEntryRequest request;
      request.set_key(key);
      const v1::Entry entry = client_->GetEntry(request, kPatient).value().entry();
      EXPECT_EQ(entry.key(), key);
      EXPECT_EQ(entry.value(), "0");
    });
  }
  v1::GetEntryRequest local;
  local.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
  EXPECT_EQ(client_->GetEntry(local, kPatient).value().entry().value(), "2");
  EXPECT_EQ(batch_count_, GetBatcher::kMaxCallsInFlight + 1);
  EXPECT_NE(Get("k", {.timeout = std::chrono::milliseconds(200)}), kInBatch);
}

}  // namespace
}  // namespace kvorum::client
