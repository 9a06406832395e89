#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/mutex.h"
#include "server/base/worker_pool.h"
#include "server/etcd/front/fact_board.h"
#include "server/etcd/front/front.h"
#include "server/etcd/listener/port_opener.h"
#include "server/etcd/listener/server.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::etcd {

// Runs a front on one loop of the server, and connects it to the node loop. Owned by EtcdListener.
// Any thread may call the functions that are not part of Service.
class EtcdLoop final : public Service, private Backend, private Host {
 public:
  // The objects that all loops share. The server must stop before any loop is destroyed.
  struct Parts {
    NodeRunner& runner;
    RequestObserver& observer;
    Server& server;
    FactBoard& board;
    SharedContext& shared;
    WorkerPool& helpers;
  };

  // The loop's state of at most a second ago.
  struct Report {
    std::vector<TenantActivity> tenants;
    std::map<std::string, std::chrono::system_clock::time_point> ca_expiries;  // by tenant
  };

  EtcdLoop(const Parts& parts, size_t index, Random random);

  // REQUIRES: the server listens.
  void Start();
  void BeginShutdown();
  // Makes the loop take its facts from the board.
  void Wake();
  std::future<v1::DescribeTrafficResponse> AskTraffic(const v1::DescribeTrafficRequest& request);
  Report report() const EXCLUDES_LOCK(mutex_);

  // Service
  void BeforeInput() override { Adopt(parts_.board.TakeIfBehind(index_)); }
  std::shared_ptr<Call> Open(CallHead head, CallSink& sink) override {
    return front_.Open(std::move(head), sink);
  }

 private:
  void Adopt(std::vector<Fact> facts);
  // Runs `handle(node, now)` on the node loop. The node refuses that only after it has stopped.
  template <typename Handler>
  void OnNode(Handler handle, bool may_borrow = true);
  void Refresh() EXCLUDES_LOCK(mutex_);
  // Gives the node this report's expiries, and asks it for the facts that it does not announce.
  void RefreshNode(const Report& report);

  // Backend
  void Write(std::vector<OutgoingWrite> writes) override;
  void SendBarrier(BarrierId id, v1::ReadBarrierRequest request) override;

  // Host
  Now ReadClock() override;
  void Post(std::function<void()> task) override;
  void RunAfter(Duration delay, std::function<void()> task) override;
  void RunInBackground(std::function<bool()> work, std::function<void(bool)> done) override;
  void OnCallEnded(Method method, absl::StatusCode code, Duration elapsed) override;

  const Parts parts_;
  const size_t index_;
  mutable Mutex mutex_;
  Report report_ GUARDED_BY(mutex_);
  std::optional<PortOpener> ports_;  // absent until the main port is bound
  Front front_;
};

}  // namespace kvorum::etcd
