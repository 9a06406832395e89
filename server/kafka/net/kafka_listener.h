#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/kafka/front/cluster_state.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::kafka {

// Serves Kafka's controller protocol on a thread of its own, the Kafka loop. Owned by Daemon.
// Life: construct, pass feed() to NodeRunner::Start, Listen, Stop, stop the node, destroy.
class KafkaListener {
 public:
  struct Numbers {
    int64_t connections = 0;
    int64_t rejections = 0;  // connections that were closed or warned about, since the start
  };

  KafkaListener(FrontConfig config, size_t max_connections, NodeRunner& runner,
                RequestObserver& observer);
  ~KafkaListener();
  KafkaListener(const KafkaListener&) = delete;
  KafkaListener& operator=(const KafkaListener&) = delete;

  CommitListener& feed();
  // Opens the port and starts the loop. `address` is host:port.
  absl::Status Listen(const std::string& address);
  // Closes all sockets and ends the loop. Later replies of the node are dropped. Idempotent.
  void Stop();

  Numbers numbers() const;  // any thread

 private:
  class Loop;  // keeps Asio out of this header
  const std::unique_ptr<Loop> loop_;
};

}  // namespace kvorum::kafka
