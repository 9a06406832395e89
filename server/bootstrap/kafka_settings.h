#pragma once

#include <memory>

#include "server/config/server_config.h"
#include "server/kafka/net/kafka_listener.h"
#include "server/rpc/transport/security.h"
#include "storage/datadir/meta_properties.h"

// Translates a controller's settings for its Kafka listener.
namespace kvorum {

kafka::FrontConfig MakeKafkaConfig(const ServerConfig& config, const MetaProperties& properties,
                                   const AccessPolicy& access);
kafka::KafkaListener::Options MakeKafkaOptions(const ServerConfig& config,
                                               const std::shared_ptr<rpc::Security>& security);

}  // namespace kvorum
