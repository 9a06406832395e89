#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <thread>

#include "server/base/mutex.h"
#include "server/base/worker_pool.h"
#include "server/kafka/client/log_dirs.h"
#include "server/runtime/node_runner.h"

namespace kvorum::kafka {

// Reads the sizes of Kafka brokers while this node is the active controller and balancing needs
// them. Owned by the composition root. It runs on its own threads.
class SizeCollector {
 public:
  // `runner` must be started, and must outlive this object.
  SizeCollector(NodeRunner& runner, SizeSource source);
  ~SizeCollector();
  SizeCollector(const SizeCollector&) = delete;
  SizeCollector& operator=(const SizeCollector&) = delete;

 private:
  struct Target {
    BrokerEpoch epoch;
    std::chrono::steady_clock::time_point answered;
    bool is_busy = false;
  };

  void Run() EXCLUDES_LOCK(mutex_);
  void AskDueBrokers() EXCLUDES_LOCK(mutex_);
  void Ask(const MetadataImage& image, const Broker& broker) EXCLUDES_LOCK(mutex_);

  NodeRunner& runner_;
  const SizeSource source_;
  std::atomic<bool> is_stopped_ = false;
  Mutex mutex_;
  CondVar stopped_;
  std::map<BrokerId, Target> targets_ GUARDED_BY(mutex_);
  WorkerPool workers_;
  std::thread thread_;
};

}  // namespace kvorum::kafka
