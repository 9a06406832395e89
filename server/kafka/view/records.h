#pragma once

#include "kvorum/v1/record.pb.h"
#include "server/kafka/wire/batch_builder.h"

namespace kvorum::kafka {

// Adds the one Kafka record that `record` becomes. The result depends on `record` alone. Returns
// false and adds nothing if Kafka has no such record.
bool AddKafkaRecord(const v1::MetadataRecord& record, BatchBuilder& batch);

}  // namespace kvorum::kafka
