#include "tests/sim/disk_copies.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kCopyCheckInterval = milliseconds(50);
// The time that a copy gets to exit, in addition to a fetch timeout.
constexpr Duration kEndLimit = seconds(2);
// The machine ids of clones start here, above those of all controllers.
constexpr int32_t kFirstClone = 100;

}  // namespace

// Returns a time within which a lost request fails and its sender retries.
Duration DiskCopies::settling_time() const {
  const SimOptions& options = world_.options;
  return options.request_timeout + options.fetch_max_wait + options.max_idle_interval;
}

Duration DiskCopies::writing_time() const { return 2 * world_.options.max_idle_interval; }

Duration DiskCopies::longest() const {
  return settling_time() + writing_time() + world_.options.fetch_timeout + kEndLimit;
}

void DiskCopies::Begin(std::function<void()> done) {
  done_ = std::move(done);
  world_.is_calm = true;
  world_.queue.After(settling_time(), [this] { Strike(); });
}

SimProcess* DiskCopies::SteadyLeader() const {
  SimProcess* leader = world_.NewestLeader();
  if (leader == nullptr || leader->is_shutting_down() || leader->has_failed()) {
    return nullptr;
  }
  // A leader may hand over for a fetch timeout after its loop has stalled (Raft rule E10).
  if (const std::optional<TimePoint> resumed = leader->last_pause_end();
      resumed.has_value() &&
      world_.queue.now() <= *resumed + world_.options.fetch_timeout + kCopyCheckInterval) {
    return nullptr;
  }
  const raft::RaftCore& core = leader->node().core();
  // A leader hands over to a replica in a later epoch, whether or not there are clones.
  const bool is_newest = std::all_of(
      world_.controllers.begin(), world_.controllers.end(), [&](const auto& controller) {
        const SimProcess* process = controller.second->process();
        return process == nullptr || process->node().core().epoch() <= core.epoch();
      });
  // A leader that still counts its disk as full is about to hand over, too.
  const bool is_settled = is_newest && core.hears_leader() && !core.Describe().is_changing_voters &&
                          leader->node().disk_space().level() < DiskLevel::kShort &&
                          world_.CommittedVoters() == core.voters();
  return is_settled ? leader : nullptr;
}

std::vector<NodeId> DiskCopies::SteadyVoters(SimProcess& leader) const {
  std::vector<NodeId> steady;
  const TimePoint since = leader.LocalNow().now - world_.options.fetch_timeout / 2;
  for (const raft::ReplicaDescription& replica : leader.node().core().Describe().replicas) {
    const NodeId id = replica.key.node_id;
    const SimProcess* process = world_.RunningOn(id);
    const bool is_fetching = id == leader.id().node || replica.last_fetch >= since;
    if (replica.is_voter && is_fetching && replica.log_end_offset.has_value() &&
        process != nullptr && !process->is_shutting_down() && !process->has_failed() &&
        !world_.atlas.has_forgotten(id) && world_.CommittedVoters().Find(id) != nullptr &&
        *world_.CommittedVoters().Find(id) == world_.controllers.at(id)->replica()) {
      steady.push_back(id);
    }
  }
  return steady;
}

void DiskCopies::Strike() {
  if (done_ == nullptr) {
    return;
  }
  SimProcess* leader = SteadyLeader();
  const std::vector<NodeId> steady =
      leader == nullptr ? std::vector<NodeId>() : SteadyVoters(*leader);
  // A lone voter has no peer that could detect a clone or report one to it.
  if (steady.size() < 2 || steady.size() < world_.CommittedVoters().majority()) {
    Finish();
    return;
  }
  led_epoch_ = leader->node().core().epoch();
  const NodeId chosen = steady[random_.Below(steady.size())];
  const uint64_t kind = random_.Below(3);
  if (kind == 0 && steady.size() == world_.CommittedVoters().size()) {
    world_.log.Hit(Mark::kAllDisksCloned);
    CloneDisks(steady);
  } else if (kind == 1 && chosen != leader->id().node && world_.atlas.MayForget(chosen) &&
             world_.options.quorum_change_interval > Duration::zero()) {
    BeginPutBack(chosen);
  } else {
    world_.log.Hit(Mark::kDiskCloned);
    CloneDisks({chosen});
  }
}

