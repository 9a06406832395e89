#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/topic.pb.h"
#include "server/metadata/topics/topics_image.h"

// A topic's minimum ISR is its config min.insync.replicas, which brokers receive in their streams
// (metadata rule P9). Topics that were created before release 0.8 can also have a minimum in their
// TopicRecord, which cannot be changed. Such a topic always has the config as well.
namespace kvorum {

// Returns `topic` with its min_insync_replicas copied into its configs, unless they have a value.
v1::NewTopic WithMinInsyncAsConfig(v1::NewTopic topic);

// Returns the minimum in the TopicRecord of the topic `name`, or 0 if there is none.
int32_t RecordedMinInsync(const TopicsImage& topics, std::string_view name);

// Returns a config record for each topic whose minimum is only in its TopicRecord.
std::vector<v1::MetadataRecord> MissingMinInsyncConfigs(const TopicsImage& topics);

}  // namespace kvorum
