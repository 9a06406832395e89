#include "server/metadata/thing_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <utility>

#include "server/base/overloaded.h"
#include "server/base/uuid.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/record_visit.h"

namespace kvorum {
namespace {

using v1::ThingChange;

void Say(ThingChange& out, v1::ThingKind kind, ThingChange::Effect effect, std::string name) {
  out.set_kind(kind);
  out.set_effect(effect);
  out.set_name(std::move(name));
}

std::string UuidText(const std::string& bytes) {
  const std::optional<Uuid> id = Uuid::FromBytes(bytes);
  return id.has_value() ? id->ToString() : std::string();
}

// Of a registration, or a change of one.
template <typename Record>
std::string_view StateOf(const Record& broker) {
  if (broker.fenced()) {
    return "fenced";
  }
  if (broker.in_controlled_shutdown()) {
    return "in controlled shutdown";
  }
  return broker.drained() ? "drained" : "active";
}

template <typename Record>
void SayBroker(ThingChange& out, ThingChange::Effect effect, const Record& record) {
  Say(out, v1::THING_KIND_BROKER, effect, std::to_string(record.broker_id()));
  if constexpr (requires { record.fenced(); }) {
    out.set_state(std::string(StateOf(record)));
  }
}

template <typename Record>
void SayPartition(ThingChange& out, ThingChange::Effect effect, const Record& record,
                  TopicNameOf topic_name) {
  Say(out, v1::THING_KIND_PARTITION, effect, topic_name(record.topic_id()));
  out.set_partition_index(record.partition_index());
}

template <typename Record>
void SayEntry(ThingChange& out, ThingChange::Effect effect, const Record& record) {
  Say(out, v1::THING_KIND_ENTRY, effect, record.key());
  out.set_namespace_(record.namespace_());
}

template <typename Record>
void SayConfig(ThingChange& out, ThingChange::Effect effect, const Record& record) {
  Say(out, v1::THING_KIND_CONFIG, effect, record.resource_name());
  out.set_resource_type(record.resource_type());
  out.set_setting(record.name());
}

template <typename Record>
void SayQuota(ThingChange& out, ThingChange::Effect effect, const Record& record) {
  Say(out, v1::THING_KIND_QUOTA, effect, "");
  *out.mutable_quota_entity() = record.entity();
  out.set_setting(record.key());
}

template <typename Record>
void SayCredential(ThingChange& out, ThingChange::Effect effect, const Record& record) {
  Say(out, v1::THING_KIND_CREDENTIAL, effect, record.user());
  out.set_mechanism(record.mechanism());
}

// "READ" for "ACL_OPERATION_READ"; `type` is "ACL_OPERATION_".
std::string WithoutType(const std::string& value, std::string_view type) {
  return value.starts_with(type) ? value.substr(type.size()) : value;
}

std::string Lower(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](char c) { return c == '_' ? '-' : static_cast<char>(std::tolower(c)); });
  return text;
}

std::string BindingLogText(const v1::AclBinding& acl) {
  return fmt::format(
      " permission={} to={:?} operation={} resource={} pattern={} name={:?} host={:?}",
      WithoutType(v1::AclPermission_Name(acl.permission()), "ACL_PERMISSION_"),
      std::string_view(acl.principal()),
      WithoutType(v1::AclOperation_Name(acl.operation()), "ACL_OPERATION_"),
      WithoutType(v1::AclResourceType_Name(acl.resource_type()), "ACL_RESOURCE_TYPE_"),
      WithoutType(v1::AclPatternType_Name(acl.pattern_type()), "ACL_PATTERN_TYPE_"),
      std::string_view(acl.resource_name()), std::string_view(acl.host()));
}

}  // namespace

