#include "client/record_text.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "client/common/text/utf8.h"
#include "client/shown_text.h"

namespace kvorum::client {
namespace {

using google::protobuf::FieldDescriptor;

constexpr size_t kMaxValueBytes = 64;

// nullptr: the record is empty, or of a later release.
const FieldDescriptor* FieldOfKind(const v1::MetadataRecord& record) {
  return v1::MetadataRecord::descriptor()->FindFieldByNumber(record.record_case());
}

// `index` is -1 unless `field` is repeated.
std::string FieldValueText(const google::protobuf::Message& message, const FieldDescriptor& field,
                           int index) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
    return fmt::format(
        "{{{}}}", FieldsText(index < 0 ? reflection.GetMessage(message, &field)
                                       : reflection.GetRepeatedMessage(message, &field, index)));
  }
  std::string value;
  if (field.cpp_type() != FieldDescriptor::CPPTYPE_STRING) {
    google::protobuf::TextFormat::PrintFieldValueToString(message, &field, index, &value);
    return value;
  }
  value = index < 0 ? reflection.GetString(message, &field)
                    : reflection.GetRepeatedString(message, &field, index);
  if (field.type() == FieldDescriptor::TYPE_STRING) {
    return ValueText(value);
  }
  const bool is_id = field.name() == "id" || field.name().ends_with("_id");
  return is_id ? IdText(value) : fmt::format("({} bytes)", value.size());
}

std::string Ids(const google::protobuf::RepeatedField<int32_t>& ids) {
  return fmt::format("{}", fmt::join(ids, ","));
}

std::string_view Recovery(v1::LeaderRecoveryState state) {
  return state == v1::LEADER_RECOVERY_STATE_RECOVERING ? " recovering" : "";
}

std::string EndpointsText(const v1::RegisterBrokerRecord& record) {
  std::string text;
  for (const v1::Endpoint& endpoint : record.endpoints()) {
    text += fmt::format("{}{}://{}:{}", text.empty() ? "" : ",", endpoint.name(), endpoint.host(),
                        endpoint.port());
  }
  return text;
}

std::string FeaturesText(const v1::RegisterBrokerRecord& record) {
  std::string text;
  for (const v1::SupportedFeature& feature : record.features()) {
    text += fmt::format("{}{}:{}-{}", text.empty() ? " features=" : ",", feature.name(),
                        feature.min_level(), feature.max_level());
  }
  return text;
}

// What few partitions have.
template <typename Record>
std::string RareFields(const Record& r) {
  std::string text(Recovery(r.leader_recovery_state()));
  const auto add = [&text](std::string_view name,
                           const google::protobuf::RepeatedField<int32_t>& ids) {
    text += ids.empty() ? "" : fmt::format(" {}={}", name, Ids(ids));
  };
  add("elr", r.eligible_leader_replicas());
  add("last_known_elr", r.last_known_elr());
  add("adding", r.adding_replicas());
  add("removing", r.removing_replicas());
  return text;
}

std::string Fields(const v1::PartitionRecord& r) {
  return fmt::format(
      "topic_id={} partition={} leader={} isr={} replicas={} leader_epoch={} "
      "partition_epoch={}{}",
      IdText(r.topic_id()), r.partition_index(), r.leader(), Ids(r.isr()), Ids(r.replicas()),
      r.leader_epoch(), r.partition_epoch(), RareFields(r));
}

std::string Fields(const v1::PartitionChangeRecord& r) {
  const std::string replicas =
      r.replicas().empty() ? std::string() : fmt::format(" replicas={}", Ids(r.replicas()));
  return fmt::format(
      "topic_id={} partition={} leader={} isr={}{} leader_epoch={} "
      "partition_epoch={}{}",
      IdText(r.topic_id()), r.partition_index(), r.leader(), Ids(r.isr()), replicas,
      r.leader_epoch(), r.partition_epoch(), RareFields(r));
}

