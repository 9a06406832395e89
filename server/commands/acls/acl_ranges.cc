#include "server/commands/acls/acl_ranges.h"

#include <fmt/format.h>

#include <cstddef>

#include "server/base/errors.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/kafka_features.h"

namespace kvorum {

std::string ListAcls(const AclsImage& acls, bool (*is_selected)(const AclKey&)) {
  constexpr size_t kMaxListed = 5;
  constexpr std::string_view kOperationPrefix = "ACL_OPERATION_";
  std::string text;
  size_t count = 0;
  for (const auto& [key, record] : acls.by_binding) {
    if (is_selected(key) && ++count <= kMaxListed) {
      text += fmt::format("{}{} {} on {} for {} from {}", count == 1 ? "" : ", ",
                          key.permission == v1::ACL_PERMISSION_DENY ? "DENY" : "ALLOW",
                          v1::AclOperation_Name(key.operation).substr(kOperationPrefix.size()),
                          ShownText(key.name), ShownText(key.principal), key.host_text);
    }
  }
  return count <= kMaxListed ? text : fmt::format("{} and {} more", text, count - kMaxListed);
}

absl::Status CheckNewAclHost(const MetadataImage& image, std::string_view host) {
  if (host.find('/') == std::string_view::npos) {
    return absl::OkStatus();
  }
  if (const int32_t level = image.features().LevelOf(kKafkaVersionFeature);
      image.kafka().is_enabled() && level < kKafkaAclRangesLevel) {
    return MakeError(
        ErrorReason::UNSUPPORTED_VERSION,
        fmt::format("host {}: a CIDR range needs {} {}, but {} is finalized; upgrade "
                    "the feature, or create one ACL for each address",
                    ShownText(host), kKafkaVersionFeature, kKafkaAclRangesLevel, level));
  }
  if (AclHost::Parse(host).kind != AclHost::Kind::kRange) {
    return InvalidRequest(
        fmt::format("host {} is not a valid CIDR range; write it like 10.0.0.0/8 or 2001:db8::/32",
                    ShownText(host)));
  }
  return absl::OkStatus();
}

std::string AclHostWarning(const MetadataImage& image, std::string_view host) {
  const AclHost parsed = AclHost::Parse(host);
  const AclHost::Kind kind = parsed.kind;
  if (kind == AclHost::Kind::kAddress && image.kafka().is_enabled() && host != parsed.JavaText()) {
    return fmt::format("Kafka brokers ignore host {}; write it as {}", ShownText(host),
                       parsed.JavaText());
  }
  return kind != AclHost::Kind::kNowhere
             ? ""
             : fmt::format("host {} matches no client; use an IP address, a CIDR range or *",
                           ShownText(host));
}

absl::Status CheckRangesForKafka(const AclsImage& acls, int32_t kafka_level) {
  if (acls.range_count == 0 || kafka_level >= kKafkaAclRangesLevel) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::INVALID_UPDATE_VERSION,
      fmt::format("ACLs with a CIDR range need {} {} (Kafka 4.4), because older "
                  "brokers ignore them; use that level, or delete these ACLs: {}",
                  kKafkaVersionFeature, kKafkaAclRangesLevel, ListAcls(acls, HasRange)));
}

}  // namespace kvorum