ThingChange DescribeChange(const v1::MetadataRecord& record, TopicNameOf topic_name) {
  ThingChange out;
  const Overloaded visit{
      [](const v1::NoOpRecord&) {},
      [](const v1::CompletedRequestRecord&) {},
      [](const v1::ExpireRequestsRecord&) {},
      [](const v1::WriteReasonRecord&) {},
      [](const v1::SessionRecord&) {},
      [](const v1::RemoveSessionRecord&) {},
      [](const v1::LockNumberRecord&) {},
      [&](const v1::RegisterBrokerRecord& r) { SayBroker(out, ThingChange::EFFECT_MADE, r); },
      [&](const v1::UnregisterBrokerRecord& r) { SayBroker(out, ThingChange::EFFECT_REMOVED, r); },
      [&](const v1::BrokerRegistrationChangeRecord& r) {
        SayBroker(out, ThingChange::EFFECT_CHANGED, r);
      },
      [&](const v1::TopicRecord& r) {
        Say(out, v1::THING_KIND_TOPIC, ThingChange::EFFECT_MADE, r.name());
      },
      [&](const v1::RemoveTopicRecord& r) {
        Say(out, v1::THING_KIND_TOPIC, ThingChange::EFFECT_REMOVED, r.name());
      },
      [&](const v1::PartitionRecord& r) {
        SayPartition(out, ThingChange::EFFECT_MADE, r, topic_name);
      },
      [&](const v1::PartitionChangeRecord& r) {
        SayPartition(out, ThingChange::EFFECT_CHANGED, r, topic_name);
      },
      [&](const v1::EntryRecord& r) { SayEntry(out, ThingChange::EFFECT_SET, r); },
      [&](const v1::RemoveEntryRecord& r) { SayEntry(out, ThingChange::EFFECT_REMOVED, r); },
      [&](const v1::ConfigRecord& r) { SayConfig(out, ThingChange::EFFECT_SET, r); },
      [&](const v1::RemoveConfigRecord& r) { SayConfig(out, ThingChange::EFFECT_REMOVED, r); },
      [&](const v1::ClientQuotaRecord& r) { SayQuota(out, ThingChange::EFFECT_SET, r); },
      [&](const v1::RemoveClientQuotaRecord& r) { SayQuota(out, ThingChange::EFFECT_REMOVED, r); },
      [&](const v1::AccessControlEntryRecord& r) {
        Say(out, v1::THING_KIND_ACL, ThingChange::EFFECT_MADE, UuidText(r.id()));
        *out.mutable_acl() = r.binding();
      },
      [&](const v1::RemoveAccessControlEntryRecord& r) {
        Say(out, v1::THING_KIND_ACL, ThingChange::EFFECT_REMOVED, UuidText(r.id()));
      },
      [&](const v1::UserScramCredentialRecord& r) {
        SayCredential(out, ThingChange::EFFECT_SET, r);
      },
      [&](const v1::RemoveUserScramCredentialRecord& r) {
        SayCredential(out, ThingChange::EFFECT_REMOVED, r);
      },
      [&](const v1::FeatureLevelRecord& r) {
        Say(out, v1::THING_KIND_FEATURE,
            r.level() == 0 ? ThingChange::EFFECT_REMOVED : ThingChange::EFFECT_SET, r.name());
      },
      [&](const v1::ProducerIdsRecord& r) {
        Say(out, v1::THING_KIND_PRODUCER_IDS, ThingChange::EFFECT_CHANGED,
            std::to_string(r.broker_id()));
      },
  };
  VisitRecord(record, visit);
  return out;
}

std::string ToLogText(const ThingChange& change) {
  std::string text =
      fmt::format("{} {}", Lower(WithoutType(ThingChange::Effect_Name(change.effect()), "EFFECT_")),
                  Lower(WithoutType(v1::ThingKind_Name(change.kind()), "THING_KIND_")));
  if (change.kind() == v1::THING_KIND_ACL) {
    text += " id=" + change.name();
  } else {
    text += fmt::format(" name={:?}", std::string_view(change.name()));
  }
  if (change.mechanism() != v1::SCRAM_MECHANISM_UNSPECIFIED) {
    text += " mechanism=" +
            WithoutType(v1::ScramMechanism_Name(change.mechanism()), "SCRAM_MECHANISM_");
  }
  return text + (change.has_acl() ? BindingLogText(change.acl()) : "");
}

std::string ToLogText(const Caller* caller) {
  const std::string_view principal = caller == nullptr ? "" : std::string_view(caller->principal);
  const std::string_view address = caller == nullptr ? "" : std::string_view(caller->address);
  return fmt::format("principal={:?} address={:?}", principal, address);
}

}  // namespace kvorum
