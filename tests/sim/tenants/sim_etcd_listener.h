#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "server/base/random.h"
#include "server/etcd/front/fact_board.h"
#include "server/etcd/front/shared_context.h"
#include "server/node/ports.h"
#include "tests/sim/tenants/sim_etcd_loop.h"
#include "tests/sim/tenants/trim_checker.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// The etcd listener of one process, with one to three loops. It is the node's commit feed, and
// passes every event on to the publisher. Owned by SimProcess.
class SimEtcdListener final : public CommitFeed {
 public:
  SimEtcdListener(World& world, SimProcess& process, Random random);
  ~SimEtcdListener() override;

  // CommitFeed, on the node loop.
  void OnCommit(publish::CommittedUpdate update) override;
  void OnImage(std::shared_ptr<const MetadataImage> image) override;
  void OnLeader(publish::LeaderView leader) override;
  void OnFreshness(publish::Freshness freshness) override;
  // Call it at the end of each turn of the node loop.
  void Flush();

  SimEtcdLoop& loop(size_t index) { return *loops_[index]; }
  SimEtcdLoop& DrawLoop() { return loop(random_.Below(loops_.size())); }
  // Returns the open calls of all loops.
  std::vector<std::shared_ptr<SimEtcdCall>> calls() const;
  // Returns the highest revision of the tenant that any loop has put into a reply.
  int64_t& AnsweredRevisionOf(uint64_t tenant) { return answered_revisions_[tenant]; }

  // These apply to each loop. See SimEtcdLoop.
  void Overtake(Now now, const std::vector<std::shared_ptr<SimEtcdCall>>& calls);
  void PauseUntil(TimePoint when);
  void Die();

 private:
  World& world_;
  SimProcess& process_;
  Random random_;
  TrimChecker trims_;
  std::map<uint64_t, int64_t> answered_revisions_;
  etcd::SharedContext shared_;
  const size_t loop_count_;
  etcd::FactBoard board_;
  std::vector<std::unique_ptr<SimEtcdLoop>> loops_;
};

}  // namespace kvorum::sim
