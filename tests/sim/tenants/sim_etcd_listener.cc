#include "tests/sim/tenants/sim_etcd_listener.h"

#include <utility>

#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/tenant_workload.h"

namespace kvorum::sim {

SimEtcdListener::SimEtcdListener(World& world, SimProcess& process, Random random)
    : world_(world),
      process_(process),
      random_(random),
      trims_(world),
      shared_({.node_id = process.machine().key().node_id,
               .generation = world.generation,
               .url = "",
               .slice = tenants::Work(world.options.etcd_slice)}),
      loop_count_(1 + random_.Below(3)),
      board_(loop_count_) {
  for (size_t index = 0; index < loop_count_; ++index) {
    loops_.push_back(
        std::make_unique<SimEtcdLoop>(world, process, shared_, board_, index, random_.Fork()));
  }
}

// The end of a call can wake another loop, so all calls end before any loop does.
SimEtcdListener::~SimEtcdListener() { Die(); }

void SimEtcdListener::OnCommit(publish::CommittedUpdate update) {
  process_.publisher().OnCommit(std::move(update));
}

void SimEtcdListener::OnImage(std::shared_ptr<const MetadataImage> image) {
  board_.AddState(etcd::CommittedView::Of(*image));
  process_.publisher().OnImage(std::move(image));
}

void SimEtcdListener::OnLeader(publish::LeaderView leader) {
  board_.AddState(leader);
  process_.publisher().OnLeader(std::move(leader));
}

void SimEtcdListener::OnFreshness(publish::Freshness freshness) {
  board_.AddState(freshness);
  process_.publisher().OnFreshness(freshness);
}

void SimEtcdListener::Flush() {
  world_.tenants->model().Sweep();
  trims_.OnTurn(process_);
  board_.Publish([this](size_t index) { loop(index).Wake(); });
}

std::vector<std::shared_ptr<SimEtcdCall>> SimEtcdListener::calls() const {
  std::vector<std::shared_ptr<SimEtcdCall>> all;
  for (const std::unique_ptr<SimEtcdLoop>& each : loops_) {
    for (const auto& [id, call] : each->calls()) {
      all.push_back(call);
    }
  }
  return all;
}

void SimEtcdListener::Overtake(Now now, const std::vector<std::shared_ptr<SimEtcdCall>>& calls) {
  for (const std::unique_ptr<SimEtcdLoop>& each : loops_) {
    each->Overtake(now, calls);
  }
}

void SimEtcdListener::PauseUntil(TimePoint when) {
  for (const std::unique_ptr<SimEtcdLoop>& each : loops_) {
    each->PauseUntil(when);
  }
}

void SimEtcdListener::Die() {
  for (const std::unique_ptr<SimEtcdLoop>& each : loops_) {
    each->Die();
  }
}

}  // namespace kvorum::sim
