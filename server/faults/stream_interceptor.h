#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kvorum/v1/stream.pb.h"
#include "server/faults/fault_state.h"
#include "server/faults/interceptor.h"

namespace kvorum::faults {

// Applies the faults in FaultState to one subscription, and reports delivered messages to the check
// of its broker. Owned by the call, and used by one thread at a time.
class StreamInterceptor final : public Interceptor {
 public:
  StreamInterceptor(FaultState& stage, int32_t node) : state_(stage), node_(node) {}

  std::optional<Reply> OnRequest(std::string& bytes) override;
  Reply OnResponse(std::string bytes) override;
  void OnEnd(const std::optional<grpc::Status>& status) override;

 private:
  using Clock = std::chrono::steady_clock;

  // Returns null if the stream names no broker, or if that broker has opened a newer stream.
  StreamCheck* check() REQUIRES_LOCK(state_.mutex);
  // Starts the second half of the fault that ended the subscriber's previous stream.
  std::optional<Reply> BeginSequel(v1::SubscribeRequest& request) REQUIRES_LOCK(state_.mutex);
  bool IsOrdered(Kind kind) const REQUIRES_LOCK(state_.mutex);
  // Returns true if the stream must break after `update`, which it may modify.
  bool BreaksAfter(v1::MetadataUpdate& update) REQUIRES_LOCK(state_.mutex);
  Reply KeepSilent() REQUIRES_LOCK(state_.mutex);
  Reply GoAway() REQUIRES_LOCK(state_.mutex);
  Reply Deliver(v1::SubscribeResponse& response) REQUIRES_LOCK(state_.mutex);

  FaultState& state_;
  const int32_t node_;
  std::string subscriber_;    // by what its next stream is recognised
  int64_t order_serial_ = 0;  // when it was opened
  std::optional<Kind> sequel_;
  std::optional<Clock::time_point> silent_until_;
  v1::Hello hello_;
  std::shared_ptr<BrokerCheck> broker_;
  int64_t number_ = 0;  // among the streams of `broker_`
};

}  // namespace kvorum::faults
