#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "server/metadata/configs/config_key_tables.h"

namespace kvorum {
namespace {

constexpr bool IsNumber(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

constexpr ConfigListForm kThrottledReplicas = {
    [](const std::vector<std::string_view>& items) {
      const auto is_pair = [](std::string_view item) {
        const size_t colon = item.find(':');
        return colon != std::string_view::npos && IsNumber(item.substr(0, colon)) &&
               IsNumber(item.substr(colon + 1));
      };
      // Kafka ignores commas at the end, but brokers fail on other empty items.
      auto end = items.end();
      while (end != items.begin() && (end - 1)->empty()) {
        --end;
      }
      return (items.size() == 1 && items[0] == "*") || std::all_of(items.begin(), end, is_pair);
    },
    "partition:broker pairs, or * alone"};

// Leading zeros are refused, so that subtracting a number removes it.
constexpr ConfigListForm kPartitionIndexes = {
    [](const std::vector<std::string_view>& items) {
      return std::ranges::all_of(items, [](std::string_view item) {
        return IsNumber(item) && item.size() <= 4 && (item == "0" || !item.starts_with('0'));
      });
    },
    "partition numbers from 0 to 9999, separated by commas"};

constexpr auto kTopicKeys = std::to_array<ConfigKeyInfo>({
    ConfigKeyInfo{.name = "cleanup.policy",
                  .type = v1::CONFIG_TYPE_LIST,
                  .default_value = "delete",
                  .allowed = "compact|delete",
                  .broker_key = "log.cleanup.policy",
                  .documentation = "whether old segments are deleted, compacted, or both"},
    ConfigKeyInfo{.name = "compression.gzip.level",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "-1",
                  .min = -1,
                  .max = 9,
                  .broker_key = "compression.gzip.level",
                  .documentation = "1 to 9; -1: the codec's own default"},
    ConfigKeyInfo{.name = "compression.lz4.level",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "9",
                  .min = 1,
                  .max = 17,
                  .broker_key = "compression.lz4.level",
                  .documentation = "1 to 17"},
    ConfigKeyInfo{.name = "compression.type",
                  .type = v1::CONFIG_TYPE_STRING,
                  .default_value = "producer",
                  .allowed = "gzip|lz4|producer|snappy|uncompressed|zstd",
                  .broker_key = "compression.type",
                  .documentation = "codec on disk; producer keeps the producer's codec"},
    ConfigKeyInfo{.name = "compression.zstd.level",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "3",
                  .min = -131072,
                  .max = 22,
                  .broker_key = "compression.zstd.level",
                  .documentation = "-131072 to 22"},
    ConfigKeyInfo{.name = "delete.retention.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "86400000",
                  .min = 0,
                  .broker_key = "log.cleaner.delete.retention.ms",
                  .documentation = "how long a compacted topic keeps tombstones"},
    ConfigKeyInfo{.name = "errors.deadletterqueue.group.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .documentation = "whether share groups may use the topic as a dead-letter queue"},
    ConfigKeyInfo{.name = "file.delete.delay.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "60000",
                  .min = 0,
                  .broker_key = "log.segment.delete.delay.ms",
                  .documentation = "wait before a file is deleted"},
    ConfigKeyInfo{.name = "flush.messages",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "9223372036854775807",
                  .min = 1,
                  .broker_key = "log.flush.interval.messages",
                  .documentation = "records between two fsyncs"},
    ConfigKeyInfo{.name = "flush.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "9223372036854775807",
                  .min = 0,
                  .broker_key = "log.flush.interval.ms",
                  .documentation = "time between two fsyncs"},
    ConfigKeyInfo{.name = "follower.replication.throttled.replicas",
                  .type = v1::CONFIG_TYPE_LIST,
                  .default_value = "",
                  .form = &kThrottledReplicas,
                  .documentation = "partition:broker pairs whose following is throttled, or *"},
    ConfigKeyInfo{.name = "index.interval.bytes",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "4096",
                  .min = 0,
                  .broker_key = "log.index.interval.bytes",
                  .documentation = "bytes of log between two index entries"},
    ConfigKeyInfo{.name = "leader.replication.throttled.replicas",
                  .type = v1::CONFIG_TYPE_LIST,
                  .default_value = "",
                  .form = &kThrottledReplicas,
                  .documentation = "partition:broker pairs whose leading is throttled, or *"},
    ConfigKeyInfo{
        .name = "local.retention.bytes",
        .type = v1::CONFIG_TYPE_LONG,
        .default_value = "-2",
        .min = -2,
        .broker_key = "log.local.retention.bytes",
        .documentation = "bytes kept on local disks of a tiered topic; -2: as retention.bytes"},
    ConfigKeyInfo{
        .name = "local.retention.ms",
        .type = v1::CONFIG_TYPE_LONG,
        .default_value = "-2",
        .min = -2,
        .broker_key = "log.local.retention.ms",
        .documentation = "time kept on local disks of a tiered topic; -2: as retention.ms"},
    ConfigKeyInfo{.name = "max.compaction.lag.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "9223372036854775807",
                  .min = 1,
                  .broker_key = "log.cleaner.max.compaction.lag.ms",
                  .documentation = "maximum time that a record stays uncompacted"},
    ConfigKeyInfo{.name = "max.decompressed.message.bytes",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "2147483639",
                  .min = 1,
                  .max = 2147483639,
                  .documentation = "largest record after decompression"},
    ConfigKeyInfo{.name = "max.message.bytes",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1048588",
                  .min = 0,
                  .broker_key = "message.max.bytes",
                  .documentation = "maximum size of a record batch"},
    ConfigKeyInfo{.name = "message.timestamp.after.max.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "3600000",
                  .min = 0,
                  .broker_key = "log.message.timestamp.after.max.ms",
                  .documentation = "how far a record's time may be ahead of the broker's"},
    ConfigKeyInfo{.name = "message.timestamp.before.max.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "9223372036854775807",
                  .min = 0,
                  .broker_key = "log.message.timestamp.before.max.ms",
                  .documentation = "how far a record's time may be behind the broker's"},
    ConfigKeyInfo{.name = "message.timestamp.type",
                  .type = v1::CONFIG_TYPE_STRING,
                  .default_value = "CreateTime",
                  .allowed = "CreateTime|LogAppendTime",
                  .broker_key = "log.message.timestamp.type",
                  .documentation = "whether timestamps are set by the producer or the broker"},
    ConfigKeyInfo{.name = "min.cleanable.dirty.ratio",
                  .type = v1::CONFIG_TYPE_DOUBLE,
                  .default_value = "0.5",
                  .min = 0,
                  .max = 1,
                  .broker_key = "log.cleaner.min.cleanable.ratio",
                  .documentation = "share of uncompacted log at which compaction starts"},
    ConfigKeyInfo{.name = "min.compaction.lag.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "0",
                  .min = 0,
                  .broker_key = "log.cleaner.min.compaction.lag.ms",
                  .documentation = "minimum time that a record stays uncompacted"},
    ConfigKeyInfo{.name = "min.insync.replicas",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1",
                  .min = 1,
                  .broker_key = "min.insync.replicas",
                  .documentation = "in-sync replicas that a write with acks=all needs"},
    ConfigKeyInfo{.name = "preallocate",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .broker_key = "log.preallocate",
                  .documentation = "whether segment files are preallocated"},
    ConfigKeyInfo{.name = "remote.copy.lag.bytes",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "0",
                  .min = -1,
                  .broker_key = "log.remote.copy.lag.bytes",
                  .documentation = "bytes of a tiered topic that stay uncopied; -1: as many as are "
                                   "kept on local disks"},
    ConfigKeyInfo{.name = "remote.copy.lag.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "0",
                  .min = -1,
                  .broker_key = "log.remote.copy.lag.ms",
                  .documentation = "time for which records of a tiered topic stay uncopied; -1: as "
                                   "long as they are kept on local disks"},
    ConfigKeyInfo{.name = "remote.log.copy.disable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .documentation = "whether a tiered topic stops copying to remote storage"},
    ConfigKeyInfo{
        .name = "remote.log.delete.on.disable",
        .type = v1::CONFIG_TYPE_BOOLEAN,
        .default_value = "false",
        .documentation = "whether remote data is deleted when tiered storage is turned off"},
    ConfigKeyInfo{.name = "remote.storage.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .documentation = "whether the topic is tiered"},
    ConfigKeyInfo{.name = "retention.bytes",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "-1",
                  .broker_key = "log.retention.bytes",
                  .documentation = "bytes of a partition that are kept; -1: no limit"},
    ConfigKeyInfo{.name = "retention.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "604800000",
                  .min = -1,
                  .broker_key = "log.retention.ms",
                  .documentation = "time that records are kept; -1: no limit"},
    ConfigKeyInfo{.name = "segment.bytes",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1073741824",
                  .min = 14,
                  .broker_key = "log.segment.bytes",
                  .documentation = "largest segment"},
    ConfigKeyInfo{.name = "segment.index.bytes",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "10485760",
                  .min = 4,
                  .broker_key = "log.index.size.max.bytes",
                  .documentation = "largest index of a segment"},
    ConfigKeyInfo{.name = "segment.jitter.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "0",
                  .min = 0,
                  .broker_key = "log.roll.jitter.ms",
                  .documentation = "maximum random jitter subtracted from segment.ms"},
    ConfigKeyInfo{.name = "segment.ms",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "604800000",
                  .min = 1,
                  .broker_key = "log.roll.ms",
                  .documentation = "maximum age of a segment before a new one is started"},
    ConfigKeyInfo{
        .name = "unclean.leader.election.enable",
        .type = v1::CONFIG_TYPE_BOOLEAN,
        .default_value = "false",
        .broker_key = "unclean.leader.election.enable",
        .documentation =
            "whether a replica that is not in sync may lead when no other can; loses data"},
});

constexpr auto kInternalTopicKeys = std::to_array<ConfigKeyInfo>({
    ConfigKeyInfo{.name = "internal.segment.bytes",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1073741824",
                  .min = 14,
                  .documentation = "overrides segment.bytes, also with less than 1 MiB"},
    ConfigKeyInfo{.name = kLevellingByLoad,
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .documentation = "whether the nodes of an exclusive topic get even loads, "
                                   "instead of even numbers of partitions"},
    ConfigKeyInfo{.name = kLevellingDelay,
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "0",
                  .min = 0,
                  .max = 3'600'000,
                  .documentation = "how long the nodes of an exclusive topic must be unchanged "
                                   "before partitions move to even them out"},
    ConfigKeyInfo{.name = kMovesPerHour,
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "-1",
                  .min = -1,
                  .documentation = "how many partitions may move in an hour to even out the load; "
                                   "-1: as many as the topic has"},
    ConfigKeyInfo{.name = kParkedByController,
                  .type = v1::CONFIG_TYPE_LIST,
                  .form = &kPartitionIndexes,
                  .documentation = "those of parked.partitions that the controller has parked, "
                                   "and will try again"},
    ConfigKeyInfo{.name = kParkedPartitions,
                  .type = v1::CONFIG_TYPE_LIST,
                  .form = &kPartitionIndexes,
                  .documentation = "the partitions of an exclusive topic that no node may serve"},
    ConfigKeyInfo{.name = kStandby,
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .documentation = "whether a second node keeps each partition of an exclusive "
                                   "topic prepared"},
    ConfigKeyInfo{.name = kSuspectPartitions,
                  .type = v1::CONFIG_TYPE_LIST,
                  .documentation = "the partitions with which nodes have crashed, as "
                                   "PARTITION:CRASHES; the controller maintains it"},
});

}  // namespace

std::span<const ConfigKeyInfo> TopicConfigKeys() { return kTopicKeys; }
std::span<const ConfigKeyInfo> InternalTopicConfigKeys() { return kInternalTopicKeys; }

}  // namespace kvorum
