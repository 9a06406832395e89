#include "server/kafka/client/log_dirs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "server/base/errors.h"
#include "server/kafka/client/broker_connection.h"
#include "server/kafka/client/client_config.h"
#include "server/kafka/wire/cluster_messages.h"

namespace kvorum::kafka {
namespace {

constexpr int16_t kClusterAuthorizationFailed = 31;
constexpr size_t kMaxLogDirectories = 1'000;
// The part of an otherwise empty volume that can appear used. ext4 reserves 5%.
constexpr double kFileSystemOverhead = 0.07;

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

// Returns the index of the volume of `directory`, which is added if it is new. Kafka does not name
// volumes, but directories on the same one repeat its totals. So do equal disks that are equally
// full, such as new ones, but there a directory's own logs explain the used space.
int AddVolume(const DescribeLogDirsResponse::Directory& directory, v1::ReportSizesRequest& report) {
  int32_t log_count = 0;
  auto unexplained = static_cast<double>(directory.total_bytes - directory.usable_bytes);
  for (const auto& topic : directory.topics) {
    for (const auto& log : topic.logs) {
      ++log_count;
      unexplained -= static_cast<double>(log.bytes);
    }
  }
  const bool may_share =
      unexplained > kFileSystemOverhead * static_cast<double>(directory.total_bytes);
  for (int i = 0; may_share && i < report.volumes_size(); ++i) {
    auto& volume = *report.mutable_volumes(i);
    // The free space can change while the broker answers.
    if (volume.size_bytes() == directory.total_bytes &&
        std::abs(volume.free_bytes() - directory.usable_bytes) <= directory.total_bytes / 1000) {
      if (!directory.is_cordoned && (volume.cordoned() || log_count < volume.log_count())) {
        volume.set_cordoned(false);
        volume.set_log_count(log_count);
      }
      return i;
    }
  }
  auto& volume = *report.add_volumes();
  volume.set_size_bytes(directory.total_bytes);
  volume.set_free_bytes(directory.usable_bytes);
  volume.set_cordoned(directory.is_cordoned);
  volume.set_log_count(log_count);
  return report.volumes_size() - 1;
}

v1::ReportSizesRequest ToSizeReport(const MetadataImage& image,
                                    const DescribeLogDirsResponse& response) {
  v1::ReportSizesRequest report;
  for (const auto& directory : response.directories) {
    if (directory.error_code != 0 || directory.total_bytes <= 0 || directory.usable_bytes < 0) {
      continue;
    }
    const int volume = AddVolume(directory, report);
    for (const auto& topic : directory.topics) {
      const kvorum::Topic* known = image.topics().Find(topic.name);
      if (known == nullptr) {
        continue;
      }
      auto& reported = *report.add_topics();
      reported.set_topic_id(known->id.ToBytes());
      reported.set_volume(volume);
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

// Selects the partitions that `broker` sends or receives in a reassignment.
ListOffsetsRequest CopiedPartitions(const TopicsImage& topics, BrokerId broker) {
  ListOffsetsRequest request;
  for (const auto& [id, nothing] : topics.With(PartitionTrait::kReassigning)) {
    ListOffsetsRequest::Topic asked{*topics.Find(id)->name, {}};
    for (const auto& [index, partition] : topics.Find(id)->partitions) {
      if (!partition.adding.empty() &&
          (partition.leader == broker || Contains(partition.adding, broker))) {
        asked.partitions.push_back({.index = index});
      }
    }
    if (!asked.partitions.empty()) {
      request.topics.push_back(std::move(asked));
    }
  }
  return request;
}

// Offsets are optional, so this ignores failures, such as a missing DESCRIBE on a topic.
void AddEndOffsets(const TopicsImage& topics, BrokerId broker, BrokerConnection& connection,
                   v1::ReportSizesRequest& report) {
  const ListOffsetsRequest request = CopiedPartitions(topics, broker);
  if (request.topics.empty()) {
    return;
  }
  const ListOffsetsResponse response = connection.Call(request).value_or(ListOffsetsResponse());
  for (const auto& topic : response.topics) {
    const kvorum::Topic* known = topics.Find(topic.name);
    for (const auto& partition : topic.partitions) {
      if (known != nullptr && partition.error_code == 0 && partition.offset >= 0) {
        auto& end = *report.add_end_offsets();
        end.set_topic_id(known->id.ToBytes());
        end.set_partition_index(partition.index);
        end.set_offset(partition.offset);
      }
    }
  }
}

// Uses the highest common version, because only newer brokers report cordons.
absl::StatusOr<DescribeLogDirsResponse> DescribeLogDirs(BrokerConnection& connection) {
  constexpr Api kApi = DescribeLogDirsRequest::kApi;
  KVORUM_ASSIGN_OR_RETURN(const auto versions,
                          connection.Call(ApiVersionsRequest(), /*version=*/0));
  const auto range =
      std::ranges::find(versions.apis, kApi.key, &ApiVersionsResponse::ApiRange::key);
  if (range == versions.apis.end() || range->max_version < kApi.min_version) {
    return absl::UnavailableError("its DescribeLogDirs reports no disk sizes; upgrade it");
  }
  return connection.Call(DescribeLogDirsRequest(), std::min(range->max_version, kApi.max_version));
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
  KVORUM_ASSIGN_OR_RETURN(const auto response, DescribeLogDirs(connection));
  if (response.error_code != 0) {
    return absl::UnavailableError(
        response.error_code == kClusterAuthorizationFailed
            ? "it refuses DescribeLogDirs; allow the controller's client DESCRIBE on the cluster"
            : fmt::format("DescribeLogDirs failed with error {}", response.error_code));
  }
  if (response.directories.size() > kMaxLogDirectories) {
    return absl::UnavailableError(
        fmt::format("it has more than {} log directories", kMaxLogDirectories));
  }
  v1::ReportSizesRequest report = ToSizeReport(image, response);
  AddEndOffsets(image.topics(), broker.id, connection, report);
  return BrokerSizes::Of(std::move(report));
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
