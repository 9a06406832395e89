#include "server/metadata/thing_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "server/base/overloaded.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/common/make_change.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {
namespace {

using v1::ThingChange;

template <typename Record>
void SayPartition(ThingChange& out, ThingChange::Effect effect, const Record& record,
                  TopicNameOf topic_name) {
  out = MakeChange(v1::THING_KIND_PARTITION, effect, topic_name(record.topic_id()));
  out.set_partition_index(record.partition_index());
}

// Strips the prefix `type`, for example from "ACL_OPERATION_READ" to "READ".
std::string WithoutType(const std::string& value, std::string_view type) {
  return value.starts_with(type) ? value.substr(type.size()) : value;
}

// Turns "CLIENT_QUOTA" into "client-quota".
std::string KebabCase(const std::string& text) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(text), {{"_", "-"}});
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
      [&]<typename Record>([[maybe_unused]] const Record& r) {
        if constexpr (!TenantData<Record>) {
          out = ChangeOf(r);
        }
      },
      [](const v1::NoOpRecord&) {},
      [](const v1::CompletedRequestRecord&) {},
      [](const v1::ExpireRequestsRecord&) {},
      [](const v1::WriteReasonRecord&) {},
      [](const v1::ExpiryClockRecord&) {},
      [](const v1::SessionRecord&) {},
      [](const v1::RemoveSessionRecord&) {},
      [](const v1::LockNumberRecord&) {},
      [](const v1::LeaseRecord&) {},
      [](const v1::RemoveLeaseRecord&) {},
      [](const v1::ClaimsRecord&) {},
      [](const v1::ClaimGenerationRecord&) {},
      [](const v1::KafkaClusterRecord&) {},
      [](const v1::KafkaQuorumRecord&) {},
      [](const v1::KafkaHistoryRecord&) {},
      [](const v1::StalledBrokersRecord&) {},
      // A partition is described by its topic's name, which its record does not contain.
      [&](const v1::TopicRecord& r) {
        out = MakeChange(v1::THING_KIND_TOPIC, ThingChange::EFFECT_MADE, r.name());
      },
      [&](const v1::RemoveTopicRecord& r) {
        out = MakeChange(v1::THING_KIND_TOPIC, ThingChange::EFFECT_REMOVED, r.name());
      },
      [&](const v1::PartitionRecord& r) {
        SayPartition(out, ThingChange::EFFECT_MADE, r, topic_name);
      },
      [&](const v1::PartitionChangeRecord& r) {
        SayPartition(out, ThingChange::EFFECT_CHANGED, r, topic_name);
      },
  };
  VisitRecord(record, visit);
  return out;
}

std::string ToLogText(const ThingChange& change) {
  std::string text = fmt::format(
      "{} {}", KebabCase(WithoutType(ThingChange::Effect_Name(change.effect()), "EFFECT_")),
      KebabCase(WithoutType(v1::ThingKind_Name(change.kind()), "THING_KIND_")));
  if (change.kind() == v1::THING_KIND_ACL) {
    text += " id=" + change.name();
  } else {
    text += fmt::format(" name={:?}", std::string_view(change.name()));
  }
  if (change.mechanism() != v1::SCRAM_MECHANISM_UNSPECIFIED) {
    text += " mechanism=" +
            WithoutType(v1::ScramMechanism_Name(change.mechanism()), "SCRAM_MECHANISM_");
  }
  if (change.kind() == v1::THING_KIND_TENANT && !change.setting().empty()) {
    text += fmt::format(" change={:?}", std::string_view(change.setting()));
  }
  return text + (change.has_acl() ? BindingLogText(change.acl()) : "");
}

std::string ToLogText(const Caller* caller) {
  const std::string_view principal = caller == nullptr ? "" : std::string_view(caller->principal);
  const std::string_view address = caller == nullptr ? "" : std::string_view(caller->address);
  return fmt::format("principal={:?} address={:?}", principal, address);
}

}  // namespace kvorum
