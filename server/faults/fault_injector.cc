#include "server/faults/fault_injector.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/faults/call_interceptors.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::faults {
namespace {

constexpr std::chrono::milliseconds kTick{50};
constexpr std::chrono::milliseconds kBetweenSteps{500};
constexpr std::chrono::milliseconds kForStreams{200};  // for a commit to reach all streams
// A broker that always has a reaction pending delays a step by at most this many session timeouts.
constexpr int kMaxCalmSessions = 3;
constexpr int kLeadAttempts = 20;

std::vector<std::string> HiddenEndpoints(const std::vector<NodePorts>& nodes) {
  std::vector<std::string> endpoints;
  for (const NodePorts& node : nodes) {
    endpoints.push_back(node.hidden.client);
  }
  return endpoints;
}

}  // namespace

FaultInjector::FaultInjector(const Settings& settings, std::vector<NodePorts> nodes)
    : state_{.settings = settings},
      nodes_(std::move(nodes)),
      fronts_(nodes_.size()),
      operator_(HiddenEndpoints(nodes_)) {}

absl::StatusOr<std::unique_ptr<FaultInjector>> FaultInjector::Listen(const Settings& settings,
                                                                     std::vector<NodePorts> nodes) {
  std::unique_ptr<FaultInjector> maker(new FaultInjector(settings, std::move(nodes)));
  KVORUM_RETURN_IF_ERROR(maker->OpenFronts());
  return maker;
}

absl::Status FaultInjector::OpenFronts() {
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (fronts_[i].clients != nullptr) {
      continue;
    }
    const NodePorts& ports = nodes_[i];
    const TapMaker for_peers = [this](const CallFacts& call) { return MakePeerTap(state_, call); };
    const TapMaker for_clients = [this, i](const CallFacts& call) {
      return MakeClientTap(state_, static_cast<int32_t>(i + 1), call);
    };
    const std::shared_ptr<rpc::Security> none = rpc::Security::None();
    Front front;
    KVORUM_ASSIGN_OR_RETURN(front.controllers,
                            Proxy::Start(rpc::ControllerListener(ports.advertised, none),
                                         ports.hidden.controller, for_peers));
    KVORUM_ASSIGN_OR_RETURN(front.clients, Proxy::Start(rpc::ClientListener(ports.advertised, none),
                                                        ports.hidden.client, for_clients));
    fronts_[i] = std::move(front);
  }
  return absl::OkStatus();
}

void FaultInjector::Begin(Print print) {
  print_ = std::move(print);
  thread_ = std::thread(&FaultInjector::Run, this);
}

