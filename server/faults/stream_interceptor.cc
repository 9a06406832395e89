#include "server/faults/stream_interceptor.h"

#include <fmt/format.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::faults {
namespace {

constexpr char kOnPurpose[] = "made up by kvorumd dev --trouble";
// The delay between the last message and the disconnect, in which a faulty broker can apply a
// partial commit.
constexpr std::chrono::milliseconds kLinger{300};
// A fault that lasts until the subscriber reacts ends after this many reaction timeouts, so that a
// subscriber that never reacts can continue.
constexpr int kPatiences = 2;

// Makes the last record of a commit or snapshot chunk one of a type that no schema has.
void PlantUnknownRecord(v1::MetadataUpdate& update, bool is_filtered) {
  constexpr int kUnknownField = 9'999;
  if (!update.has_commit() && !update.has_snapshot_chunk()) {
    return;
  }
  auto& records = update.has_commit() ? *update.mutable_commit()->mutable_records()
                                      : *update.mutable_snapshot_chunk()->mutable_records();
  if (!records.empty()) {
    records.RemoveLast();
  } else if (update.has_commit() && is_filtered) {
    update.mutable_commit()->add_offsets(update.commit().to().offset() - 1);
  }
  v1::MetadataRecord* record = records.Add();
  record->GetReflection()->MutableUnknownFields(record)->AddLengthDelimited(kUnknownField, "");
}

}  // namespace

StreamCheck* StreamInterceptor::check() {
  return broker_ != nullptr && broker_->stream().latest_stream() == number_ ? &broker_->stream()
                                                                            : nullptr;
}

std::optional<Interceptor::Reply> StreamInterceptor::OnRequest(std::string& bytes) {
  v1::SubscribeRequest request;
  if (!subscriber_.empty() || !request.ParseFromString(bytes)) {
    return std::nullopt;
  }
  MutexLock lock(state_.mutex);
  order_serial_ = state_.order.serial;
  subscriber_ = "named " + request.subscriber_id();
  if (request.has_broker_id()) {
    subscriber_ = fmt::format("broker {}", request.broker_id());
    broker_ = state_.Watch(request.broker_id());
  }
  if (broker_ != nullptr) {
    number_ = broker_->stream().OnSubscribe(request);
  }
  std::optional<Reply> reply = BeginSequel(request);
  bytes = request.SerializeAsString();
  return reply;
}

std::optional<Interceptor::Reply> StreamInterceptor::BeginSequel(v1::SubscribeRequest& request) {
  const auto found = state_.sequels.find(subscriber_);
  if (found == state_.sequels.end()) {
    return std::nullopt;
  }
  const Kind kind = state_.order.kind;
  if (kind == Kind::kNewGeneration && request.has_resume_from() &&
      Clock::now() < found->second + state_.settings.session_timeout * kPatiences) {
    return Reply{
        .end = rpc::ToGrpcStatus(MakeError(
            v1::GENERATION_MISMATCH, fmt::format("begin anew with a snapshot ({})", kOnPurpose)))};
  }
  if (kind == Kind::kReset || kind == Kind::kCutSnapshot) {
    // The controller answers a position of another filter with Reset and a snapshot. The follow-up
    // fault is consumed only at Hello, because this controller may still refuse the stream.
    request.set_resume_filter_id(request.resume_filter_id() + 1);
    sequel_ = kind;
    return std::nullopt;
  }
  state_.sequels.erase(found);
  return kind == Kind::kGoAway ? std::optional(GoAway()) : std::nullopt;
}

bool StreamInterceptor::IsOrdered(Kind kind) const {
  return state_.order.serial > order_serial_ && state_.order.kind == kind;
}

