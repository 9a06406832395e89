#include "server/kafka/client/size_collector.h"

#include <pthread.h>

#include <future>
#include <optional>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/controller/balance_driver.h"
#include "server/kafka/client/client_config.h"
#include "server/runtime/await.h"

namespace kvorum::kafka {
namespace {

constexpr int kSizeWorkers = 4;
constexpr auto kCollectorTick = std::chrono::milliseconds(500);

struct SizesDemand {
  std::shared_ptr<const MetadataImage> image;  // null if no sizes are needed
  Duration interval{};
};

std::future<SizesDemand> AskSizesDemand(NodeRunner& runner) {
  const auto answer = std::make_shared<std::promise<SizesDemand>>();
  runner.Inspect([answer](Now now, const Node& node) {
    const controller::ActiveController& active = node.active_controller();
    const std::optional<Duration> interval =
        active.is_active() && node.committed_image()->kafka().is_enabled()
            ? active.balance().SizesInterval(now)
            : std::nullopt;
    answer->set_value(interval.has_value() ? SizesDemand{node.committed_image(), *interval}
                                           : SizesDemand());
  });
  return answer->get_future();
}

}  // namespace

SizeCollector::SizeCollector(NodeRunner& runner, SizeSource source)
    : runner_(runner), source_(std::move(source)), workers_("kv-size-reader", kSizeWorkers) {
  if (!source_.config_file.empty()) {
    if (const auto config = ReadClientConfig(source_.config_file); !config.ok()) {
      LogWarning("kafka", "kafka-client-config is unusable, so brokers' sizes are unknown: {}",
                 MessageOf(config.status()));
    }
  }
  thread_ = std::thread([this] { Run(); });
}

SizeCollector::~SizeCollector() {
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
    stopped_.NotifyAll();
  }
  thread_.join();
  workers_.Stop();
}

void SizeCollector::Run() {
  pthread_setname_np(pthread_self(), "kv-sizes");
  while (!is_stopped_) {
    const auto next = std::chrono::steady_clock::now() + kCollectorTick;
    AskDueBrokers();
    MutexLock lock(mutex_);
    while (!is_stopped_ && stopped_.WaitUntil(mutex_, next)) {
    }
  }
}

void SizeCollector::AskDueBrokers() {
  const auto now = std::chrono::steady_clock::now();
  const SizesDemand demand =
      Await(AskSizesDemand(runner_), now + kCollectorTick).value_or(SizesDemand());
  std::vector<std::shared_ptr<const Broker>> due;
  {
    MutexLock lock(mutex_);
    std::erase_if(targets_, [&demand](const auto& target) {
      return !target.second.is_busy &&
             (demand.image == nullptr || demand.image->brokers().Find(target.first) == nullptr);
    });
    if (demand.image == nullptr) {
      return;
    }
    for (const auto& [id, broker] : demand.image->brokers().brokers) {
      const auto known = targets_.find(id);
      if (broker->is_active() &&
          (known == targets_.end() ||
           (!known->second.is_busy && (known->second.epoch != broker->epoch ||
                                       now - known->second.answered >= demand.interval)))) {
        targets_[id] = {.epoch = broker->epoch, .answered = now, .is_busy = true};
        due.push_back(broker);
      }
    }
  }
  for (const auto& broker : due) {
    workers_.Submit([this, image = demand.image, broker](const absl::Status& admitted) {
      if (admitted.ok()) {
        Ask(*image, *broker);
      }
      MutexLock lock(mutex_);
      targets_[broker->id] = {.epoch = broker->epoch, .answered = std::chrono::steady_clock::now()};
    });
  }
}

void SizeCollector::Ask(const MetadataImage& image, const Broker& broker) {
  auto sizes =
      std::make_shared<const BrokerSizes>(ReadBrokerSizes(image, broker, source_, is_stopped_));
  runner_.Tell([sizes = std::move(sizes)](Node& node, Now now) {
    node.requests().HandleBrokerSizes(now, sizes).IgnoreError();  // the broker or leader changed
  });
}

}  // namespace kvorum::kafka
