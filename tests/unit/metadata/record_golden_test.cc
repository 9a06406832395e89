// The bytes of every kind of record. They are on disks and on brokers' streams, so they never
// change: a new field gets a sample of its own beside the old one. KVORUM_REWRITE_GOLDEN=1 writes
// the files anew; commit that only if you understand the difference.

#include <fmt/format.h>
#include <google/protobuf/text_format.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/requests/requests_image.h"
#include "tests/support/source_path.h"

namespace kvorum {
namespace {

constexpr char kTopicId[] = "0123456789abcdef";

void AddStoreSamples(std::map<std::string, v1::MetadataRecord>& samples) {
  v1::EntryRecord& entry = *samples["entry_with_stats"].mutable_entry();
  entry.set_key("job");
  entry.set_version(500);
  entry.set_created_version(400);
  entry.set_rewrite_count(2);
  entry.set_created_ms(1'700'000'000'000);
  entry.set_modified_ms(1'700'000'001'000);
  entry.set_expires_at(61);
  samples["expiry_clock"].mutable_expiry_clock()->set_seconds(60);
  v1::EntryLimitsRecord& limits = *samples["entry_limits"].mutable_entry_limits();
  limits.set_scope(v1::EntryLimitsRecord::SCOPE_NAMESPACE);
  limits.set_namespace_("orders");
  limits.set_max_entry_count(200'000);
  limits.set_max_size_bytes(1 << 30);
}

void AddTenantSamples(std::map<std::string, v1::MetadataRecord>& samples) {
  const std::map<std::string, std::string> texts = {
      {"tenant",
       R"(tenant { id: 7 name: "app" secret: "s" state: TENANT_STATE_IMPORTING max_bytes: 1000
          max_history_bytes: 2000 max_leases: 30 generation: 4 base_revision: 5 import_id: 6
          import_revision: 70 revision: 80 compacted: -1 trimmed: -1 change: "begin an import"
          bindings { principal: "User:app" read_only: true
                     password { salt: "salt" iterations: 4096 stored_key: "key" } } })"},
      {"remove_tenant", R"(remove_tenant { tenant_id: 7 name: "app" })"},
      {"tenant_revision",
       R"(tenant_revision { tenant_id: 7 revision: 81 ended_lease: 9 change_count: 3
          operations { key: "a" value: "v" lease: -2 }
          operations { key: "b" is_deletion: true range_end: "c" } })"},
      {"tenant_lease", "tenant_lease { tenant_id: 7 lease_id: 9 ttl_seconds: 60 }"},
      {"tenant_compaction", "tenant_compaction { tenant_id: 7 compacted: 50 trimmed: 40 }"},
      {"tenant_content",
       R"(tenant_content { tenant_id: 7 leases { lease_id: 9 ttl_seconds: 60 }
          keys { key: "a" value: "v" create_revision: 2 mod_revision: 3 version: 2 lease: 9
                 index: 1 in_history: true }
          changes { revision: 4 index: 1 before { key: "b" } is_deletion: true } })"},
      {"tenant_purge", "tenant_purge { tenant_id: 7 count: 10000 }"},
      {"etcd_member", R"(etcd_member { node_id: 1 url: "http://one:2379" })"},
      {"tenant_with_users",
       R"(tenant { id: 7 port: 2401 client_ca: "pem" requires_certificate: true auth_changes: 3
          bindings { principal: "User:app" only_roles: true roles: "reader" is_local: true
                     password { bcrypt: "hash" first_version: 5 } }
          roles { name: "reader"
                  permissions { key: "a" range_end: "b" reads: true writes: true } } })"},
      {"tenant_revision_slice",
       "tenant_revision { tenant_id: 7 revision: 81 change_count: 2000 remaining: 5 }"},
      {"tenant_revision_with_origin",
       R"(tenant_revision { tenant_id: 7 revision: 81 change_count: 1
          origin { time_ms: 1000 user: "User:app" address: "10.0.0.1" } })"},
      {"tenant_origins",
       "tenant_content { tenant_id: 7 origins { time_ms: 9 revision: 4 } trimmed_time_ms: 8 }"},
      {"tenant_without_kept_history", "tenant { id: 7 keep_history_ms: 0 }"},
      {"tenant_trim_slice", "tenant_compaction { tenant_id: 7 trimmed: 40 max_drops: 2000 }"},
      {"tenant_with_protection", R"(tenant { id: 7 name: "app" is_open_confirmed: true
         longest_lease_seconds: 60 bindings { password { export_hash: "$2b$" } } })"},
      {"tenant_frozen", R"(tenant { id: 7 is_frozen: true is_unused_import: true
         server_certificate: "app" advertised_urls: "https://etcd-a:2379" })"},
      {"tenant_longest_lease", "tenant_lease { tenant_id: 7 ttl_seconds: 60 is_longest: true }"},
      {"vacated_port", R"(vacated_port { port: 2401 tenant_id: 7 tenant_name: "app" })"},
      {"etcd_member_with_offset", "etcd_member { node_id: 1 port_offset: 100 }"},
      {"write_reason_of_tenant",
       "write_reason { outcome { process: 1 batch: 2 index: 3 revision: 4 steps: [1, 0, 5] } }"}};
  for (const auto& [name, text] : texts) {
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &samples[name])) << name;
  }
}

