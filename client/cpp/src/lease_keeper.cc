#include "client/cpp/src/lease_keeper.h"

#include <algorithm>

#include "client/cpp/src/failure.h"

namespace kvorum::client {

using std::chrono::milliseconds;

LeaseKeeper::LeaseKeeper(ControllerClient& client, NodeRuntime& node, milliseconds lease)
    : client_(client),
      node_(node),
      lease_(lease),
      state_({node.options().topics, lease, node.options().prepare_timeout,
              node.options().stop_timeout}),
      retries_(milliseconds(4), std::clamp(lease / 3, milliseconds(4), milliseconds(3'000)),
               RandomSeed()) {}

void LeaseKeeper::Start() {
  thread_ = std::thread([this] { Run(); });
}

void LeaseKeeper::Wake() {
  const std::scoped_lock lock(mutex_);
  is_due_ = true;
  wake_.notify_all();
}

void LeaseKeeper::Leave() {
  node_.ownership().Change([this](PartitionTable& /*table*/, Time now) { state_.Leave(now); });
  Wake();
  thread_.join();
  node_.ownership().Change([](PartitionTable& table, Time /*now*/) { table.LoseAll(); });
}

bool LeaseKeeper::IsReady() {
  bool is_ready = false;
  node_.ownership().Change(
      [&](PartitionTable& table, Time now) { is_ready = state_.IsReady(table, now); });
  return is_ready;
}

bool LeaseKeeper::IsProven() {
  bool is_proven = false;
  node_.ownership().Change(
      [&](PartitionTable& table, Time now) { is_proven = state_.IsProven(table, now); });
  return is_proven;
}

bool LeaseKeeper::IsOver() {
  const bool is_registered = node_.membership().status().epoch >= 0;
  node_.ownership().Change([&](PartitionTable& /*table*/, Time now) {
    is_over_ = has_failed_ || state_.HasLeft(now) || (state_.is_stopping() && !is_registered);
  });
  return is_over_;
}

void LeaseKeeper::Run() {
  Backoff backoff(milliseconds(4), milliseconds(100), RandomSeed());
  while (!IsOver()) {
    const Pause pause = Step();
    if (pause.has_value()) {
      backoff.Reset();
    }
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, pause.has_value() ? *pause : backoff.Next(), [this] { return is_due_; });
    is_due_ = false;
  }
}

LeaseKeeper::Pause LeaseKeeper::Step() {
  calls_.remove_if([](const std::future<Pause>& call) {
    return !call.valid() || call.wait_for(Time()) == std::future_status::ready;
  });
  std::optional<LeaseState::Renewal> renewal;
  Time patience{};
  node_.ownership().Change([&](PartitionTable& table, Time now) {
    renewal = state_.Begin(table, now);
    patience = state_.Patience(now);
    if (renewal.has_value()) {
      table.ReportLoad(now, *renewal->request.mutable_load());
    }
  });
  if (!renewal.has_value()) {
    outage_.OnFailure("a callback has blocked a partition's release for longer than the lease");
    return std::nullopt;
  }
  const Membership::Status member = node_.membership().status();
  if (member.epoch < 0) {
    if (const std::optional<CallError> error = node_.membership().Register()) {
      return OnFailure(*error);
    }
    return std::nullopt;
  }
  renewal->request.mutable_progress()->set_has_failed(!node_.error().empty());
  renewal->request.set_capacity(node_.options().capacity);
  renewal->request.set_broker_id(member.id);
  renewal->request.set_broker_epoch(member.epoch);
  calls_.push_back(std::async(std::launch::async, &LeaseKeeper::Renew, this, *std::move(renewal)));
  if (calls_.back().wait_for(patience) == std::future_status::ready) {
    return calls_.back().get();
  }
  // The leader may be frozen or only slow, so this call stays open while the next asks another
  // controller.
  client_.endpoints()->Avoid(client_.endpoints()->Preferred());
  return Time();
}

LeaseKeeper::Pause LeaseKeeper::Renew(const LeaseState::Renewal& renewal) {
  // The bounds let an invalid lease get its error, and limit the number of open calls.
  const milliseconds timeout = std::clamp(lease_, milliseconds(1'000), milliseconds(30'000));
  const auto response =
      client_.ClaimPartitions(renewal.request, {.timeout = timeout, .attempt_timeout = timeout});
  node_.membership().NoteRenewal(renewal.request.broker_epoch(),
                                 response.ok() ? nullptr : &response.error());
  if (!response.ok()) {
    return OnFailure(response.error());
  }
  outage_.OnSuccess();
  node_.witness().Announce(response->header().cluster_id(), renewal.request.broker_id(),
                           renewal.request.broker_epoch(), lease_);
  {
    const std::scoped_lock lock(mutex_);
    retries_.Reset();
  }
  Pause pause;
  node_.ownership().Change([&](PartitionTable& table, Time now) {
    if (!is_over_ && state_.Apply(renewal, *response, table, now)) {
      Wake();
    }
    if (!response->is_waiting() && !state_.is_stopping()) {
      pause = renewal.sent + lease_ / 3 - now;
    }
  });
  return pause;
}

LeaseKeeper::Time LeaseKeeper::OnFailure(const CallError& error) {
  // A node with an id outlasts a denial, as its broker session does.
  const bool is_tolerated = IsDenial(error) && node_.options().id >= 0;
  if (Classify(error) == Failure::kPermanent && !is_tolerated) {
    node_.ownership().Change(
        [this](PartitionTable& /*table*/, Time /*now*/) { has_failed_ = true; });
    node_.BeginStop(ToText(error));
  } else {
    outage_.OnFailure(ToText(error));
  }
  const std::scoped_lock lock(mutex_);
  return retries_.Next();
}

}  // namespace kvorum::client
