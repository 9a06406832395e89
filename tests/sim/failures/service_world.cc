#include "tests/sim/failures/service_world.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/metadata/configs/config_keys.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::sim {
namespace {

controller::ControllerConfig QuietControllerConfig() {
  controller::ControllerConfig config;
  config.bootstrap_metadata_level = kMaxMetadataLevel;
  config.broker_session_timeout = std::chrono::hours(1);
  config.max_idle_interval = {};
  return config;
}

double ToSeconds(Duration time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

uint64_t SeedCount(uint64_t usual) {
  const char* text = std::getenv("KVORUM_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  return text == nullptr ? usual : std::strtoull(text, nullptr, 10);
}

ServiceWorld::ServiceWorld(int pod_count, int shard_count, int levelling_delay_s, uint64_t seed,
                           Mechanisms mechanisms)
    : pod_count_(pod_count),
      shard_count_(shard_count),
      mechanisms_(mechanisms),
      random_(seed),
      committed_(MetadataDelta(*MetadataImage::Empty()).Apply({Offset(1), Epoch(1), 0})),
      controller_(QuietControllerConfig(), /*generation=*/1, *this, random_.Fork()),
      mark_(now_.now) {
  controller_.SetServiceObserver([this](const std::string& line) {
    log_ += fmt::format("{:8.2f} {}\n", ToSeconds(now_.now - mark_), line);
  });
  controller_.Activate(now_, Epoch(1), committed_);
  v1::CreateTopicsRequest request;
  v1::NewTopic& topic = *request.add_topics();
  topic.set_name(kServiceTopic);
  topic.set_exclusive(true);
  topic.set_partition_count(shard_count);
  topic.add_configs()->set_name(kLevellingDelay);
  topic.mutable_configs(0)->set_value(std::to_string(levelling_delay_s * 1'000));
  for (const auto& [name, is_on] : {std::pair<const char*, bool>(kStandby, mechanisms.has_standbys),
                                    {kLevellingByLoad, mechanisms.levels_by_load}}) {
    auto& config = *topic.add_configs();
    config.set_name(name);
    config.set_value(is_on ? "true" : "false");
  }
  controller_.HandleCommand(now_, request, {}, [](const auto& /*reply*/) {});
  Commit();
  for (int32_t shard = 0; shard < shard_count; ++shard) {
    unserved_since_[shard] = now_.now;
  }
}

// --- time ---

void ServiceWorld::After(Duration delay, std::function<void()> action) {
  events_.emplace(now_.now + std::max(delay, Duration()), std::move(action));
}

double ServiceWorld::Draw(double low, double high) {
  return low + (high - low) * static_cast<double>(random_.Below(1'000)) / 1'000;
}

void ServiceWorld::Run(double seconds) {
  const TimePoint end = now_.now + Seconds(seconds);
  while (true) {
    const TimePoint timer = controller_.NextDeadline();
    const TimePoint event = events_.empty() ? kNever : events_.begin()->first;
    if (std::min(timer, event) > end) {
      break;
    }
    now_.now = std::max(now_.now, std::min(timer, event));
    if (timer <= event) {
      controller_.HandleTimer(now_);
    } else {
      events_.extract(events_.begin()).mapped()();
    }
    Commit();
  }
  now_.now = end;
}

bool ServiceWorld::RunUntil(const std::function<bool()>& condition, double seconds) {
  for (const TimePoint end = now_.now + Seconds(seconds); !condition() && now_.now < end;) {
    Run(1);
  }
  return condition();
}

// --- the controller ---

void ServiceWorld::Commit() {
  if (!controller_.is_active() || committed_ == controller_.latest()) {
    return;
  }
  committed_ = controller_.latest();
  controller_.OnCommitted(now_, committed_);
  const Topic& topic = *committed_->topics().Find(kServiceTopic);
  for (ServiceProcess* process : running_) {
    process->OnCommit(topic);
  }
  const ShardReports& reports = *controller_.shard_reports();
  for (const auto& [shard, since] : unserved_since_) {
    if (shard != poisonous &&
        reports.StateWithoutNode({topic.id, shard}) == v1::PartitionOwner::STATE_PARKED) {
      parked_sound_.insert(shard);
    }
  }
}

void ServiceWorld::StopController(double seconds) {
  controller_.Deactivate();
  Run(seconds);
  controller_.Activate(now_, Epoch(controller_.epoch().value() + 1), committed_);
}

v1::DataPlaneStatus ServiceWorld::Status() const {
  v1::DataPlaneStatus status;
  controller_.DescribeDuties(now_, *committed_, status);
  return status;
}

v1::TopicPlacement ServiceWorld::Placement() const {
  return DescribePlacement(*committed_, *controller_.shard_reports(),
                           *committed_->topics().Find(kServiceTopic));
}

v1::PartitionOwner ServiceWorld::Owner(int32_t shard) const {
  return DescribeOwner(*committed_, *controller_.shard_reports(),
                       *committed_->topics().Find(kServiceTopic), shard);
}

// --- pods ---

bool ServicePod::IsProven() const { return process != nullptr && process->IsProven(); }

void ServiceWorld::AddPod(const Release& release) {
  ServicePod& pod = all_pods_.emplace_back(ServicePod{.release = release});
  pods_.push_back(&pod);
  After(Seconds(Draw(1, 3)), [this, &pod] { StartProcess(pod); });
}

void ServiceWorld::StartProcess(ServicePod& pod) {
  if (pod.is_deleted) {
    return;
  }
  if (pod.name.empty() || pod.renames) {
    pod.name = fmt::format("pod-{}", processes_.size());
  }
  pod.process = &processes_.emplace_back(*this, pod);
  running_.push_back(pod.process);
}

const std::vector<ServicePod*>& ServiceWorld::StartService() {
  for (int i = 0; i < pod_count_; ++i) {
    AddPod({});
  }
  Run(Draw(320, 323));
  std::rotate(pods_.begin(), pods_.begin() + random_.Between(0, pod_count_ - 1), pods_.end());
  Mark();
  return pods_;
}

void ServiceWorld::RollOut(const Release& release) {
  wanted_version_ = release.version;
  is_rolled_out_ = false;
  ContinueRollOut(release);
}

void ServiceWorld::ContinueRollOut(const Release& release) {
  if (release.version != wanted_version_) {
    return;
  }
  std::vector<ServicePod*> old;
  int new_count = 0;
  int proven_count = 0;
  for (ServicePod* pod : pods_) {
    if (pod->release.version != release.version) {
      old.insert(pod->IsProven() ? old.end() : old.begin(), pod);
    } else {
      ++new_count;
      proven_count += pod->IsProven() ? 1 : 0;
    }
  }
  for (ptrdiff_t i = 0; i < std::ssize(old) + proven_count - pod_count_; ++i) {
    ServicePod* pod = old[i];
    pod->is_deleted = true;
    std::erase(pods_, pod);
    if (pod->process != nullptr) {
      pod->process->Stop();
    }
  }
  for (; new_count < pod_count_ && std::ssize(pods_) <= pod_count_; ++new_count) {
    AddPod(release);
  }
  is_rolled_out_ = old.empty() && proven_count == pod_count_;
  if (!is_rolled_out_) {
    After(Seconds(2), [this, release] { ContinueRollOut(release); });
  }
}

// --- measurements ---

void ServiceWorld::Mark() {
  mark_ = now_.now;
  gaps_.clear();
  log_.clear();
  crashes_ = loads_ = 0;
}

void ServiceWorld::NoteService(int32_t shard) {
  const auto gap = unserved_since_.extract(shard);
  KVORUM_CHECK(!gap.empty(), "shard {} has two owners", shard);
  if (shard != poisonous) {
    gaps_.push_back(now_.now - std::max(mark_, gap.mapped()));
  }
}

ServiceWorld::Figures ServiceWorld::Measure() const {
  std::vector<Duration> gaps = gaps_;
  for (const auto& [shard, since] : unserved_since_) {
    if (shard != poisonous) {
      gaps.push_back(now_.now - std::max(mark_, since));
    }
  }
  Figures figures{.crashes = crashes_, .loads = loads_};
  const double total = (shard_count_ - (poisonous ? 1 : 0)) * ToSeconds(now_.now - mark_);
  for (const Duration gap : gaps) {
    figures.unserved_percent += 100 * ToSeconds(gap) / total;
    figures.longest_gap = std::max(figures.longest_gap, ToSeconds(gap));
  }
  return figures;
}

}  // namespace kvorum::sim
