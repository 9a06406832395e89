#include "server/security/certificate_owner.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/common/text/utf8.h"
#include "client/common/tls/subject.h"
#include "server/base/errors.h"
#include "server/base/wildcard.h"

namespace kvorum {
namespace {

constexpr std::string_view kUser = "User:";
constexpr size_t kShownSubjectBytes = 249;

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

// Returns why `name` is not a valid principal name, or an empty string.
std::string FaultOfName(std::string_view name, const SubjectNaming& limits = {}) {
  if (name.size() < limits.min_name_bytes) {
    return "is empty";
  }
  if (name.size() > limits.max_name_bytes) {
    return fmt::format("is longer than {} bytes", limits.max_name_bytes);
  }
  if (!IsUtf8(name) || std::any_of(name.begin(), name.end(), absl::ascii_iscntrl) ||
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

// Applies the first rule that matches `name` or its other spelling, which may be the same.
std::string PrincipalOf(std::string_view name, std::string_view other_spelling,
                        const std::vector<PrincipalRule>& rules) {
  for (const PrincipalRule& rule : rules) {
    for (const std::string_view spelling : {name, other_spelling}) {
      if (const auto filling = MatchWildcard(rule.pattern, spelling)) {
        return FillWildcard(rule.principal, *filling);
      }
    }
  }
  return fmt::format("{}{}", kUser, name);
}

// Adds the roles that the settings give to `principal`.
void AddRoles(std::string_view principal, const SecuritySettings& settings,
              CertificateOwner& owner) {
  if (std::ranges::count(settings.super_users, principal) > 0) {
    owner.is_super_user = true;
  }
  if (const std::optional<int32_t> id = IdIn(principal, settings.broker_principal)) {
    owner.broker_id = BrokerId(*id);
  }
  if (const std::optional<int32_t> id = IdIn(principal, settings.controller_principal)) {
    owner.node_id = NodeId(*id);
    owner.is_controller = true;
  }
  const bool share_one = settings.controller_principal.find('*') == std::string::npos;
  if (share_one && principal == settings.controller_principal) {
    owner.is_controller = true;
  }
}

// Returns an owner without roles.
Reading<CertificateOwner> OwnerBySubject(const tls::Certificate& certificate,
                                         const SubjectNaming& naming, const SettingNames& names) {
  const std::string subject = tls::KafkaSubjectOf(certificate);
  const absl::StatusOr<std::string> name = naming.rules.Apply(subject);
  if (!name.ok()) {
    return {{},
            fmt::format("{} cannot map the subject {:?}: {}", names.subject_rules,
                        CutText(subject, kShownSubjectBytes), MessageOf(name.status()))};
  }
  if (const std::string fault = FaultOfName(*name, naming); !fault.empty()) {
    return {{}, fmt::format("the name from {} {}", names.subject_rules, fault)};
  }
  CertificateOwner owner;
  owner.principal = fmt::format("{}{}", kUser, *name);
  return {std::move(owner), ""};
}

}  // namespace

CertificateOwner OwnerOfPrincipal(std::string_view principal, const SecuritySettings& settings) {
  CertificateOwner owner;
  owner.principal = principal;
  AddRoles(principal, settings, owner);
  return owner;
}

Reading<CertificateOwner> OwnerOf(const tls::Certificate& certificate,
                                  const SecuritySettings& settings) {
  if (!settings.naming.rules.empty()) {
    Reading<CertificateOwner> owner = OwnerBySubject(certificate, settings.naming, settings.names);
    if (owner.value.has_value()) {
      AddRoles(owner.value->principal, settings, *owner.value);
    }
    return owner;
  }
  const std::string_view source = PrincipalSourceName(settings.principal_source);
  const std::vector<std::string> fields = FieldsOf(certificate, settings.principal_source);
  if (fields.size() != 1) {
    return {{}, fmt::format("the certificate must have one {}, and has {}", source, fields.size())};
  }
  // Earlier releases wrote a subject in OpenSSL's format. It remains valid in ACLs and settings,
  // and it is the principal if Kafka's format is not a valid name.
  const std::string& earlier = fields.front();
  std::string name = earlier;
  if (settings.principal_source == PrincipalSource::kSubject && certificate.parsed != nullptr) {
    if (std::string subject = tls::KafkaSubjectOf(certificate); FaultOfName(subject).empty()) {
      name = std::move(subject);
    }
  }
  if (const std::string fault = FaultOfName(name); !fault.empty()) {
    return {{}, fmt::format("the {} of the certificate {}", source, fault)};
  }
  const auto fault_of = [](std::string_view principal) {
    return FaultOfName(principal.substr(kUser.size()));
  };
  const std::string alias = PrincipalOf(earlier, earlier, settings.principal_map);
  const std::string mapped = PrincipalOf(name, earlier, settings.principal_map);
  CertificateOwner owner = OwnerOfPrincipal(fault_of(mapped).empty() ? mapped : alias, settings);
  if (const std::string fault = fault_of(owner.principal); !fault.empty()) {
    return {{}, fmt::format("the result of principal-map for the {} {}", source, fault)};
  }
  if (alias != owner.principal && fault_of(alias).empty()) {
    owner.principal_alias = alias;
    AddRoles(alias, settings, owner);
  }
  return {std::move(owner), ""};
}

bool NamesNobody(const tls::Certificate& certificate, const SecuritySettings& settings) {
  return settings.naming.rules.empty() && FieldsOf(certificate, settings.principal_source).empty();
}

Reading<CertificateOwner> KafkaOwnerOf(const tls::Certificate& certificate,
                                       const SecuritySettings& settings) {
  return settings.kafka.naming.rules.empty()
             ? OwnerOf(certificate, settings)
             : OwnerBySubject(certificate, settings.kafka.naming, settings.names);
}

}  // namespace kvorum