void AddServiceSamples(std::map<std::string, v1::MetadataRecord>& samples) {
  v1::RegisterBrokerRecord& node = *samples["register_ephemeral_node"].mutable_register_broker();
  node.add_topics("shards");
  node.set_name("pod-1");
  node.set_ephemeral(true);
  v1::LeaseRecord& lease = *samples["lease_of_ephemeral_node"].mutable_lease();
  lease.set_reports_progress(true);
  lease.set_stopping(true);
  lease.set_principal("User:cache");
  samples["lease_with_capacity"].mutable_lease()->set_capacity(2.5);
}

void AddSettingsSamples(std::map<std::string, v1::MetadataRecord>& samples) {
  v1::ConfigRecord& config = *samples["config"].mutable_config();
  config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
  config.set_resource_name("orders");
  config.set_name("retention.ms");
  config.set_value("3600000");
  v1::RemoveConfigRecord& remove_config = *samples["remove_config"].mutable_remove_config();
  remove_config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  remove_config.set_resource_name("7");
  remove_config.set_name("log.retention.ms");
  samples["secret_config"] = samples["config"];
  samples["secret_config"].mutable_config()->set_secret("hunter2");
  samples["remove_secret_config"] = samples["remove_config"];
  samples["remove_secret_config"].mutable_remove_config()->set_was_secret(true);

  v1::ClientQuotaRecord& quota = *samples["client_quota"].mutable_client_quota();
  quota.add_entity()->set_type(v1::QUOTA_ENTITY_TYPE_USER);
  quota.mutable_entity(0)->set_name("alice");
  quota.add_entity()->set_type(v1::QUOTA_ENTITY_TYPE_CLIENT_ID);
  quota.set_key("producer_byte_rate");
  quota.set_value(1048576.5);
  v1::RemoveClientQuotaRecord& remove_quota =
      *samples["remove_client_quota"].mutable_remove_client_quota();
  remove_quota.add_entity()->set_type(v1::QUOTA_ENTITY_TYPE_IP);
  remove_quota.mutable_entity(0)->set_name("10.0.0.1");
  remove_quota.set_key("connection_creation_rate");

  v1::AccessControlEntryRecord& acl =
      *samples["access_control_entry"].mutable_access_control_entry();
  acl.set_id(kTopicId);
  acl.mutable_binding()->set_resource_type(v1::ACL_RESOURCE_TYPE_GROUP);
  acl.mutable_binding()->set_resource_name("billing-");
  acl.mutable_binding()->set_pattern_type(v1::ACL_PATTERN_TYPE_PREFIXED);
  acl.mutable_binding()->set_principal("User:alice");
  acl.mutable_binding()->set_host("*");
  acl.mutable_binding()->set_operation(v1::ACL_OPERATION_IDEMPOTENT_WRITE);
  acl.mutable_binding()->set_permission(v1::ACL_PERMISSION_DENY);
  samples["remove_access_control_entry"].mutable_remove_access_control_entry()->set_id(kTopicId);

  v1::UserScramCredentialRecord& credential =
      *samples["user_scram_credential"].mutable_user_scram_credential();
  credential.set_user("alice");
  credential.set_mechanism(v1::SCRAM_MECHANISM_SHA_512);
  credential.set_salt("saltsalt");
  credential.set_stored_key("stored");
  credential.set_server_key("server");
  credential.set_iterations(4'096);
  v1::RemoveUserScramCredentialRecord& remove_credential =
      *samples["remove_user_scram_credential"].mutable_remove_user_scram_credential();
  remove_credential.set_user("alice");
  remove_credential.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);

  samples["feature_level"].mutable_feature_level()->set_name("metadata.version");
  samples["feature_level"].mutable_feature_level()->set_level(2);
  v1::ProducerIdsRecord& producer_ids = *samples["producer_ids"].mutable_producer_ids();
  producer_ids.set_broker_id(7);
  producer_ids.set_broker_epoch(300);
  producer_ids.set_next_producer_id(5'000);
}

void AddClaimSamples(std::map<std::string, v1::MetadataRecord>& samples) {
  samples["exclusive_topic"] = samples["topic"];
  samples["exclusive_topic"].mutable_topic()->set_exclusive(true);
  v1::LeaseRecord& lease = *samples["lease"].mutable_lease();
  lease.set_broker_id(3);
  lease.set_broker_epoch(70);
  lease.set_duration_ms(9000);
  lease.set_generation(99);
  lease.add_topics("shards");
  samples["remove_lease"].mutable_remove_lease()->set_broker_epoch(70);
  v1::ClaimsRecord& claims = *samples["claims"].mutable_claims();
  claims.set_broker_epoch(70);
  claims.add_released_tokens(500);
  v1::ClaimsRecord::Grants& grants = *claims.add_grants();
  grants.set_topic_name("shards");
  grants.set_topic_id(kTopicId);
  grants.add_partition_indexes(4);
  grants.set_first_token(501);
  samples["claim_generation"].mutable_claim_generation()->set_generation(99);
}

void AddDirectorySamples(std::map<std::string, v1::MetadataRecord>& samples) {
  const auto copy = [&samples](const std::string& name) {
    return &(samples[name + "_with_directories"] = samples[name]);
  };
  const std::string directory = "0000000000000002";
  copy("register_broker")
      ->mutable_register_broker()
      ->mutable_cordoned_log_dirs()
      ->add_ids(directory);
  auto& change = *copy("broker_registration_change")->mutable_broker_registration_change();
  change.mutable_cordoned_log_dirs()->add_ids(directory);
  change.add_log_dirs(directory);
  copy("partition")->mutable_partition()->add_directories(directory);
  copy("partition_change")->mutable_partition_change()->add_directories(directory);
  samples["partition_with_hints"].mutable_partition()->set_only_directories(directory);
  auto& hinted = *samples["partition_change_with_hints"].mutable_partition_change();
  hinted.set_only_directories(directory);
  hinted.set_unchanged_fields(v1::PartitionChangeRecord::FIELD_ISR);
}

std::map<std::string, v1::MetadataRecord> SampleRecords() {
  std::map<std::string, v1::MetadataRecord> samples;
  samples["no_op"].mutable_no_op();

  v1::RegisterBrokerRecord& broker = *samples["register_broker"].mutable_register_broker();
  broker.set_broker_id(7);
  broker.set_incarnation_id("fedcba9876543210");
  broker.set_broker_epoch(300);
  v1::Endpoint& endpoint = *broker.add_endpoints();
  endpoint.set_name("PLAINTEXT");
  endpoint.set_host("broker-7");
  endpoint.set_port(9092);
  broker.set_rack("rack-a");
  broker.set_fenced(true);
  v1::SupportedFeature& feature = *broker.add_features();
  feature.set_name("group.version");
  feature.set_min_level(1);
  feature.set_max_level(300);
  broker.add_log_dirs("0000000000000001");
  broker.add_log_dirs("0000000000000002");
  broker.set_in_controlled_shutdown(true);
  broker.set_drained(true);
  broker.add_offline_log_dirs("0000000000000002");

  v1::UnregisterBrokerRecord& unregister =
      *samples["unregister_broker"].mutable_unregister_broker();
  unregister.set_broker_id(7);
  unregister.set_broker_epoch(300);

  v1::BrokerRegistrationChangeRecord& change =
      *samples["broker_registration_change"].mutable_broker_registration_change();
  change.set_broker_id(7);
  change.set_broker_epoch(300);
  change.set_fenced(true);
  change.set_in_controlled_shutdown(true);
  change.set_drained(true);
  change.add_offline_log_dirs("0000000000000002");

  samples["topic"].mutable_topic()->set_topic_id(kTopicId);
  samples["topic"].mutable_topic()->set_name("orders");
  samples["topic"].mutable_topic()->set_min_insync_replicas(2);
  samples["remove_topic"].mutable_remove_topic()->set_topic_id(kTopicId);
  samples["remove_topic"].mutable_remove_topic()->set_name("orders");

  v1::PartitionRecord& partition = *samples["partition"].mutable_partition();
  partition.set_topic_id(kTopicId);
  partition.set_partition_index(5);
  for (const int32_t id : {7, 1, 300}) {
    partition.add_replicas(id);
  }
  partition.add_isr(7);
  partition.add_isr(1);
  partition.set_leader(7);
  partition.set_leader_epoch(2);
  partition.set_partition_epoch(9);
  partition.set_leader_recovery_state(v1::LEADER_RECOVERY_STATE_RECOVERING);
  partition.add_adding_replicas(7);
  partition.add_removing_replicas(1);
  partition.add_eligible_leader_replicas(300);
  partition.add_last_known_elr(7);

  v1::PartitionChangeRecord& partition_change =
      *samples["partition_change"].mutable_partition_change();
  partition_change.set_topic_id(kTopicId);
  partition_change.set_partition_index(5);
  partition_change.add_isr(1);
  partition_change.set_leader(-1);
  partition_change.set_leader_epoch(3);
  partition_change.set_partition_epoch(10);
  partition_change.set_leader_recovery_state(v1::LEADER_RECOVERY_STATE_RECOVERING);
  for (const int32_t id : {7, 1, 300}) {
    partition_change.add_replicas(id);
  }
  partition_change.add_adding_replicas(7);
  partition_change.add_removing_replicas(1);
  partition_change.add_eligible_leader_replicas(300);
  partition_change.add_last_known_elr(7);

  v1::EntryRecord& entry = *samples["entry"].mutable_entry();
  entry.set_key("config/limits");
  entry.set_value(std::string("\x00\x01\xff", 3));
  entry.set_version(1'000'000);
  entry.set_namespace_("team-a");
  entry.mutable_owner()->set_broker_id(7);
  entry.mutable_owner()->set_broker_epoch(300);
  samples["remove_entry"].mutable_remove_entry()->set_key("config/limits");
  samples["remove_entry"].mutable_remove_entry()->set_namespace_("team-a");
  AddSettingsSamples(samples);

  v1::CompletedRequestRecord& completed = *samples["completed_request"].mutable_completed_request();
  completed.set_request_id("fedcba9876543210");
  completed.set_body_hash(0x0123456789abcdef);
  completed.set_reply(std::string("\x0a\x00\xff", 3));
  completed.set_offset(300);
  completed.set_completed_ms(1'700'000'000'000);
  completed.set_epoch(5);
  samples["expire_requests"].mutable_expire_requests()->set_below_offset(300);
  samples["completed_request_of_caller"] = samples["completed_request"];
  auto& owned = *samples["completed_request_of_caller"].mutable_completed_request();
  owned.set_principal("User:ANONYMOUS");
  owned.set_address("10.0.0.7");
  auto& eviction = *samples["evict_requests"].mutable_expire_requests()->add_evictions();
  eviction.set_holder(HolderOf("User:alice", ""));
  eviction.set_below_offset(300);
  eviction.set_completed_ms(1'700'000'000'000);
  samples["write_reason"].mutable_write_reason()->set_reason("ticket 4711");
  samples["write_reason_of_caller"] = samples["write_reason"];
  v1::WriteReasonRecord& reason = *samples["write_reason_of_caller"].mutable_write_reason();
  reason.set_principal("User:alice");
  reason.set_address("10.0.0.7");
  v1::SessionRecord& session = *samples["session"].mutable_session();
  session.set_session_id("6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
  session.set_ttl_ms(10'000);
  session.set_description("worker");
  session.set_principal("User:alice");
  session.set_generation(99);
  session.set_awaited_namespace("jobs");
  session.set_awaited_key("nightly");
  session.set_queued_offset(310);
  samples["remove_session"].mutable_remove_session()->set_session_id(session.session_id());
  samples["lock_number"].mutable_lock_number()->set_lock_number(1'700'000'000'000'000);
  samples["lock_number"].mutable_lock_number()->set_generation(99);
  samples["longest_ttl"].mutable_lock_number()->set_longest_ttl_ms(60'000);
  samples["block"].mutable_block()->set_principal("User:alice");
  samples["block"].mutable_block()->add_acl_ids("0123456789abcdef");
  samples["remove_block"].mutable_remove_block()->set_principal("User:alice");
  v1::TopicPolicyRecord& policy = *samples["topic_policy"].mutable_topic_policy();
  policy.set_name("production");
  policy.add_topics("prod.*");
  policy.set_min_replicas(3);
  policy.add_configs()->set_name("retention.ms");
  policy.mutable_configs(0)->set_max(1000);
  policy.mutable_configs(0)->set_min(10);
  policy.mutable_configs(0)->add_allowed_values("100");
  policy.add_except_topics("prod.tmp*");
  policy.add_allowed_names("*.v?");
  policy.set_max_replicas(5);
  policy.set_min_partitions(2);
  policy.set_max_partitions(200);
  policy.set_max_total_partitions(900);
  policy.set_warn(true);
  policy.set_protect(true);
  samples["remove_topic_policy"].mutable_remove_topic_policy()->set_name("production");
  v1::BalanceRecord& balance = *samples["balance"].mutable_balance();
  balance.set_generation(99);
  balance.set_paused(true);
  balance.mutable_settings()->set_rate_bytes_per_second(1000);
  balance.add_removals()->set_broker_id(3);
  balance.add_factors()->set_replication_factor(2);
  balance.mutable_rebalance()->set_by_count(true);
  balance.add_moves()->add_target(4);
  balance.set_own_leader_rate(1000);
  balance.set_own_follower_rate(1000);
  balance.add_known_brokers(4);
  v1::BalanceRecord& later = *samples["balance_with_outcome"].mutable_balance();
  later.mutable_settings()->mutable_excluded_topics()->add_patterns("logs-*");
  later.add_moves()->set_requested_rate(1000);
  later.mutable_moves(0)->set_started(true);
  later.mutable_outcome()->set_result(v1::BalanceOutcome::RESULT_BEST_POSSIBLE);
  samples["stalled_brokers"].mutable_stalled_brokers()->add_brokers()->set_broker_id(3);
  samples["stalled_brokers"].mutable_stalled_brokers()->mutable_brokers(0)->set_applied_offset(70);
  v1::KafkaHistoryRecord& history = *samples["kafka_history"].mutable_kafka_history();
  history.set_is_recovered(true);
  history.add_epochs()->set_epoch(3);
  history.mutable_epochs(0)->set_start_offset(10);
  history.mutable_epochs(0)->set_end_offset(20);
  history.add_refusals()->set_broker_id(4);
  history.mutable_refusals(0)->set_directory_id(std::string(16, 'd'));
  history.mutable_refusals(0)->set_offset(30);
  history.mutable_refusals(0)->set_epoch(3);
  v1::KafkaClusterRecord& kafka = *samples["kafka_cluster"].mutable_kafka_cluster();
  kafka.set_generation(99);
  kafka.set_offset(330);
  kafka.set_listener_name("CONTROLLER");
  kafka.set_kraft_end_offset(300);
  kafka.set_kraft_last_epoch(7);
  samples["kafka_cluster_with_epoch"] = samples["kafka_cluster"];
  samples["kafka_cluster_with_epoch"].mutable_kafka_cluster()->set_epoch(8);
  v1::KafkaQuorumRecord& quorum = *samples["kafka_quorum"].mutable_kafka_quorum();
  quorum.set_listener_name("CONTROLLER");
  v1::KafkaVoter& voter = *quorum.add_voters();
  voter.set_node_id(9001);
  voter.set_directory_id(kTopicId);
  voter.set_host("c1");
  voter.set_port(9093);
  samples["kafka_cluster_handed_back"] = samples["kafka_cluster"];
  v1::KafkaClusterRecord& ended = *samples["kafka_cluster_handed_back"].mutable_kafka_cluster();
  *ended.add_kraft_voters() = voter;
  ended.set_final_offset(400);
  ended.set_final_epoch(9);
  samples["kafka_partition_change"] = samples["partition_change"];
  samples["kafka_partition_change"].mutable_partition_change()->set_leader_epoch_raised(true);
  AddDirectorySamples(samples);
  AddClaimSamples(samples);
  AddServiceSamples(samples);
  AddStoreSamples(samples);
  AddTenantSamples(samples);
  samples["kafka_remove_acl"] = samples["remove_access_control_entry"];
  samples["kafka_remove_acl"].mutable_remove_access_control_entry()->set_was_of_entries(true);
  v1::EntryRecord& lock = *samples["entry_of_lock"].mutable_entry();
  lock.set_key("nightly");
  lock.set_version(320);
  lock.set_session_id(session.session_id());
  lock.set_lock_number(1'700'000'000'000'000);
  return samples;
}

std::string ToHexLines(const std::string& bytes) {
  std::string text;
  for (size_t i = 0; i < bytes.size(); ++i) {
    text += fmt::format("{:02x}{}", static_cast<unsigned char>(bytes[i]),
                        i % 16 == 15 || i + 1 == bytes.size() ? "\n" : " ");
  }
  return text;
}

std::string GoldenPath(const std::string& name) {
  return fmt::format("{}/records/{}.txt", SourcePath("tests/golden"), name);
}

TEST(RecordGoldenTest, EveryKindOfRecordHasASample) {
  const auto samples = SampleRecords();
  const auto* oneof = v1::MetadataRecord::descriptor()->FindOneofByName("record");
  for (int i = 0; i < oneof->field_count(); ++i) {
    EXPECT_TRUE(samples.contains(std::string(oneof->field(i)->name()))) << oneof->field(i)->name();
  }
}

TEST(RecordGoldenTest, SamplesSetEveryField) {
  std::map<const google::protobuf::Descriptor*, std::set<int>> set;
  for (const auto& [name, record] : SampleRecords()) {
    VisitRecord(record, [&set](const auto& inner) {
      std::vector<const google::protobuf::FieldDescriptor*> fields;
      inner.GetReflection()->ListFields(inner, &fields);
      for (const auto* field : fields) {
        set[inner.GetDescriptor()].insert(field->number());
      }
    });
  }
  for (const auto& [descriptor, numbers] : set) {
    EXPECT_EQ(static_cast<int>(numbers.size()), descriptor->field_count()) << descriptor->name();
  }
}

TEST(RecordGoldenTest, EncodingsAreAsTheyWere) {
  const bool rewrite = std::getenv("KVORUM_REWRITE_GOLDEN") != nullptr;
  for (const auto& [name, record] : SampleRecords()) {
    const std::string encoded = ToHexLines(EncodeRecords({record}));
    if (rewrite) {
      std::ofstream(GoldenPath(name)) << encoded;
      continue;
    }
    std::ifstream file(GoldenPath(name));
    ASSERT_TRUE(file.good()) << GoldenPath(name);
    std::stringstream golden;
    golden << file.rdbuf();
    EXPECT_EQ(encoded, golden.str()) << name;
  }
}

}  // namespace
}  // namespace kvorum
