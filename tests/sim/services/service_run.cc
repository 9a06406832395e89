#include "tests/sim/services/service_run.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/metadata/configs/config_keys.h"
#include "server/metadata/image_text.h"
#include "tests/sim/services/model_node.h"
#include "tests/sim/sim_controller.h"

namespace kvorum::sim {
namespace {

constexpr int kServiceOperator = 7000;  // the actors of the nodes follow it
constexpr int32_t kFirstServiceNodeId = 200;

class ServiceRun {
 public:
  explicit ServiceRun(const SimOptions& options)
      : simulation_(options),
        world_(simulation_.world()),
        random_(options.seed ^ 0x6b766f72756d5e51ULL),
        places_(static_cast<size_t>(random_.Between(2, 5))),
        is_weighted_(random_.OneIn(1, 4)) {
    for (int64_t count = random_.Between(1, 3); count > 0; --count) {
      topics_.insert(fmt::format("shards-{}", count));
    }
  }

  RunResult Run() {
    StartControllers();
    for (const auto& broker : simulation_.brokers()) {
      broker->Start();
    }
    simulation_.nemesis().Start();
    RunFaultPhase();
    simulation_.nemesis().Stop();
    AwaitRest();
    world_.checks->Sweep();
    return {.hash = world_.log.hash(),
            .events = world_.queue.executed(),
            .committed = world_.ghost.end_offset().value(),
            .marks = world_.log.marks()};
  }

  // Returns the transcript of each node. Only the nodes have faults, which keeps the run short.
  std::vector<std::string> Transcribe() {
    is_recording_ = true;
    StartControllers();
    RunFaultPhase();
    std::vector<std::string> transcripts;
    for (const ModelNode& node : nodes_) {
      transcripts.push_back(node.transcript());
    }
    return transcripts;
  }

 private:
  const MetadataImage& image() const { return *world_.ghost.image(); }

  void StartControllers() {
    for (const auto& [id, machine] : world_.controllers) {
      machine->Start();
    }
  }

  void RunFaultPhase() {
    for (const TimePoint end = world_.queue.now() + world_.options.fault_phase;
         world_.queue.now() < end;) {
      Repair();
      Disturb(*places_[random_.Below(places_.size())]);
      Pass(DrawBetween(random_, {}, std::chrono::seconds(3)));
    }
  }

  void Pass(Duration time) {
    for (const TimePoint end = world_.queue.now() + time; world_.queue.RunNext(end);) {
    }
    for (ModelNode* node : places_) {
      node->RecordState();
      for (const client::Shard& shard : node->Owned()) {
        CheckOnlyOwner(*node, shard);
        if (std::ranges::any_of(places_,
                                [&](const auto* other) { return other->IsStandbyOf(shard); })) {
          world_.log.Hit(Mark::kServiceStandbyPrepared);
        }
      }
    }
    for (const auto& [id, topic] : image().topics().by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        if (partition.is_reassigning()) {
          world_.log.Hit(Mark::kServiceMovePlanned);
        }
      }
    }
  }

  // --- the operator ---

  void Submit(controller::Command command) {
    if (const SimProcess* leader = world_.NewestLeader()) {
      auto call = MakeCommandCall(world_, kServiceOperator, leader->id().node, std::move(command));
      call.on_leave = [](SimProcess& /*process*/, const auto& /*reply*/) {};
      call.on_result = [](const auto& /*result*/) {};
      StartCall(world_, random_, std::move(call));
    }
  }

  template <typename Request>
  void SubmitFor(int32_t broker_id) {
    Request request;
    request.set_broker_id(broker_id);
    Submit(request);
  }

  static bool HasStandbys(const std::string& topic) { return topic != "shards-2"; }

  void StartNode(size_t place) {
    const Duration lease = std::chrono::milliseconds(random_.Between(1'000, 4'000));
    ModelNode::Options options{.actor = kServiceOperator + 1 + static_cast<int>(nodes_.size()),
                               .is_released = random_.OneIn(1, 4),
                               .terms = {topics_, lease, 2 * lease, 2 * lease},
                               .longest_callback = lease / LogUniform(random_, 2, 200)};
    if (options.is_released || random_.OneIn(1, 3)) {
      options.id = kFirstServiceNodeId + static_cast<int32_t>(place);
    }
    if (!options.is_released && !random_.OneIn(1, 5)) {
      options.accepts_standbys = true;
      options.has_witness = random_.OneIn(1, 2);
      options.capacity = is_weighted_ ? static_cast<double>(random_.Between(0, 3)) : 0;
    }
    options.prepares = !options.is_released && random_.OneIn(1, 2);
    options.concurrency = options.is_released ? 1 : static_cast<int>(random_.Between(1, 3));
    if (is_recording_) {
      options.pauses_at_responses = true;
      options.transcript_name = fmt::format("{}/{}", world_.options.seed, options.actor);
    }
    world_.log.Line("node {} starts with id {}", options.actor, options.id);
    places_[place] = &nodes_.emplace_back(world_, options, random_.Fork(),
                                          std::bind_front(&ServiceRun::OnGained, this));
  }

