#include <array>

#include "server/metadata/configs/config_key_tables.h"

namespace kvorum {
namespace {

// These are described only when they are set, so only lists need a default, for APPEND.
constexpr auto kKafkaBrokerKeys = std::to_array<ConfigKeyInfo>({
    {.name = "config.providers", .type = v1::CONFIG_TYPE_LIST},
    {.name = "cordoned.log.dirs", .type = v1::CONFIG_TYPE_LIST},
    {.name = "errors.deadletterqueue.auto.create.topics.enable", .type = v1::CONFIG_TYPE_BOOLEAN},
    {.name = "errors.deadletterqueue.topic.name.prefix", .type = v1::CONFIG_TYPE_STRING},
    {.name = "follower.fetch.last.tiered.offset.enable", .type = v1::CONFIG_TYPE_BOOLEAN},
    {.name = "group.consumer.assignment.interval.ms",
     .type = v1::CONFIG_TYPE_INT,
     .min = 0,
     .max = 15'000},
    {.name = "group.consumer.assignor.offload.enable", .type = v1::CONFIG_TYPE_BOOLEAN},
    {.name = "group.coordinator.cached.buffer.max.bytes",
     .type = v1::CONFIG_TYPE_INT,
     .min = 524288},
    {.name = "group.share.assignment.interval.ms",
     .type = v1::CONFIG_TYPE_INT,
     .min = 0,
     .max = 15'000},
    {.name = "group.share.assignor.offload.enable", .type = v1::CONFIG_TYPE_BOOLEAN},
    {.name = "group.streams.assignment.interval.ms",
     .type = v1::CONFIG_TYPE_INT,
     .min = 0,
     .max = 15'000},
    {.name = "group.streams.assignor.offload.enable", .type = v1::CONFIG_TYPE_BOOLEAN},
    {.name = "listeners", .type = v1::CONFIG_TYPE_LIST, .default_value = "PLAINTEXT://:9092"},
    {.name = "log.cleaner.io.buffer.load.factor", .type = v1::CONFIG_TYPE_DOUBLE},
    {.name = "max.decompressed.message.bytes",
     .type = v1::CONFIG_TYPE_INT,
     .min = 1,
     .max = 2147483639},
    {.name = "metric.reporters",
     .type = v1::CONFIG_TYPE_LIST,
     .default_value = "org.apache.kafka.common.metrics.JmxReporter"},
    {.name = "remote.list.offsets.request.timeout.ms", .type = v1::CONFIG_TYPE_LONG, .min = 1},
    {.name = "remote.log.index.file.cache.total.size.bytes",
     .type = v1::CONFIG_TYPE_LONG,
     .min = 1},
    {.name = "remote.log.manager.copier.thread.pool.size", .type = v1::CONFIG_TYPE_INT, .min = 1},
    {.name = "remote.log.manager.copy.max.bytes.per.second",
     .type = v1::CONFIG_TYPE_LONG,
     .min = 1},
    {.name = "remote.log.manager.expiration.thread.pool.size",
     .type = v1::CONFIG_TYPE_INT,
     .min = 1},
    {.name = "remote.log.manager.fetch.max.bytes.per.second",
     .type = v1::CONFIG_TYPE_LONG,
     .min = 1},
    {.name = "remote.log.manager.follower.thread.pool.size", .type = v1::CONFIG_TYPE_INT, .min = 1},
    {.name = "remote.log.reader.threads", .type = v1::CONFIG_TYPE_INT, .min = 1},
    {.name = "replica.alter.log.dirs.io.max.bytes.per.second",
     .type = v1::CONFIG_TYPE_LONG,
     .min = 0},
    {.name = "share.coordinator.cached.buffer.max.bytes",
     .type = v1::CONFIG_TYPE_INT,
     .min = 524288},
    {.name = "transaction.partition.verification.enable", .type = v1::CONFIG_TYPE_BOOLEAN},
});

}  // namespace

std::span<const ConfigKeyInfo> KafkaBrokerConfigKeys() { return kKafkaBrokerKeys; }

}  // namespace kvorum
