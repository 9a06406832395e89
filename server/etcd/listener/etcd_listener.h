#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/etcd/front/front.h"
#include "server/etcd/listener/server.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::etcd {

// Serves etcd's API on threads of its own, and connects those loops to the node loop. Owned by
// Daemon. Life: construct, pass feed() to NodeRunner::Start, Listen, Stop, stop the node, destroy.
class EtcdListener {
 public:
  struct Numbers {
    Server::Numbers server;
    std::vector<TenantActivity> tenants;  // at most a second old
    std::map<std::string, std::chrono::system_clock::time_point> ca_expiries;  // by tenant
  };

  EtcdListener(FrontConfig config, const Server::Options& options, NodeRunner& runner,
               RequestObserver& observer, uint64_t seed);
  ~EtcdListener();
  EtcdListener(const EtcdListener&) = delete;
  EtcdListener& operator=(const EtcdListener&) = delete;

  CommitListener& feed();
  // Binds the main port, which serves once the node has caught up. `address` is host:port.
  absl::Status Listen(const std::string& address);
  // Ends the streams, and gives the other calls a moment to finish. Idempotent.
  void Stop();

  Numbers numbers() const;  // any thread
  // Blocks until all loops have answered, for at most `timeout`. Any thread but those loops.
  absl::StatusOr<v1::DescribeTrafficResponse> DescribeTraffic(
      const v1::DescribeTrafficRequest& request, Duration timeout);

 private:
  struct Loops;
  const std::unique_ptr<Loops> loops_;
};

}  // namespace kvorum::etcd
