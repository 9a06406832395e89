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

void ScanCall::Step(int64_t& budget) {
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
  } else if (ticket_ != 0 && context().scans[grant().tenant].queued.begin()->first == ticket_) {
    Schedule();  // another tenant may have freed the budget
  }
}

void ScanCall::OnEnded() {
  DropScan();
  Leave();
}

void ScanCall::Start(int64_t& budget) {
  // A connection with a backlog gets no further responses. OnWritable schedules the call again.
  if (!sink().IsWritable()) {
    Leave();
    return;
  }
  if (ticket_ != 0 && !(HoldResponse(wanted_bytes_) && TakePlace())) {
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

void ScanCall::Continue(int64_t& budget) {
  // A scan without a place gets a whole slice, so that a small one never has to queue.
  int64_t left = has_place_ ? std::max<int64_t>(budget, 1) : context().member.config.slice;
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

void ScanCall::Send(int64_t& budget) {
  ResponseParts& response = scan_->response;
  while (response.size() > 0 && budget > 0 && sink().IsWritable()) {
    const size_t before = response.size();
    SendPart(response, !std::exchange(has_sent_, true));
    budget -= 1 + tenants::WorkOfBytes(before - response.size());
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
  constexpr int kPlacesOfTenant = 4;
  if (has_place_) {
    return true;
  }
  ScanQueue& scans = context().scans[grant().tenant];
  if (scans.running >= kPlacesOfTenant ||
      (!scans.queued.empty() && scans.queued.begin()->first != ticket_)) {
    return false;
  }
  scans.queued.erase(std::exchange(ticket_, 0));
  ++scans.running;
  has_place_ = true;
  if (!scans.queued.empty()) {
    scans.queued.begin()->second->Schedule();
  }
  return true;
}

void ScanCall::Queue() {
  DropScan();
  Leave();
  stage_ = Stage::kDue;
  ticket_ = ++context().last_serial;
  context().scans[grant().tenant].queued.emplace(ticket_, this);
}

// A call that only sends holds memory too, so its end also wakes the queue.
void ScanCall::Leave() {
  const auto scans = context().scans.find(grant().tenant);
  if (scans == context().scans.end()) {
    return;
  }
  auto& [running, queued] = scans->second;
  running -= std::exchange(has_place_, false) ? 1 : 0;
  queued.erase(std::exchange(ticket_, 0));
  if (!queued.empty()) {
    queued.begin()->second->Schedule();
  } else if (running == 0) {
    context().scans.erase(scans);
  }
}

}  // namespace kvorum::etcd
