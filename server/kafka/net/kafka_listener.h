#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "server/config/security_settings.h"
#include "server/kafka/front/cluster_state.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"
#include "server/security/certificate_folder.h"

namespace kvorum::kafka {

// Serves Kafka's controller protocol on a thread of its own, the Kafka loop. Owned by Daemon.
// Life: construct, pass feed() to NodeRunner::Start, Listen, Stop, stop the node, destroy.
class KafkaListener {
 public:
  struct Options {
    size_t max_connections = 0;
    bool early_fencing = false;
    SecuritySettings security;
    std::shared_ptr<const CertificateFolder> certificates;  // null on an insecure listener
    // Regularly receives the connected clients' certificate that expires first, on the Kafka loop.
    std::function<void(std::optional<Validity>)> on_first_expiry;
    // Receives the SCRAM users whenever they may have changed, on the Kafka loop.
    std::function<void(SharedImage<CredentialsImage>)> on_users = nullptr;
    // Receives the address and the reason of each failed handshake, on the Kafka loop.
    std::function<void(const std::string&)> on_refusal = [](const std::string&) {};
  };
  struct Numbers {
    int64_t connections = 0;
    int64_t rejections = 0;  // connections that were closed or warned about, since the start
    int64_t handshake_failures = 0;
    int64_t early_fencings = 0;
    Duration busy_time{};  // the CPU time of the loop
    Duration delay{};      // for which the loop has recently kept an event waiting
  };

  KafkaListener(FrontConfig config, const Options& options, NodeRunner& runner,
                RequestObserver& observer);
  // Creates a listener without a node. REQUIRES: config.on_fetch_without_data is set.
  KafkaListener(FrontConfig config, const Options& options);
  ~KafkaListener();
  KafkaListener(const KafkaListener&) = delete;
  KafkaListener& operator=(const KafkaListener&) = delete;

  CommitListener& feed();
  // Gives a listener without a node its users and ACLs. Any thread.
  void AdmitBy(const MetadataImage& image);
  // Opens the port and starts the loop. `address` is host:port.
  absl::Status Listen(const std::string& address);
  // Starts the loop without a port, for a listener that shares the port of gRPC.
  void Start();
  // Takes ownership of an accepted connection. Any thread.
  void Adopt(int fd);
  // Closes all sockets and ends the loop. Later replies of the node are dropped. Idempotent.
  void Stop();

  Numbers numbers() const;  // any thread

 private:
  class Loop;  // keeps Asio out of this header
  const std::unique_ptr<Loop> loop_;
};

}  // namespace kvorum::kafka