Interceptor::Reply StreamInterceptor::OnResponse(std::string bytes) {
  v1::SubscribeResponse response;
  if (!response.ParseFromString(bytes)) {
    return {.message = std::move(bytes)};
  }
  MutexLock lock(state_.mutex);
  if (silent_until_.has_value() || IsOrdered(Kind::kSilence)) {
    return KeepSilent();
  }
  if (IsOrdered(Kind::kGoAway)) {
    state_.sequels[subscriber_] = Clock::now();
    return GoAway();
  }
  if (IsOrdered(Kind::kNodeBehind) && node_ != state_.cut_off_node && state_.cut_off_node != 0) {
    // Deliver data that the lagging node lacks, because the subscriber may try that node next.
    Reply reply = Deliver(response);
    reply.end = BrokenConnection();
    return reply;
  }
  auto& updates = *response.mutable_updates();
  for (auto update = updates.begin(); update != updates.end(); ++update) {
    if (BreaksAfter(*update)) {
      updates.erase(update->has_snapshot_end() ? update : update + 1, updates.end());
      Reply reply = Deliver(response);
      reply.linger = kLinger;
      reply.end = BrokenConnection();
      return reply;
    }
  }
  return Deliver(response);
}

bool StreamInterceptor::BreaksAfter(v1::MetadataUpdate& update) {
  if (update.has_hello()) {
    hello_ = update.hello();
    if (sequel_.has_value()) {
      state_.sequels.erase(subscriber_);
    }
  }
  if (update.has_reset() && sequel_.has_value()) {
    update.mutable_reset()->set_reason(v1::Reset::REASON_COMPACTED);
    update.mutable_reset()->set_message(kOnPurpose);
  }
  if (update.has_snapshot_chunk() || update.has_snapshot_end()) {
    return sequel_ == Kind::kCutSnapshot;
  }
  const bool is_ordered = IsOrdered(Kind::kCutCommit) || IsOrdered(Kind::kCutSnapshot) ||
                          IsOrdered(Kind::kReset) || IsOrdered(Kind::kNewGeneration);
  if (!is_ordered || !update.has_commit()) {
    return false;
  }
  v1::Commit& commit = *update.mutable_commit();
  if (state_.order.is_overdue) {
    // The subscriber's filter has excluded the large commit.
    commit.set_part_count(std::max(commit.part_count(), 2u));
  }
  if (commit.part() + 1 >= commit.part_count()) {
    return false;
  }
  state_.sequels[subscriber_] = Clock::now();
  return true;
}

Interceptor::Reply StreamInterceptor::KeepSilent() {
  if (!silent_until_.has_value()) {
    silent_until_ =
        Clock::now() + (state_.settings.session_timeout + SureSilence(hello_)) * kPatiences;
    if (check() != nullptr) {
      check()->OnSilenced();
    }
  }
  const bool is_over = check() != nullptr && broker_->is_running()
                           ? !check()->awaits_end_of_silence()
                           : Clock::now() >= *silent_until_;
  return is_over ? Reply{.end = BrokenConnection()} : Reply{};
}

Interceptor::Reply StreamInterceptor::GoAway() {
  v1::SubscribeResponse response;
  response.add_updates()->mutable_go_away()->set_message(kOnPurpose);
  Reply reply = Deliver(response);
  reply.end = grpc::Status::OK;
  return reply;
}

Interceptor::Reply StreamInterceptor::Deliver(v1::SubscribeResponse& response) {
  for (v1::MetadataUpdate& update : *response.mutable_updates()) {
    if (broker_ != nullptr && broker_->gets_unknown_records()) {
      PlantUnknownRecord(update, hello_.filter_id() != 0);
    } else if (check() != nullptr) {
      check()->OnDelivered(update);
      broker_->isr().OnDelivered(update);
    }
  }
  return {.delay = state_.DelayAt(node_), .message = response.SerializeAsString()};
}

void StreamInterceptor::OnEnd(const std::optional<grpc::Status>& status) {
  MutexLock lock(state_.mutex);
  if (check() != nullptr) {
    if (status.has_value()) {
      check()->OnBroken(ReasonOf(*status));
    }
    check()->OnClosed();
  }
}

}  // namespace kvorum::faults