template <typename Record>
std::string StateFields(const Record& r) {
  return fmt::format("fenced={}{}{}{}", r.fenced(),
                     r.in_controlled_shutdown() ? " in_controlled_shutdown" : "",
                     r.drained() ? " drained" : "",
                     r.offline_log_dirs().empty()
                         ? std::string()
                         : fmt::format(" offline_log_dirs={}", r.offline_log_dirs_size()));
}

std::string Fields(const v1::RegisterBrokerRecord& r) {
  return fmt::format("broker={} epoch={} incarnation={} endpoints={} rack={} {}{}", r.broker_id(),
                     r.broker_epoch(), IdText(r.incarnation_id()), EndpointsText(r),
                     r.rack().empty() ? "-" : r.rack(), StateFields(r), FeaturesText(r));
}

std::string NamespaceText(const std::string& name) {
  return name.empty() ? std::string() : fmt::format("namespace={} ", name);
}

std::string Fields(const v1::EntryRecord& r) {
  return fmt::format("{}key={} version={} value={}{}{}{}{}", NamespaceText(r.namespace_()),
                     ValueText(r.key()), r.version(), ValueText(r.value()),
                     r.has_owner() ? fmt::format(" owner={} owner_epoch={}", r.owner().broker_id(),
                                                 r.owner().broker_epoch())
                                   : "",
                     r.session_id().empty() ? "" : " session=" + r.session_id(),
                     r.lock_number() == 0 ? "" : fmt::format(" lock_number={}", r.lock_number()),
                     r.expires_at() == 0 ? "" : fmt::format(" expires_at={}", r.expires_at()));
}

// "TOPIC orders": what both config records name.
template <typename Record>
std::string ResourceText(const Record& record) {
  return fmt::format("{} {}", EnumText(v1::ConfigResourceType_Name(record.resource_type())),
                     ValueText(record.resource_name()));
}

std::string Fields(const v1::ConfigRecord& r) {
  return fmt::format("{} {}={}", ResourceText(r), r.name(),
                     r.has_secret() ? "(secret)" : ValueText(r.value()));
}

std::string Fields(const v1::RemoveConfigRecord& r) {
  return fmt::format("{} {}", ResourceText(r), r.name());
}

std::string Fields(const v1::ClientQuotaRecord& r) {
  return fmt::format("{} {}={}", QuotaEntityText(r.entity()), r.key(), r.value());
}

std::string Fields(const v1::RemoveClientQuotaRecord& r) {
  return fmt::format("{} {}", QuotaEntityText(r.entity()), r.key());
}

std::string Fields(const v1::AccessControlEntryRecord& r) {
  return fmt::format("id={} {}", IdText(r.id()), AclText(r.binding()));
}

std::string Fields(const v1::RemoveAccessControlEntryRecord& r) {
  return fmt::format("id={}", IdText(r.id()));
}

// Never the keys.
std::string Fields(const v1::UserScramCredentialRecord& r) {
  return fmt::format("user={} mechanism={} iterations={}", ValueText(r.user()),
                     EnumText(v1::ScramMechanism_Name(r.mechanism())), r.iterations());
}

std::string Fields(const v1::RemoveUserScramCredentialRecord& r) {
  return fmt::format("user={} mechanism={}", ValueText(r.user()),
                     EnumText(v1::ScramMechanism_Name(r.mechanism())));
}

// What of it is known.
std::string Fields(const v1::WriteReasonRecord& r) {
  std::string text;
  const auto add = [&text](std::string_view name, const std::string& value) {
    if (!value.empty()) {
      text += fmt::format("{}{}={}", text.empty() ? "" : " ", name, ValueText(value));
    }
  };
  add("reason", r.reason());
  add("principal", r.principal());
  add("address", r.address());
  if (r.has_outcome()) {
    text += fmt::format("{}outcome={{{}}}", text.empty() ? "" : " ", FieldsText(r.outcome()));
  }
  return text;
}

// Shows only counts, because one record can have thousands of keys.
std::string Fields(const v1::TenantContentRecord& r) {
  return fmt::format("tenant_id={} leases={} keys={} changes={}", r.tenant_id(), r.leases_size(),
                     r.keys_size(), r.changes_size());
}

