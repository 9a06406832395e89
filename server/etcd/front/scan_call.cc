#include "server/etcd/front/scan_call.h"

#include <algorithm>
#include <string>

#include "server/base/background_free.h"
#include "server/base/check.h"
#include "server/metadata/tenants/range_reader.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {

ScanCall::~ScanCall() {
  if (!has_ended()) {
    Leave();
  }
}

void ScanCall::BeginResponse() {
  KVORUM_CHECK(stage_ == Stage::kUnused, "a call has two responses");
  ClearDeadline();
  stage_ = Stage::kDue;
  Schedule();
}

void ScanCall::Step(Work& budget) {
  if (!has_ended() && stage_ == Stage::kDue) {
    Start(budget);
  }
  if (!has_ended() && stage_ == Stage::kScanning && !FailIfTrimmed()) {
    Continue(budget);
  }
  if (!has_ended() && stage_ == Stage::kSending && !FailIfTrimmed()) {
    Send(budget);
  }
  // The call keeps its charge until the client has read most of the response.
  if (!has_ended() && stage_ == Stage::kDraining && sink().IsWritable()) {
    Finish(absl::OkStatus());
  }
}

void ScanCall::OnTick(TimePoint now) {
  FrontCall::OnTick(now);
  if (scan_ != nullptr) {
    FailIfTrimmed();
  } else if (claim_.ticket != 0 && context().shared.scans.IsFirst(grant().tenant, claim_)) {
    Schedule();  // another tenant may have freed the budget
  }
}

void ScanCall::OnEnded() {
  DropScan();
  Leave();
}

void ScanCall::Start(Work& budget) {
  // A connection with a backlog gets no further responses. OnWritable schedules the call again.
  if (!sink().IsWritable()) {
    Leave();
    return;
  }
  if (claim_.ticket != 0 && !(HoldResponse(wanted_bytes_) && TakePlace())) {
    HoldResponse(0);
    return;
  }
  absl::StatusOr<std::unique_ptr<Scan>> scan = MakeScan(budget);
  if (!scan.ok()) {
    Finish(scan.status());
    return;
  }
  scan_ = *std::move(scan);
  stage_ = Stage::kScanning;
}

void ScanCall::Continue(Work& budget) {
  // A scan without a place gets a whole slice, so that a small one never has to queue.
  Work left =
      claim_.has_place ? std::max(budget, tenants::kWorkOfItem) : context().member.config.slice;
  budget -= left;
  const bool is_complete = scan_->Step(keyspace(), left);
  budget += left;
  if (scan_->refusal.has_value()) {
    Finish(ToStatus(*scan_->refusal));
    return;
  }
  ResponseParts& response = scan_->response;
  if (is_complete && response.size() <= ResponseParts::kPartBytes &&
      method() != Method::kRangeStream) {
    budget -= tenants::WorkOfBytes(response.size());
    Reply(response.Take(SIZE_MAX));
    return;
  }
  const size_t held = scan_->held_bytes() + response.held_bytes();
  if (held > context().member.config.budget_bytes) {
    Finish(ToStatus(scan_->error_if_too_large));
    return;
  }
  wanted_bytes_ = std::max(is_complete ? 0 : wanted_bytes_, held + BufferedBytes(response.size()));
  if (!HoldResponse(wanted_bytes_)) {
    wanted_bytes_ *= is_complete ? 1 : 2;  // so that a growing scan starts over only a few times
    Queue();
  } else if (is_complete) {
    Leave();
    stage_ = Stage::kSending;
  } else if (TakePlace()) {
    Schedule();
  } else {
    Queue();
  }
}

void ScanCall::Send(Work& budget) {
  ResponseParts& response = scan_->response;
  while (response.size() > 0 && budget > kNoWork && sink().IsWritable()) {
    const size_t before = response.size();
    SendPart(response, !std::exchange(has_sent_, true));
    budget -= tenants::kWorkOfItem + tenants::WorkOfBytes(before - response.size());
  }
  if (response.size() == 0) {
    scan_.reset();
    stage_ = Stage::kDraining;
  } else if (sink().IsWritable()) {
    Schedule();
  }
}

void ScanCall::SendPart(ResponseParts& response, bool is_first) {
  if (is_first) {
    sink().BeginMessage(response.size());
  }
  sink().SendPart(response.Take());
}

bool ScanCall::FailIfTrimmed() {
  if (!tenants::CanReadAt(keyspace(), scan_->first_place)) {
    Finish(ToStatus(scan_->error_if_trimmed));
  }
  return has_ended();
}

void ScanCall::DropScan() {
  constexpr size_t kMaxBytesFreedHere = size_t{128} << 10;
  if (scan_ != nullptr && scan_->held_bytes() + scan_->response.held_bytes() > kMaxBytesFreedHere) {
    DiscardInBackground(std::move(scan_));
  }
  scan_.reset();
  HoldResponse(0);
}

bool ScanCall::TakePlace() {
  if (!claim_.has_place) {
    Wake(context().shared.scans.TryTake(grant().tenant, claim_));
  }
  return claim_.has_place;
}

void ScanCall::Queue() {
  DropScan();
  stage_ = Stage::kDue;
  Wake(context().shared.scans.Enqueue(grant().tenant, claim_, {&context().host, weak_from_this()}));
}

// A call that only sends holds memory too, so its end also wakes the queue. A small call has held
// neither memory nor a place, and takes no lock.
void ScanCall::Leave() {
  if (wanted_bytes_ > 0 || claim_.has_place || claim_.ticket != 0) {
    Wake(context().shared.scans.Leave(grant().tenant, claim_));
  }
}

void ScanCall::Wake(ScanPlaces::Waiter waiter) {
  auto schedule = [call = std::move(waiter.call)] {
    if (const std::shared_ptr<FrontCall> alive = call.lock()) {
      alive->Schedule();
    }
  };
  if (waiter.loop == &context().host) {
    schedule();
  } else if (waiter.loop != nullptr) {
    waiter.loop->Post(std::move(schedule));
  }
}

}  // namespace kvorum::etcd
