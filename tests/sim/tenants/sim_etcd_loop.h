#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "server/base/random.h"
#include "server/etcd/front/fact_board.h"
#include "server/etcd/front/front.h"
#include "server/etcd/front/shared_context.h"
#include "server/metadata/tenants/keyspace.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class SimEtcdCall;

// One etcd loop of a process: the real etcd::Front on a virtual loop of its own, connected to the
// node as in production. Owned by SimEtcdListener.
class SimEtcdLoop final : public etcd::Host, public etcd::Service, private etcd::Backend {
 public:
  SimEtcdLoop(World& world, SimProcess& process, etcd::SharedContext& shared,
              etcd::FactBoard& board, size_t index, Random random);
  ~SimEtcdLoop() override;

  // Makes the loop take its facts from the board.
  void Wake();

  // Service.
  void BeforeInput() override { Adopt(board_.TakeIfBehind(index_)); }
  std::shared_ptr<etcd::Call> Open(etcd::CallHead head, etcd::CallSink& sink) override;

  // Host. The simulated clients run on this loop too.
  Now ReadClock() override;
  void Post(std::function<void()> task) override;
  void RunAfter(Duration delay, std::function<void()> task) override;
  void RunInBackground(std::function<bool()> work, std::function<void(bool)> done) override;

  // Keeps the call until it has ended, and opens it in the next turn.
  void Accept(const std::shared_ptr<SimEtcdCall>& call);
  const std::map<uint64_t, std::shared_ptr<SimEtcdCall>>& calls() const { return calls_; }
  // Opens those of the calls that belong to this loop, ahead of all its waiting work and of the
  // node's, even if both are paused. REQUIRES: the node is in a turn.
  void Overtake(Now now, const std::vector<std::shared_ptr<SimEtcdCall>>& calls);

  // Returns the tenant as the front sees it, or null.
  const tenants::Keyspace* ViewOf(TenantId tenant) const;
  // Returns how often the front got an image that lacks changes of the tenant since the last one.
  int GapsOf(TenantId tenant) { return gaps_[tenant]; }

  void PauseUntil(TimePoint when);
  // Abandons all calls, because the process ends.
  void Die();

 private:
  // Backend.
  void Write(std::vector<etcd::OutgoingWrite> writes) override;
  void SendBarrier(etcd::BarrierId id, v1::ReadBarrierRequest request) override;

  void OnNode(std::function<void(Now)> task);
  void Adopt(std::vector<etcd::Fact> facts);
  void RunTasks(int count);
  void ScheduleTurnAt(TimePoint when);
  void RunTurn();

  World& world_;
  SimProcess& process_;
  etcd::FactBoard& board_;
  const size_t index_;
  Random random_;
  SharedImage<TenantsImage> view_;
  std::map<TenantId, int> gaps_;
  std::deque<std::function<void()>> tasks_;
  std::multimap<TimePoint, std::function<void()>> timers_;  // by the machine's clock
  std::map<uint64_t, std::shared_ptr<SimEtcdCall>> calls_;
  uint64_t last_call_ = 0;
  const Now* overtaking_ = nullptr;  // set during Overtake
  TimePoint next_turn_ = kNever;
  uint64_t turn_generation_ = 0;
  TimePoint paused_until_{};
  etcd::Front front_;
};

}  // namespace kvorum::sim
