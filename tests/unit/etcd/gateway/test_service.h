#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "etcd/rpc.pb.h"
#include "server/base/check.h"
#include "server/etcd/api/call.h"
#include "server/etcd/api/errors.h"

namespace kvorum::etcd {

// A Service without a store. It aborts if the gateway breaks the contract of call.h.
//   Put      returns the request as `prev_kv`. With the key "head", the value describes the caller.
//            The key "fail" fails with the value as the message, and "hold" waits for Release.
//   Range    returns `limit` keys of 1,000 bytes in parts. The key "break" fails after 1,000 keys.
//   Watch    confirms each watch. The key "flood" then sends events whenever the sink is writable.
//   Lock     never answers.
// The token "bad" is refused. Other methods return empty messages.
class TestService final : public Service {
 public:
  static constexpr size_t kFloodEventBytes = size_t{32} << 10;

  std::shared_ptr<Call> Open(CallHead head, CallSink& sink) override {
    if (head.token == "bad") {
      sink.Finish(ToStatus(Error::kInvalidAuthToken));
      return nullptr;
    }
    return std::make_shared<TestCall>(*this, std::move(head), sink);
  }

  // Answers the Put that waits. Only on the loop.
  void Release() {
    if (const std::shared_ptr<TestCall> call = held_.lock()) {
      call->Reply("");
    }
  }

  // Any thread.
  std::atomic<bool> has_leader = true;
  std::atomic<int64_t> open_calls = 0;
  std::atomic<int64_t> cancelled_calls = 0;
  std::atomic<int64_t> messages = 0;
  std::atomic<int64_t> blocked_floods = 0;  // how often a flood found its sink full
  std::atomic<size_t> flooded_bytes = 0;

 private:
  class TestCall final : public Call, public std::enable_shared_from_this<TestCall> {
   public:
    TestCall(TestService& service, CallHead head, CallSink& sink)
        : service_(service), head_(std::move(head)), sink_(&sink) {
      ++service_.open_calls;
    }
    ~TestCall() override {
      KVORUM_CHECK(sink_ == nullptr, "a call was dropped without OnCancel");
      --service_.open_calls;
    }

    void Reply(std::string message) {
      if (sink_ != nullptr) {
        sink_->Send(std::move(message));
        Finish(absl::OkStatus());
      }
    }

    void OnMessageStart(size_t size) override {
      CheckOpen();
      announced_ = static_cast<int64_t>(size);
    }
    void OnMessage(std::string_view message) override {
      CheckOpen();
      KVORUM_CHECK(std::exchange(announced_, -1) >= std::ssize(message), "an unannounced message");
      KVORUM_CHECK(received_++ == 0 || head_.method == Method::kWatch ||
                       head_.method == Method::kLeaseKeepAlive,
                   "a second request for a unary method");
      ++service_.messages;
      Serve(std::string(message));
    }
    void OnHalfClose() override {
      CheckOpen();
      if (head_.method == Method::kLeaseKeepAlive) {
        Finish(absl::OkStatus());
      }
    }
    void OnWritable() override {
      CheckOpen();
      head_.method == Method::kRange ? SendKeys() : Flood();
    }
    void OnCancel() override {
      CheckOpen();
      sink_ = nullptr;
      ++service_.cancelled_calls;
    }

   private:
    void CheckOpen() const { KVORUM_CHECK(sink_ != nullptr, "a call was used after its end"); }
    void Finish(const absl::Status& status) { std::exchange(sink_, nullptr)->Finish(status); }

    void Serve(const std::string& message) {
      switch (head_.method) {
        case Method::kPut:
          return Put(message);
        case Method::kRange:
          return Range(message);
        case Method::kWatch:
          return Watch(message);
        case Method::kLeaseKeepAlive:
          return sink_->Send("");
        case Method::kLock:
          return;
        default:
          service_.has_leader ? Reply("") : Finish(ToStatus(Error::kNoLeader));
      }
    }

    void Put(const std::string& message) {
      etcdserverpb::PutRequest request;
      if (!request.ParseFromString(message) || request.key() == "fail") {
        return Finish(absl::InvalidArgumentError(request.value()));
      }
      if (request.key() == "hold") {
        service_.held_ = weak_from_this();
        return;
      }
      etcdserverpb::PutResponse response;
      response.mutable_prev_kv()->set_key(request.key());
      response.mutable_prev_kv()->set_lease(request.lease());
      response.mutable_prev_kv()->set_value(
          request.key() != "head" ? request.value()
                                  : head_.token + "|" + head_.principal + "|" + head_.address +
                                        (head_.requires_leader ? "|leader" : ""));
      Reply(response.SerializeAsString());
    }

    void Range(const std::string& message) {
      etcdserverpb::RangeRequest request;
      if (!request.ParseFromString(message)) {
        return Finish(absl::InternalError("malformed"));
      }
      keys_left_ = std::clamp<int64_t>(request.limit(), 0, 100'000);
      breaks_at_ = request.key() == "break" ? keys_left_ - 1'000 : -1;
      etcdserverpb::RangeResponse first;
      etcdserverpb::RangeResponse key;
      etcdserverpb::RangeResponse last;
      first.mutable_header()->set_revision(7);
      key.add_kvs()->set_value(std::string(1'000, 'v'));
      last.set_count(keys_left_);
      key_part_ = key.SerializeAsString();
      last_part_ = last.SerializeAsString();
      sink_->BeginMessage(first.ByteSizeLong() + keys_left_ * key_part_.size() + last_part_.size());
      sink_->SendPart(first.SerializeAsString());
      SendKeys();
    }

    void SendKeys() {
      for (; keys_left_ > 0 && sink_->IsWritable(); --keys_left_) {
        if (keys_left_ == breaks_at_) {
          return Finish(ToStatus(Error::kCompacted));
        }
        sink_->SendPart(key_part_);
      }
      if (keys_left_ == 0) {
        sink_->SendPart(last_part_);
        Finish(absl::OkStatus());
      }
    }

    void Watch(const std::string& message) {
      etcdserverpb::WatchRequest request;
      if (!request.ParseFromString(message)) {
        return Finish(absl::InternalError("malformed"));
      }
      etcdserverpb::WatchResponse response;
      response.set_created(true);
      response.set_watch_id(received_);
      sink_->Send(response.SerializeAsString());
      if (request.create_request().key() == "flood") {
        Flood();
      }
    }

    void Flood() {
      etcdserverpb::WatchResponse response;
      response.add_events()->mutable_kv()->set_value(std::string(kFloodEventBytes, 'e'));
      while (sink_->IsWritable()) {
        sink_->Send(response.SerializeAsString());
        service_.flooded_bytes += kFloodEventBytes;
      }
      ++service_.blocked_floods;
    }

    TestService& service_;
    const CallHead head_;
    CallSink* sink_;  // null once the call has ended
    int64_t announced_ = -1;
    int64_t received_ = 0;
    int64_t keys_left_ = 0;
    int64_t breaks_at_ = -1;
    std::string key_part_;
    std::string last_part_;
  };

  std::weak_ptr<TestCall> held_;
};

}  // namespace kvorum::etcd