  void CreateTopic(const std::string& name) {
    v1::CreateTopicsRequest request;
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(name);
    topic.set_exclusive(true);
    topic.set_partition_count(static_cast<int32_t>(random_.Between(1, 9)));
    const auto configure = [&topic](const std::string& key, const std::string& value) {
      auto& config = *topic.add_configs();
      config.set_name(key);
      config.set_value(value);
    };
    if (random_.OneIn(1, 3)) {
      configure(kLevellingDelay, "2000");
    }
    if (HasStandbys(name)) {
      configure(kStandby, "true");
    }
    if (is_weighted_) {
      configure(kLevellingByLoad, "true");
      configure(kMovesPerHour, "600");
    }
    Submit(request);
  }

  // Replaces the nodes that have ended, creates the missing topics, and ends some drains.
  void Repair() {
    for (size_t place = 0; place < places_.size(); ++place) {
      if (places_[place] == nullptr || !places_[place]->is_running()) {
        StartNode(place);
      }
    }
    for (const std::string& name : topics_) {
      if (image().topics().Find(name) == nullptr) {
        CreateTopic(name);
      }
    }
    for (const auto& [id, broker] : image().brokers().brokers) {
      if (broker->is_drained && random_.OneIn(1, 3)) {
        SubmitFor<v1::UndrainBrokerRequest>(id.value());
      }
    }
  }

  void Disturb(ModelNode& node) {
    const Duration length = DrawBetween(random_, {}, 3 * node.options().terms.lease);
    const uint64_t fault = random_.Below(12);
    world_.log.Line("fault {} for node {}", fault, node.options().actor);
    if (fault == 0) {
      node.Kill();
    } else if (fault <= 2) {
      node.Stop();
    } else if (fault == 3) {
      node.PauseFor(length);
    } else if (fault == 4) {
      for (const auto& machine : world_.controllers) {
        const std::pair path(node.options().actor, machine.first);
        world_.cut_paths.insert(path);
        world_.queue.After(length, [this, path] { world_.cut_paths.erase(path); });
      }
    } else if (fault == 5) {
      SubmitFor<v1::DrainBrokerRequest>(node.id());
    } else if (fault == 6) {
      SubmitFor<v1::UnregisterBrokerRequest>(node.id());
    } else if (fault == 7) {
      v1::DeleteTopicsRequest request;
      request.add_topics()->set_name(*topics_.begin());
      Submit(request);
    }
  }

  // --- checks ---

  // Partitions of different sizes of a topic can share keys.
  void CheckOnlyOwner(const ModelNode& node, const client::Shard& shard) const {
    for (const ModelNode* other : places_) {
      for (const client::Shard& owned :
           other == &node ? std::vector<client::Shard>() : other->Owned()) {
        KVORUM_CHECK(owned.topic != shard.topic ||
                         (owned.partition_count == shard.partition_count && owned != shard),
                     "invariant 53 OneOwner: nodes {} and {} share keys of {}/{}",
                     node.options().actor, other->options().actor, shard.topic, shard.partition);
      }
    }
  }

  void OnGained(const ModelNode& node, const client::Shard& shard, int64_t token) {
    world_.log.Line("node {} gains {}/{} with token {}", node.options().actor, shard.topic,
                    shard.partition, token);
    CheckOnlyOwner(node, shard);
    const int64_t before = std::exchange(tokens_[{shard.topic, shard.partition}], token);
    KVORUM_CHECK(token > before, "invariant 54 TokensRise: {} follows {}", token, before);
    last_gain_ = world_.queue.now();
    if (before > 0) {
      world_.log.Hit(Mark::kServiceOwnerChanged);
    }
    if (const Broker* broker = image().brokers().Find(BrokerId(node.id()));
        broker != nullptr && broker->is_ephemeral) {
      world_.log.Hit(Mark::kServiceEphemeralOwner);
    }
  }

