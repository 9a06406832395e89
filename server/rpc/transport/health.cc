#include "server/rpc/transport/health.h"

#include <utility>

namespace kvorum::rpc {

Health::Health()
    : serving_({{"", true}, {"liveness", true}, {"readiness", false}, {"leader", false}}) {}

void Health::OnLeadership(const raft::LeadershipChange& change) {
  MutexLock lock(listener_mutex_);
  if (change.leader_id.has_value() && leader_listener_) {
    leader_listener_(change.epoch);
  }
}

void Health::SetLeaderListener(std::function<void(Epoch)> listener) {
  MutexLock lock(listener_mutex_);
  leader_listener_ = std::move(listener);
}

bool Health::is_ready() const {
  MutexLock lock(mutex_);
  return serving_.at("readiness");
}

void Health::OnReadiness(bool is_ready) {
  const MutexLock lock(mutex_);
  is_node_ready_ = is_ready;
  SetLocked("readiness", is_node_ready_ && do_loops_turn_);
}

void Health::SetProgress(bool do_loops_turn, bool is_live) {
  const MutexLock lock(mutex_);
  do_loops_turn_ = do_loops_turn;
  SetLocked("readiness", is_node_ready_ && do_loops_turn_);
  SetLocked("liveness", is_live);
  SetLocked("", is_live);
}

void Health::Set(const std::string& name, bool serving) {
  const MutexLock lock(mutex_);
  SetLocked(name, serving);
}

void Health::SetLocked(const std::string& name, bool serving) {
  if (shutting_down_ || serving_[name] == serving) {
    return;
  }
  serving_[name] = serving;
  for (grpc::HealthCheckServiceInterface* service : services_) {
    service->SetServingStatus(name, serving);
  }
}

void Health::BeginShutdown() {
  for (const char* name : {"", "readiness", "leader"}) {
    Set(name, false);
  }
  MutexLock lock(mutex_);
  shutting_down_ = true;
}

void Health::Attach(grpc::HealthCheckServiceInterface* service) {
  if (service == nullptr) {
    return;
  }
  MutexLock lock(mutex_);
  for (const auto& [name, serving] : serving_) {
    service->SetServingStatus(name, serving);
  }
  services_.push_back(service);
}

void Health::DetachAll() {
  MutexLock lock(mutex_);
  services_.clear();
}

}  // namespace kvorum::rpc
