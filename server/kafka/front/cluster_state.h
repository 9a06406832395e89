#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "kvorum/v1/backup.pb.h"
#include "server/commands/access/authorization.h"
#include "server/kafka/front/ports.h"
#include "server/metadata/configs/config_keys.h"
#include "server/publish/committed_state.h"
#include "server/publish/committed_update.h"
#include "server/publish/freshness.h"

namespace kvorum::kafka {

// How the Kafka listener authenticates and authorizes.
struct AccessConfig {
  bool is_secured = false;  // every connection needs a principal
  AccessPolicy policy{};
  std::vector<std::string> sasl_mechanisms{};  // with Kafka's names
  std::vector<std::string> super_users{};
  bool allows_everyone_if_no_acl = false;
  // SecuritySettings describes the following fields.
  bool always_authorizes_brokers = true;
  std::optional<std::map<std::string, std::string, std::less<>>> passwords{};
  std::string_view super_users_setting{};
  std::string_view mechanisms_setting{};
};

// The settings of the Kafka listener.
struct FrontConfig {
  std::string cluster_id;
  uint64_t generation = 0;
  NodeId node_id;
  int32_t default_partitions = 1;
  int32_t default_replication_factor = 0;  // 0: Kvorum's own rule
  Duration broker_session_timeout{};
  Duration silence_timeout = std::chrono::seconds(2);
  AccessConfig access{};
  // Set only on a controller that has no data. It receives the position of each refused Fetch.
  std::function<void(const v1::BrokerPosition&)> on_fetch_without_data = nullptr;
  StaticConfigs static_configs = {};
  std::map<std::string, std::optional<std::string>> file_properties = {};  // nullopt: secret
};

// The parts of a committed image that Front keeps. It leaves out those that change often, because
// the node changes a part in place only while nothing else holds it.
struct ImageSummary {
  ImageSummary() : ImageSummary(*MetadataImage::Empty()) {}
  explicit ImageSummary(const MetadataImage& image)
      : end(image.provenance().position()),
        features(std::get<SharedImage<FeaturesImage>>(image.images())),
        brokers(std::get<SharedImage<BrokersImage>>(image.images())),
        configs(std::get<SharedImage<ConfigsImage>>(image.images())),
        acls(std::get<SharedImage<AclsImage>>(image.images())),
        credentials(std::get<SharedImage<CredentialsImage>>(image.images())),
        kafka(image.kafka()) {}

  OffsetAndEpoch end;
  SharedImage<FeaturesImage> features;
  SharedImage<BrokersImage> brokers;
  SharedImage<ConfigsImage> configs;
  SharedImage<AclsImage> acls;
  SharedImage<CredentialsImage> credentials;
  KafkaImage kafka;
};

// What the node's commit feed reports, in its order.
using Fact =
    std::variant<publish::CommittedUpdate, ImageSummary, publish::LeaderView, publish::Freshness>;

// This node's view of the cluster, as far as the Kafka loop has received it.
struct ClusterState {
  FrontConfig config;
  ImageSummary image;
  publish::LeaderView leader;
  publish::Freshness freshness{};

  bool has_data() const { return config.on_fetch_without_data == nullptr; }
  bool is_leader() const { return leader.leader_id == config.node_id; }
  // Returns true once this leader has committed a record of its epoch. Only then is its committed
  // end known to be at least that of every earlier leader.
  bool is_active() const { return is_leader() && image.end.epoch == leader.epoch; }
  // No broker may reach an epoch before the ancestry lists it. A later leader may have trimmed that
  // epoch from its log, so it could not add the epoch, and would refuse the broker as foreign.
  bool can_serve_log() const {
    const auto& spans = image.kafka.known_history().epochs();
    return is_active() && (spans.empty() || Epoch(spans.rbegin()->epoch()) >= image.end.epoch);
  }
  // Returns true if the image has caught up with a leader that is still working.
  bool is_current(TimePoint now) const {
    return leader.leader_id.has_value() && image.end.epoch == leader.epoch &&
           !freshness.is_stale(now);
  }
  // Returns true if Kafka is enabled, and the cluster was not restored, recovered or handed back.
  bool is_open() const {
    return has_data() && image.kafka.is_enabled() && !image.kafka.IsHeld(config.generation) &&
           !image.kafka.IsHandedBack(config.generation);
  }
  // Returns why the listener is closed. The result is empty if it is open, or if this node is a
  // standby that may not have caught up.
  std::string_view why_closed() const {
    if (!has_data()) {
      return "this controller has no data; `kvorumctl status` shows the next step";
    }
    if (image.kafka.IsHandedBack(config.generation)) {
      return kHandedBackMessage;
    }
    if (image.kafka.is_enabled()) {
      return is_open() ? "" : kKafkaClosedMessage;
    }
    return is_active() ? "Kafka is not enabled on this cluster; run `kvorumctl kafka enable`" : "";
  }
};

}  // namespace kvorum::kafka
