#include "server/bootstrap/kafka_settings.h"

namespace kvorum {

kafka::FrontConfig MakeKafkaConfig(const ServerConfig& config, const MetaProperties& properties,
                                   const AccessPolicy& access) {
  const KafkaSecuritySettings& security = config.security.kafka;
  return {
      .cluster_id = properties.cluster_id,
      .generation = properties.generation,
      .node_id = properties.node_id,
      .default_partitions = static_cast<int32_t>(config.kafka_default_partitions),
      .default_replication_factor = static_cast<int32_t>(config.kafka_default_replication_factor),
      .broker_session_timeout = config.broker_session_timeout,
      .silence_timeout = config.kafka_silence_timeout,
      .access = {.is_secured = config.security.identifies_callers(),
                 .policy = access,
                 .sasl_mechanisms = security.sasl_mechanisms,
                 .super_users = security.super_users,
                 .allows_everyone_if_no_acl = security.allows_everyone_if_no_acl,
                 .always_authorizes_brokers = security.always_authorizes_brokers,
                 .passwords = config.security.passwords,
                 .super_users_setting = config.security.names.kafka_super_users,
                 .mechanisms_setting = config.security.names.sasl_mechanisms},
      .static_configs = config.kafka_static_configs,
      .file_properties = config.kafka_file_properties};
}

kafka::KafkaListener::Options MakeKafkaOptions(const ServerConfig& config,
                                               const std::shared_ptr<rpc::Security>& security) {
  return {static_cast<size_t>(config.kafka_max_connections),
          config.kafka_early_fencing,
          config.security,
          security->kafka_folder(),
          [security](std::optional<Validity> first) { security->SetFirstClientExpiry(first); },
          [security](SharedImage<CredentialsImage> users) {
            security->SetScramUsers(std::move(users));
          },
          [security](const std::string& reason) { security->gate().NoteRefusal(reason); }};
}

}  // namespace kvorum