std::string Fields(const v1::FeatureLevelRecord& r) {
  return fmt::format("name={} level={}", r.name(), r.level());
}

std::string Fields(const v1::ProducerIdsRecord& r) {
  return fmt::format("next={} broker={} broker_epoch={}", r.next_producer_id(), r.broker_id(),
                     r.broker_epoch());
}

}  // namespace

std::string EnumText(const std::string& name) {
  // "SCRAM_MECHANISM_SHA_256": the prefix is the enum's own name.
  static constexpr std::string_view kPrefixes[] = {
      "CONFIG_RESOURCE_TYPE_", "CONFIG_SOURCE_",     "CONFIG_TYPE_",
      "QUOTA_ENTITY_TYPE_",    "ACL_RESOURCE_TYPE_", "ACL_PATTERN_TYPE_",
      "ACL_OPERATION_",        "ACL_PERMISSION_",    "SCRAM_MECHANISM_"};
  for (const std::string_view prefix : kPrefixes) {
    if (name.starts_with(prefix)) {
      return name.substr(prefix.size());
    }
  }
  return name.empty() ? "UNKNOWN" : name;
}

std::string QuotaEntityText(const google::protobuf::RepeatedPtrField<v1::QuotaEntity>& entity) {
  std::string text;
  for (const v1::QuotaEntity& part : entity) {
    text += fmt::format("{}{}={}", text.empty() ? "" : " ",
                        EnumText(v1::QuotaEntityType_Name(part.type())),
                        part.has_name() ? ValueText(part.name()) : "(default)");
  }
  return text;
}

std::string AclText(const v1::AclBinding& b) {
  return fmt::format("{} {} {} {} {} on {} from {}",
                     EnumText(v1::AclPermission_Name(b.permission())), ValueText(b.principal()),
                     EnumText(v1::AclOperation_Name(b.operation())),
                     EnumText(v1::AclPatternType_Name(b.pattern_type())),
                     EnumText(v1::AclResourceType_Name(b.resource_type())),
                     ValueText(b.resource_name()), ValueText(b.host()));
}

void HideSecrets(v1::MetadataRecord& record) {
  if (record.has_user_scram_credential()) {
    record.mutable_user_scram_credential()->clear_salt();
    record.mutable_user_scram_credential()->clear_stored_key();
    record.mutable_user_scram_credential()->clear_server_key();
  }
  if (record.has_config()) {
    record.mutable_config()->clear_secret();
  }
  if (record.has_tenant()) {
    record.mutable_tenant()->clear_secret();
    for (v1::TenantBinding& binding : *record.mutable_tenant()->mutable_bindings()) {
      if (binding.has_password()) {
        binding.mutable_password()->Clear();
      }
    }
  }
  if (record.has_tenant_revision()) {
    for (auto& operation : *record.mutable_tenant_revision()->mutable_operations()) {
      operation.clear_value();
    }
  }
  if (record.has_tenant_content()) {
    for (v1::TenantKey& key : *record.mutable_tenant_content()->mutable_keys()) {
      key.clear_value();
    }
    for (auto& change : *record.mutable_tenant_content()->mutable_changes()) {
      if (change.has_before()) {
        change.mutable_before()->clear_value();
      }
    }
  }
}

std::string ValueText(std::string_view text) {
  const std::string_view shown = CutText(text, kMaxValueBytes);
  return QuotedText(shown) +
         (shown.size() < text.size() ? fmt::format("…({} bytes)", text.size()) : "");
}

std::string IdText(const std::string& bytes) {
  std::string text = absl::BytesToHexString(bytes);
  if (bytes.size() == 16) {  // a UUID
    for (const size_t position : {8, 13, 18, 23}) {
      text.insert(position, 1, '-');
    }
  }
  return text;
}

std::string FieldsText(const google::protobuf::Message& message) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  std::string text;
  for (const FieldDescriptor* field : fields) {
    text += fmt::format("{}{}=", text.empty() ? "" : " ", field->name());
    const int count = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
    for (int i = 0; i < count; ++i) {
      text += (i == 0 ? "" : ",") + FieldValueText(message, *field, field->is_repeated() ? i : -1);
    }
  }
  return text;
}

