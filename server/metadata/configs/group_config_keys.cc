#include <array>
#include <set>
#include <string_view>
#include <vector>

#include "server/metadata/configs/config_key_tables.h"
#include "server/metadata/configs/java_syntax.h"

namespace kvorum {
namespace {

constexpr ConfigListForm kShareOffsetReset = {
    [](const std::vector<std::string_view>& items) {
      constexpr std::string_view kPrefix = "by_duration:";
      return items[0] == "earliest" || items[0] == "latest" ||
             (items[0].starts_with(kPrefix) && IsJavaDuration(items[0].substr(kPrefix.size())));
    },
    "earliest, latest, or by_duration: followed by a duration such as PT1H"};

constexpr ConfigListForm kDeadLetterTopic = {
    [](const std::vector<std::string_view>& items) { return !items[0].starts_with("__"); },
    "a topic name that does not start with two underscores"};

constexpr ConfigListForm kDistinctTags = {
    [](const std::vector<std::string_view>& items) {
      const std::set<std::string_view> tags(items.begin(), items.end());
      return tags.size() == items.size() && !tags.contains("");
    },
    "distinct tags, separated by commas"};

constexpr auto kGroupKeys = std::to_array<ConfigKeyInfo>({
    ConfigKeyInfo{.name = "consumer.assignment.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1000",
                  .min = 0,
                  .documentation = "shortest time between two assignments"},
    ConfigKeyInfo{.name = "consumer.heartbeat.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "5000",
                  .min = 1,
                  .documentation = "how often members of a consumer group report"},
    ConfigKeyInfo{.name = "consumer.session.timeout.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "45000",
                  .min = 1,
                  .documentation = "time without a heartbeat after which a member is removed"},
    ConfigKeyInfo{.name = "errors.deadletterqueue.copy.record.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "false",
                  .documentation = "whether the dead-letter queue gets a copy of the record"},
    ConfigKeyInfo{.name = "errors.deadletterqueue.topic.name",
                  .type = v1::CONFIG_TYPE_STRING,
                  .default_value = "",
                  .form = &kDeadLetterTopic,
                  .documentation = "the dead-letter queue of a share group; empty for none"},
    ConfigKeyInfo{.name = "share.assignment.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1000",
                  .min = 0,
                  .documentation = "shortest time between two assignments"},
    ConfigKeyInfo{.name = "share.auto.offset.reset",
                  .type = v1::CONFIG_TYPE_STRING,
                  .default_value = "latest",
                  .form = &kShareOffsetReset,
                  .documentation = "where a share group without offsets begins"},
    ConfigKeyInfo{.name = "share.delivery.count.limit",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "5",
                  .min = 2,
                  .documentation = "how often a record is delivered at most"},
    ConfigKeyInfo{.name = "share.heartbeat.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "5000",
                  .min = 1,
                  .documentation = "how often members of a share group report"},
    ConfigKeyInfo{.name = "share.isolation.level",
                  .type = v1::CONFIG_TYPE_STRING,
                  .default_value = "read_uncommitted",
                  .allowed = "read_committed|read_uncommitted",
                  .documentation = "transaction isolation level of a share group"},
    ConfigKeyInfo{.name = "share.partition.max.record.locks",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "2000",
                  .min = 100,
                  .documentation = "locked records per partition"},
    ConfigKeyInfo{.name = "share.record.lock.duration.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "30000",
                  .min = 1000,
                  .max = 3600000,
                  .documentation = "how long a delivered record is locked"},
    ConfigKeyInfo{.name = "share.renew.acknowledge.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "true",
                  .documentation = "whether members may renew their record locks"},
    ConfigKeyInfo{.name = "share.session.timeout.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "45000",
                  .min = 1,
                  .documentation = "time without a heartbeat after which a member is removed"},
    ConfigKeyInfo{.name = "streams.assignment.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "1000",
                  .min = 0,
                  .documentation = "shortest time between two assignments"},
    ConfigKeyInfo{.name = "streams.assignor.name",
                  .type = v1::CONFIG_TYPE_STRING,
                  .default_value = "sticky",
                  .allowed = "sticky",
                  .documentation = "the task assignor of a streams group"},
    ConfigKeyInfo{.name = "streams.heartbeat.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "5000",
                  .min = 1,
                  .documentation = "how often members of a streams group report"},
    ConfigKeyInfo{.name = "streams.initial.rebalance.delay.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "3000",
                  .min = 0,
                  .documentation = "delay of the first assignment of a streams group"},
    ConfigKeyInfo{.name = "streams.num.standby.replicas",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "0",
                  .min = 0,
                  .documentation = "standby tasks of a streams group"},
    ConfigKeyInfo{.name = "streams.rack.aware.assignment.tags",
                  .type = v1::CONFIG_TYPE_LIST,
                  .default_value = "",
                  .form = &kDistinctTags,
                  .documentation = "client tags over which standby tasks are spread"},
    ConfigKeyInfo{.name = "streams.session.timeout.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "45000",
                  .min = 1,
                  .documentation = "time without a heartbeat after which a member is removed"},
});

constexpr auto kInternalGroupKeys = std::to_array<ConfigKeyInfo>({
    ConfigKeyInfo{.name = "consumer.assignor.offload.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "true",
                  .documentation = "whether assignments are computed in the background"},
    ConfigKeyInfo{.name = "share.assignor.offload.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "true",
                  .documentation = "whether assignments are computed in the background"},
    ConfigKeyInfo{.name = "streams.acceptable.recovery.lag",
                  .type = v1::CONFIG_TYPE_LONG,
                  .default_value = "10000",
                  .min = 0,
                  .documentation = "lag up to which a task counts as caught up"},
    ConfigKeyInfo{.name = "streams.assignor.offload.enable",
                  .type = v1::CONFIG_TYPE_BOOLEAN,
                  .default_value = "true",
                  .documentation = "whether assignments are computed in the background"},
    ConfigKeyInfo{.name = "streams.num.warmup.replicas",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "2",
                  .min = 0,
                  .documentation = "warm-up tasks of a streams group"},
    ConfigKeyInfo{.name = "streams.task.offset.interval.ms",
                  .type = v1::CONFIG_TYPE_INT,
                  .default_value = "60000",
                  .min = 1,
                  .documentation = "how often members report the offsets of their tasks"},
});

}  // namespace

std::span<const ConfigKeyInfo> GroupConfigKeys() { return kGroupKeys; }
std::span<const ConfigKeyInfo> InternalGroupConfigKeys() { return kInternalGroupKeys; }

}  // namespace kvorum
