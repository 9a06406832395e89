#include "server/security/certificate_owner.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "client/common/text/utf8.h"
#include "server/base/errors.h"
#include "server/base/wildcard.h"

namespace kvorum::rpc {
namespace {

constexpr std::string_view kUser = "User:";
constexpr size_t kMaxNameBytes = 249;

std::vector<std::string> FieldsOf(const tls::Certificate& certificate, PrincipalSource source) {
  switch (source) {
    case PrincipalSource::kCommonName:
      return certificate.common_names;
    case PrincipalSource::kUri:
      return certificate.uris;
    case PrincipalSource::kDns:
      return certificate.dns_names;
    case PrincipalSource::kSubject:
      return {certificate.subject};
  }
  return {};
}

bool IsControl(char c) { return (c >= 0 && c < ' ') || c == '\x7f'; }

// Returns why `name` is not a valid principal name, or an empty string.
std::string_view FaultOfName(std::string_view name) {
  if (name.empty()) {
    return "is empty";
  }
  if (name.size() > kMaxNameBytes) {
    return "is longer than 249 bytes";
  }
  if (!IsUtf8(name) || std::any_of(name.begin(), name.end(), IsControl) ||
      name.find("\xc2\x85") != std::string_view::npos) {  // U+0085 is also a line break
    return "has control characters";
  }
  return name == "*" || name == "ANONYMOUS" ? "is a reserved name in ACLs" : "";
}

// Returns the decimal id that the '*' in `pattern` matches in `principal`, or nullopt.
std::optional<int32_t> IdIn(std::string_view principal, std::string_view pattern) {
  const std::optional<std::string_view> text = MatchWildcard(pattern, principal);
  if (!text.has_value() || text->empty() || (text->size() > 1 && text->front() == '0') ||
      text->front() == '-') {
    return std::nullopt;
  }
  int32_t id = 0;
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), id);
  return error == std::errc() && end == text->data() + text->size() ? std::optional(id)
                                                                    : std::nullopt;
}

std::string PrincipalOf(std::string_view name, const std::vector<PrincipalRule>& rules) {
  for (const PrincipalRule& rule : rules) {
    if (const auto filling = MatchWildcard(rule.pattern, name)) {
      return FillWildcard(rule.principal, *filling);
    }
  }
  return fmt::format("{}{}", kUser, name);
}

}  // namespace

Reading<CertificateOwner> OwnerOf(const tls::Certificate& certificate,
                                  const SecuritySettings& settings) {
  const std::string_view source = PrincipalSourceName(settings.principal_source);
  const std::vector<std::string> fields = FieldsOf(certificate, settings.principal_source);
  if (fields.size() != 1) {
    return {{}, fmt::format("the certificate must have one {}, and has {}", source, fields.size())};
  }
  if (const std::string_view fault = FaultOfName(fields.front()); !fault.empty()) {
    return {{}, fmt::format("the {} of the certificate {}", source, fault)};
  }
  CertificateOwner owner;
  owner.principal = PrincipalOf(fields.front(), settings.principal_map);
  if (const std::string_view fault =
          FaultOfName(std::string_view(owner.principal).substr(kUser.size()));
      !fault.empty()) {
    return {{}, fmt::format("the result of principal-map for the {} {}", source, fault)};
  }
  owner.is_super_user = std::find(settings.super_users.begin(), settings.super_users.end(),
                                  owner.principal) != settings.super_users.end();
  if (const std::optional<int32_t> id = IdIn(owner.principal, settings.broker_principal)) {
    owner.broker_id = BrokerId(*id);
  }
  if (const std::optional<int32_t> id = IdIn(owner.principal, settings.controller_principal)) {
    owner.node_id = NodeId(*id);
  }
  const bool share_one = settings.controller_principal.find('*') == std::string::npos;
  owner.is_controller =
      share_one ? owner.principal == settings.controller_principal : owner.node_id.has_value();
  owner.validity = ValidityOf(certificate);
  return {std::move(owner), ""};
}

Reading<CertificateOwner> KafkaOwnerOf(const tls::Certificate& certificate,
                                       const SecuritySettings& settings) {
  if (settings.kafka.subject_rules.empty()) {
    return OwnerOf(certificate, settings);
  }
  const absl::StatusOr<std::string> name = settings.kafka.subject_rules.Apply(certificate.subject);
  if (!name.ok()) {
    return {{},
            fmt::format("kafka-principal-mapping-rules cannot map the subject {:?}: {}",
                        CutText(certificate.subject, kMaxNameBytes), MessageOf(name.status()))};
  }
  if (const std::string_view fault = FaultOfName(*name); !fault.empty()) {
    return {{}, fmt::format("the name from kafka-principal-mapping-rules {}", fault)};
  }
  CertificateOwner owner;
  owner.principal = fmt::format("{}{}", kUser, *name);
  owner.validity = ValidityOf(certificate);
  return {std::move(owner), ""};
}

}  // namespace kvorum::rpc