void DiskCopies::CloneDisks(const std::vector<NodeId>& originals) {
  for (const NodeId original : originals) {
    const NodeId id(kFirstClone + ++last_clone_);
    world_.log.Line("{} comes up with a copy of the disk of {}", id, original);
    const auto [it, is_new] = world_.clones.emplace(
        id, std::make_unique<SimController>(id, *world_.controllers.at(original), random_.Fork()));
    it->second->Start();
    copies_.push_back(id);
  }
  Watch(world_.queue.now() + world_.options.fetch_timeout + kEndLimit);
}

void DiskCopies::BeginPutBack(NodeId victim) {
  // The voter acknowledges more records in the meantime, so the copy becomes outdated.
  world_.queue.After(writing_time(),
                     [this, victim, earlier = world_.controllers.at(victim)->disk()] {
                       if (done_ != nullptr) {
                         PutBack(victim, earlier);
                       }
                     });
}

void DiskCopies::PutBack(NodeId victim, const MemoryDisk& earlier) {
  SimProcess* leader = SteadyLeader();
  const std::vector<NodeId> steady =
      leader == nullptr ? std::vector<NodeId>() : SteadyVoters(*leader);
  SimController& machine = *world_.controllers.at(victim);
  const bool is_steady = std::find(steady.begin(), steady.end(), victim) != steady.end() &&
                         leader->id().node != victim && world_.atlas.MayForget(victim) &&
                         leader->node().core().epoch() == led_epoch_;
  if (!is_steady) {
    Finish();
    return;
  }
  Offset counted;
  for (const raft::ReplicaDescription& replica : leader->node().core().Describe().replicas) {
    counted = replica.key == machine.key() ? *replica.log_end_offset : counted;
  }
  if (counted <= earlier.end_offset()) {
    Finish();  // no node relies on the missing data
    return;
  }
  world_.log.Hit(Mark::kDiskPutBack);
  machine.Crash();
  machine.PutBack(earlier);
  machine.Start();
  copies_.push_back(victim);
  Watch(world_.queue.now() + world_.options.fetch_timeout + kEndLimit);
}

void DiskCopies::Watch(TimePoint deadline) {
  if (done_ == nullptr) {
    return;
  }
  std::erase_if(copies_, [this](NodeId id) {
    const SimController& machine = world_.MachineOf(id);
    // A retired machine may have received an empty disk in the meantime.
    const bool is_replaced = !machine.is_clone() && !world_.atlas.is_put_back(id);
    return is_replaced || (machine.is_retired() && !machine.is_up());
  });
  if (copies_.empty()) {
    const SimProcess* leader = world_.NewestLeader();
    KVORUM_CHECK(leader != nullptr && leader->node().core().epoch() == led_epoch_,
                 "invariant 44 OneProcess: the copy of a disk has ended epoch {}", *led_epoch_);
    Finish();
    return;
  }
  KVORUM_CHECK(world_.queue.now() < deadline,
               "invariant 44 OneProcess: {} runs on a copied disk and does not end",
               copies_.front());
  world_.queue.After(kCopyCheckInterval, [this, deadline] { Watch(deadline); });
}

void DiskCopies::Finish() {
  world_.is_calm = false;
  std::exchange(done_, nullptr)();
}

void DiskCopies::Stop() {
  for (const NodeId id : std::exchange(copies_, {})) {
    if (SimController& machine = world_.MachineOf(id); machine.is_up()) {
      machine.Crash();
    }
  }
  for (const auto& [id, machine] : world_.controllers) {
    if (world_.atlas.is_put_back(id)) {
      machine->ReplaceDisk();  // its replica is no longer usable
    }
  }
  world_.is_calm = false;
  done_ = nullptr;
}

}  // namespace kvorum::sim
