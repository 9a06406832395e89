#include "server/kafka/client/log_dirs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "server/base/errors.h"
#include "server/kafka/client/broker_connection.h"
#include "server/kafka/client/client_config.h"

namespace kvorum::kafka {
namespace {

constexpr int16_t kClusterAuthorizationFailed = 31;

absl::StatusOr<v1::Endpoint> ChooseListener(const Broker& broker, const SizeSource& source,
                                            const tls::Credentials& config) {
  const auto found = std::ranges::find_if(broker.endpoints, [&](const v1::Endpoint& endpoint) {
    return source.listener.empty() ? endpoint.security_protocol() == ProtocolOf(config)
                                   : absl::EqualsIgnoreCase(endpoint.name(), source.listener);
  });
  if (found == broker.endpoints.end()) {
    return absl::UnavailableError(
        "it has no matching listener; set kafka-client-listener and kafka-client-config on the "
        "controllers");
  }
  return *found;
}

v1::ReportSizesRequest ToSizeReport(const MetadataImage& image,
                                    const DescribeLogDirsResponse& response) {
  v1::ReportSizesRequest report;
  // Directories on one volume repeat its totals. The free space can change between them, so
  // directories are merged if their totals are equal and their free space is within a thousandth.
  for (const auto& directory : response.directories) {
    if (directory.error_code != 0 || directory.total_bytes <= 0 || directory.usable_bytes < 0) {
      continue;
    }
    if (report.volumes_size() <= 100 &&
        std::none_of(report.volumes().begin(), report.volumes().end(), [&](const auto& volume) {
          return volume.size_bytes() == directory.total_bytes &&
                 std::abs(volume.free_bytes() - directory.usable_bytes) <=
                     directory.total_bytes / 1000;
        })) {
      auto& volume = *report.add_volumes();
      volume.set_size_bytes(directory.total_bytes);
      volume.set_free_bytes(directory.usable_bytes);
    }
    for (const auto& topic : directory.topics) {
      const kvorum::Topic* known = image.topics().Find(topic.name);
      if (known == nullptr) {
        continue;
      }
      auto& reported = *report.add_topics();
      reported.set_topic_id(known->id.ToBytes());
      for (const auto& log : topic.logs) {
        if (!log.is_future) {
          reported.add_partition_indexes(log.partition);
          reported.add_bytes(log.bytes);
        }
      }
    }
  }
  return report;
}

absl::StatusOr<BrokerSizes> AskForSizes(const MetadataImage& image, const Broker& broker,
                                        const SizeSource& source,
                                        const std::atomic<bool>& is_stopped) {
  tls::Credentials config;
  if (!source.config_file.empty()) {  // read each time, so that credentials can be replaced
    KVORUM_ASSIGN_OR_RETURN(config, ReadClientConfig(source.config_file));
  }
  KVORUM_ASSIGN_OR_RETURN(const v1::Endpoint endpoint, ChooseListener(broker, source, config));
  BrokerConnection connection(is_stopped);
  KVORUM_RETURN_IF_ERROR(connection.Open(endpoint, config));
  KVORUM_ASSIGN_OR_RETURN(const auto response, connection.Call(DescribeLogDirsRequest()));
  if (response.error_code != 0) {
    return absl::UnavailableError(
        response.error_code == kClusterAuthorizationFailed
            ? "it refuses DescribeLogDirs; allow the controller's client DESCRIBE on the cluster"
            : fmt::format("DescribeLogDirs failed with error {}", response.error_code));
  }
  return BrokerSizes::Of(ToSizeReport(image, response));
}

}  // namespace

BrokerSizes ReadBrokerSizes(const MetadataImage& image, const Broker& broker,
                            const SizeSource& source, const std::atomic<bool>& is_stopped) {
  absl::StatusOr<BrokerSizes> read = AskForSizes(image, broker, source, is_stopped);
  BrokerSizes sizes;
  if (read.ok()) {
    sizes = *std::move(read);
  } else {
    sizes.problem = MessageOf(read.status());
  }
  sizes.report.set_broker_id(broker.id.value());
  sizes.report.set_broker_epoch(broker.epoch.value());
  return sizes;
}

}  // namespace kvorum::kafka