void FaultInjector::Stop() {
  {
    MutexLock lock(state_.mutex);
    is_stopping_ = true;
    stopped_.NotifyAll();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

void FaultInjector::Run() {
  while (true) {
    RunPlan();
    {
      MutexLock lock(state_.mutex);
      if (is_stopping_) {
        return;
      }
      state_.must_rewind = false;
      state_.sequels.clear();
    }
    print_("a broker has registered, and no other runs: back to step 1");
  }
}

void FaultInjector::RunPlan() {
  FaultPlan plan(state_.settings.seed, static_cast<int32_t>(nodes_.size()), state_.settings.kinds);
  Lead(plan.leader()).IgnoreError();  // the first step retries and reports errors
  for (Step step = plan.Next(); BeginStep(step); step = plan.Next()) {
    print_(ToText(step));
    absl::Status status = CarryOut(step);
    CutOff(0);
    status.Update(OpenFronts());
    status.Update(Lead(step.leader));
    if (!status.ok() && !absl::IsCancelled(status)) {
      print_(fmt::format("incomplete: {}", MessageOf(status)));
    }
    MutexLock lock(state_.mutex);
    state_.step.reset();
  }
}

bool FaultInjector::BeginStep(const Step& step) {
  Pause(kBetweenSteps);
  CheckIsrs();
  MutexLock lock(state_.mutex);
  const auto needs_calm = [](const auto& broker) { return broker.second->needs_calm(); };
  const auto holds_steps = [](const auto& broker) { return broker.second->holds_steps(); };
  for (Duration left = state_.settings.session_timeout * kMaxCalmSessions;
       !is_interrupted() &&
       (std::ranges::any_of(state_.brokers, holds_steps) ||
        (left > Duration::zero() && std::ranges::any_of(state_.brokers, needs_calm)));
       left -= kTick) {
    Tick();
  }
  if (is_interrupted()) {
    return false;
  }
  for (const auto& [id, broker] : state_.brokers) {
    broker->OnStepOver();
    broker->OnStepBegun(step);
  }
  state_.step = step;
  return true;
}

absl::Status FaultInjector::CarryOut(const Step& step) {
  switch (step.kind) {
    case Kind::kLeaderMoves:
      break;  // every step ends with its planned leader elected
    case Kind::kLeaderDown:
      return TakeLeaderDown(step);
    case Kind::kNodeBehind:
      return HoldNodeBack(step);
    case Kind::kSlowNode:
    case Kind::kLostAnswers:
      KVORUM_RETURN_IF_ERROR(operator_.WriteSmallCommit());
      Pause(step.length);
      break;
    case Kind::kCutCommit:
    case Kind::kCutSnapshot:
    case Kind::kReset:
    case Kind::kNewGeneration:
    case Kind::kGoAway:
    case Kind::kSilence:
      return DisturbStreams(step.kind);
    case Kind::kUnregister:
      return UnregisterBrokers();
    case Kind::kCutOff:
      CutOffBrokers();
      break;
  }
  return absl::OkStatus();
}

absl::Status FaultInjector::TakeLeaderDown(const Step& step) {
  KVORUM_RETURN_IF_ERROR(Lead(step.node));
  CutOff(step.node);
  fronts_[step.node - 1] = Front();
  Pause(step.length);
  return absl::OkStatus();
}

absl::Status FaultInjector::HoldNodeBack(const Step& step) {
  KVORUM_RETURN_IF_ERROR(Lead(step.leader));
  CutOff(step.node);
  OrderStreams(step.kind);
  KVORUM_RETURN_IF_ERROR(operator_.WriteSmallCommit());
  Pause(step.length);
  return absl::OkStatus();
}

absl::Status FaultInjector::DisturbStreams(Kind kind) {
  OrderStreams(kind);
  KVORUM_RETURN_IF_ERROR(operator_.WriteLargeCommit());
  Pause(kForStreams);
  {
    MutexLock lock(state_.mutex);
    state_.order.is_overdue = true;
  }
  return operator_.WriteSmallCommit();
}

absl::Status FaultInjector::UnregisterBrokers() {
  std::map<int32_t, int64_t> epochs;
  {
    MutexLock lock(state_.mutex);
    for (const auto& [id, broker] : state_.brokers) {
      if (broker->is_running() && !is_interrupted()) {
        broker->PermitRegistration();
        epochs[id] = *broker->epoch();
      }
    }
  }
  for (const auto& [id, epoch] : epochs) {
    KVORUM_RETURN_IF_ERROR(operator_.Unregister(id));
    MutexLock lock(state_.mutex);
    if (state_.brokers.contains(id)) {
      state_.brokers.at(id)->OnRegistrationGone(epoch);
    }
  }
  return absl::OkStatus();
}

void FaultInjector::CutOffBrokers() {
  Pause(state_.settings.session_timeout * 5 / 4);
  MutexLock lock(state_.mutex);
  for (const auto& [id, broker] : state_.brokers) {
    broker->OnReconnected();
  }
}

void FaultInjector::CheckIsrs() {
  std::map<int32_t, std::string> problems = operator_.FindIncompleteIsrs();
  for (Duration left = state_.settings.session_timeout;
       !problems.empty() && left > Duration::zero(); left -= kBetweenSteps) {
    Pause(kBetweenSteps);
    const std::map<int32_t, std::string> remaining = operator_.FindIncompleteIsrs();
    std::erase_if(problems,
                  [&](const auto& problem) { return !remaining.contains(problem.first); });
  }
  MutexLock lock(state_.mutex);
  for (const auto& [leader, problem] : problems) {
    if (state_.brokers.contains(leader) && !is_interrupted()) {
      state_.brokers.at(leader)->isr().OnNeglected(problem);
    }
  }
}

absl::Status FaultInjector::Lead(int32_t node) {
  for (int attempt = 1;; ++attempt) {
    const absl::StatusOr<int32_t> epoch = operator_.MakeLeader(node);
    MutexLock lock(state_.mutex);
    if (epoch.ok()) {
      for (const auto& [id, broker] : state_.brokers) {
        broker->OnLeaderChanged(node, *epoch);
      }
      return absl::OkStatus();
    }
    if (is_interrupted() || attempt == kLeadAttempts) {
      return is_interrupted() ? absl::CancelledError() : epoch.status();
    }
    stopped_.WaitUntil(state_.mutex, std::chrono::steady_clock::now() + kTick * attempt);
  }
}

void FaultInjector::CutOff(int32_t node) {
  MutexLock lock(state_.mutex);
  state_.cut_off_node = node;
}

void FaultInjector::OrderStreams(Kind kind) {
  MutexLock lock(state_.mutex);
  state_.order = {.serial = state_.order.serial + 1, .kind = kind};
  state_.sequels.clear();
}

void FaultInjector::Pause(Duration time) {
  MutexLock lock(state_.mutex);
  for (; time > Duration::zero() && !is_interrupted(); time -= kTick) {
    Tick();
  }
}

// A tick counts as kTick however long it took, so that a stalled machine does not fail a broker.
void FaultInjector::Tick() {
  stopped_.WaitUntil(state_.mutex, std::chrono::steady_clock::now() + kTick);
  for (const auto& [id, broker] : state_.brokers) {
    broker->Advance(kTick, /*is_hindered=*/state_.step.has_value());
  }
}

}  // namespace kvorum::faults