std::string RecordKind(const v1::MetadataRecord& record) {
  const FieldDescriptor* field = FieldOfKind(record);
  std::string kind = field == nullptr ? "unknown" : std::string(field->name());
  std::replace(kind.begin(), kind.end(), '_', '-');
  return kind;
}

std::string RecordText(const v1::MetadataRecord& record) {
  std::string fields;
  switch (record.record_case()) {
    case v1::MetadataRecord::kRegisterBroker:
      fields = Fields(record.register_broker());
      break;
    case v1::MetadataRecord::kUnregisterBroker:
      fields = fmt::format("broker={} epoch={}", record.unregister_broker().broker_id(),
                           record.unregister_broker().broker_epoch());
      break;
    case v1::MetadataRecord::kBrokerRegistrationChange:
      fields = fmt::format("broker={} epoch={} {}", record.broker_registration_change().broker_id(),
                           record.broker_registration_change().broker_epoch(),
                           StateFields(record.broker_registration_change()));
      break;
    case v1::MetadataRecord::kTopic:
      fields = fmt::format("name={} topic_id={}", record.topic().name(),
                           IdText(record.topic().topic_id()));
      break;
    case v1::MetadataRecord::kRemoveTopic:
      fields = fmt::format("name={} topic_id={}", record.remove_topic().name(),
                           IdText(record.remove_topic().topic_id()));
      break;
    case v1::MetadataRecord::kPartition:
      fields = Fields(record.partition());
      break;
    case v1::MetadataRecord::kPartitionChange:
      fields = Fields(record.partition_change());
      break;
    case v1::MetadataRecord::kEntry:
      fields = Fields(record.entry());
      break;
    case v1::MetadataRecord::kRemoveEntry:
      fields = fmt::format("{}key={}", NamespaceText(record.remove_entry().namespace_()),
                           ValueText(record.remove_entry().key()));
      break;
    case v1::MetadataRecord::kConfig:
      fields = Fields(record.config());
      break;
    case v1::MetadataRecord::kRemoveConfig:
      fields = Fields(record.remove_config());
      break;
    case v1::MetadataRecord::kClientQuota:
      fields = Fields(record.client_quota());
      break;
    case v1::MetadataRecord::kRemoveClientQuota:
      fields = Fields(record.remove_client_quota());
      break;
    case v1::MetadataRecord::kAccessControlEntry:
      fields = Fields(record.access_control_entry());
      break;
    case v1::MetadataRecord::kRemoveAccessControlEntry:
      fields = Fields(record.remove_access_control_entry());
      break;
    case v1::MetadataRecord::kUserScramCredential:
      fields = Fields(record.user_scram_credential());
      break;
    case v1::MetadataRecord::kRemoveUserScramCredential:
      fields = Fields(record.remove_user_scram_credential());
      break;
    case v1::MetadataRecord::kFeatureLevel:
      fields = Fields(record.feature_level());
      break;
    case v1::MetadataRecord::kProducerIds:
      fields = Fields(record.producer_ids());
      break;
    case v1::MetadataRecord::kCompletedRequest:
      fields = fmt::format("id={} offset={}", IdText(record.completed_request().request_id()),
                           record.completed_request().offset());
      break;
    case v1::MetadataRecord::kExpireRequests:
      fields = fmt::format("below={}", record.expire_requests().below_offset());
      if (const int holders = record.expire_requests().evictions_size(); holders > 0) {
        fields += fmt::format(" evicted_holders={}", holders);
      }
      break;
    case v1::MetadataRecord::kWriteReason:
      fields = Fields(record.write_reason());
      break;
    case v1::MetadataRecord::kTenantContent:
      fields = Fields(record.tenant_content());
      break;
    case v1::MetadataRecord::RECORD_NOT_SET:
      break;
    default:
      fields = FieldsText(record.GetReflection()->GetMessage(record, FieldOfKind(record)));
  }
  return fields.empty() ? RecordKind(record) : Format("{} {}", RecordKind(record), fields);
}

}  // namespace kvorum::client
