#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/record.pb.h"
#include "server/config/config_loader.h"
#include "server/config/host_port.h"
#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {

// The configuration of a KRaft controller, and Kvorum's settings that follow from it.
struct ControllerFile {
  struct Listener {
    std::string name;      // in upper case
    std::string protocol;  // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
    HostPort address;      // to bind; an empty host becomes 0.0.0.0
    // From this node's entry in the static voters, else from advertised.listeners, else `address`.
    // The machine's canonical name replaces a wildcard.
    HostPort advertised;

    // Returns the prefix of the keys that apply only to this listener.
    std::string prefix() const;
  };

  std::string path;
  Properties properties;  // after overrides and config providers, so it holds secrets
  int32_t node_id = 0;
  std::string metadata_dir;
  std::vector<Listener> listeners;  // in the order of controller.listener.names; never empty
  std::vector<v1::KafkaVoter> static_voters;
  std::vector<HostPort> bootstrap_servers;
  std::optional<bool> enforces_admission;  // nullopt: as the cluster has recorded it
  LoadedConfig settings;
};

// Reads any of Kafka's properties files, and applies the overrides and the config providers. If
// `only_keys` is not empty, the other keys are left out, and their variables are not resolved.
absl::StatusOr<Properties> LoadProperties(const std::string& path,
                                          const std::vector<std::string>& overrides,
                                          const std::set<std::string>& only_keys = {});

// Reads the file at `path`, the files of its config providers and the environment. Each override is
// KEY=VALUE. It fails if the file is invalid or has an obstacle. The error names the file and the
// key, and holds no secret.
absl::StatusOr<ControllerFile> LoadControllerFile(const std::string& path,
                                                  const std::vector<std::string>& overrides);

}  // namespace kvorum::kafka