  // Returns true if each partition has one prepared standby, unless no other node accepts any.
  bool AreStandbysPrepared() const {
    const auto accepts = [](const ModelNode* node) { return node->options().accepts_standbys; };
    for (const ModelNode* owner : places_) {
      const bool has_candidate = std::ranges::count_if(places_, accepts) > (accepts(owner) ? 1 : 0);
      for (const client::Shard& shard : owner->Owned()) {
        const auto stands_by = [&shard](const ModelNode* node) { return node->IsStandbyOf(shard); };
        const bool needs_one = has_candidate && HasStandbys(shard.topic);
        if (std::ranges::count_if(places_, stands_by) != (needs_one ? 1 : 0)) {
          return false;
        }
      }
    }
    return true;
  }

  // Returns true if all partitions are open and even, none is moving, and no other lease remains.
  bool IsAtRest() const {
    const auto is_even = [this](const std::vector<int64_t>& counts) {
      return is_weighted_ || std::ranges::max(counts) - std::ranges::min(counts) <= 1;
    };
    std::vector<int64_t> totals;
    for (const ModelNode* node : places_) {
      totals.push_back(std::ssize(node->Owned()));
      if (image().topics().LoadOf(BrokerId(node->id())).replicas != totals.back()) {
        return false;
      }
    }
    for (const std::string& name : topics_) {
      const Topic* topic = image().topics().Find(name);
      int64_t open = 0;
      std::vector<int64_t> counts;
      for (const ModelNode* node : places_) {
        open += counts.emplace_back(std::ranges::count(node->Owned(), name, &client::Shard::topic));
      }
      if (topic == nullptr || open != topic->partition_count() || !is_even(counts)) {
        return false;
      }
    }
    for (const auto& [id, broker] : image().brokers().brokers) {
      if (broker->is_ephemeral && image().claims().FindLease(broker->epoch) == nullptr) {
        return false;
      }
    }
    return is_even(totals) && image().claims().leases.size() == places_.size() &&
           AreStandbysPrepared();
  }

  void AwaitRest() {
    constexpr Duration kQuietTime = std::chrono::seconds(10);
    const TimePoint start = world_.queue.now();
    while (world_.queue.now() < std::max(start, last_gain_) + kQuietTime || !IsAtRest()) {
      // A partition can stay a suspect for ten minutes.
      KVORUM_CHECK(world_.queue.now() < start + std::chrono::minutes(14),
                   "liveness: L12: the service does not come to rest:\n{}", ToText(image()));
      for (const auto& [id, machine] : world_.controllers) {
        if (!machine->is_up()) {
          machine->Start();
        }
      }
      Repair();
      std::ranges::for_each(places_, &ModelNode::Calm);
      Pass(std::chrono::seconds(1));
    }
  }

  std::deque<ModelNode> nodes_;  // all that were ever started, because events point to them
  Simulation simulation_;
  World& world_;
  Random random_;
  std::vector<ModelNode*> places_;  // the current process of each of the service's replicas
  const bool is_weighted_;          // the nodes have capacities, and the topics level by load
  std::set<std::string> topics_;
  std::map<std::pair<std::string, int32_t>, int64_t> tokens_;
  TimePoint last_gain_;
  bool is_recording_ = false;
};

SimOptions WithServiceLimits(SimOptions options) {
  options.brokers = 1;
  options.judges_callers = false;
  options.max_clock_drift_ppm = std::min(options.max_clock_drift_ppm, kMaxServiceDriftPpm);
  options.max_clock_fault_ppm = kMaxServiceDriftPpm;
  return options;
}

}  // namespace

RunResult RunService(SimOptions options) {
  return ServiceRun(WithServiceLimits(std::move(options))).Run();
}

void PrintClaimTranscripts(uint64_t first_seed, uint64_t count) {
  for (uint64_t seed = first_seed; count > 0; ++seed) {
    SimOptions options = DrawOptions(seed, std::chrono::seconds(20), /*kafka=*/false);
    options.voters = 1;
    options.observers = 0;
    options.network = CalmNetwork();
    options.max_idle_interval = options.fault_phase;
    options.snapshots.max_interval = options.fault_phase;
    options.snapshots.max_log_bytes = 1 << 20;
    for (const std::string& transcript : ServiceRun(WithServiceLimits(options)).Transcribe()) {
      // A node that has never had a grant would test little.
      if (count > 0 && transcript.find("|open ") != std::string::npos) {
        fmt::print("{}\n", transcript);
        --count;
      }
    }
  }
}

}  // namespace kvorum::sim
