#include "server/config/security_rows.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum {
namespace {

using S = SecuritySettings;

constexpr std::string_view kUser = "User:";
constexpr size_t kMaxPathBytes = 4096;
constexpr size_t kMaxPrincipalBytes = 249;
constexpr size_t kMaxItems = 1000;

using K = KafkaSecuritySettings;

// Returns a member of SecuritySettings or of KafkaSecuritySettings.
template <auto kMember>
auto& FieldOf(auto& config) {
  if constexpr (std::is_invocable_v<decltype(kMember), K&>) {
    return config.security.kafka.*kMember;
  } else {
    return config.security.*kMember;
  }
}

template <auto kMember>
constexpr Setting PathSetting(std::string_view name, std::string_view help) {
  return {name, help, [](const ServerConfig& config) { return FieldOf<kMember>(config); },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            text = Unquote(text);
            if (text.size() > kMaxPathBytes || text.find('\0') != std::string_view::npos) {
              return RefuseValue(setting, text,
                                 fmt::format("a path of up to {} bytes", kMaxPathBytes));
            }
            FieldOf<kMember>(config) = std::string(text);
            return absl::OkStatus();
          }};
}

// Returns a setting that accepts one of `kValues`, as spelled by `kName`.
template <auto kMember, auto kName, auto... kValues>
constexpr Setting ChoiceSetting(std::string_view name, std::string_view help) {
  return {name, help,
          [](const ServerConfig& config) { return std::string(kName(config.security.*kMember)); },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            text = Unquote(text);
            for (const auto value : {kValues...}) {
              const std::optional<bool> as_switch = ParseSwitch(kName(value));
              if (IsSameWord(text, kName(value)) ||
                  (as_switch.has_value() && as_switch == ParseSwitch(text))) {
                config.security.*kMember = value;
                return absl::OkStatus();
              }
            }
            const std::array names = {kName(kValues)...};
            return RefuseValue(setting, text, fmt::format("one of {}", fmt::join(names, ", ")));
          }};
}

// Returns "User:admin" for "User:admin", "user:admin" and "admin".
absl::StatusOr<std::string> ParsePrincipal(const Setting& setting, std::string_view text) {
  const std::string_view type = text.substr(0, text.find(':'));
  std::string_view name = text;
  if (type.size() < text.size()) {
    name = IsSameWord(type, "user") ? Trim(text.substr(kUser.size())) : std::string_view();
  }
  if (name.empty() || name.size() > kMaxPrincipalBytes) {
    return RefuseValue(
        setting, text,
        fmt::format("User: followed by a name of 1 to {} bytes", kMaxPrincipalBytes));
  }
  return fmt::format("{}{}", kUser, name);
}

// Returns the trimmed and unquoted items. The separator is a semicolon because names can contain
// commas.
absl::StatusOr<std::vector<std::string_view>> SplitItems(const Setting& setting,
                                                         std::string_view text) {
  std::vector<std::string_view> items;
  std::string_view rest = Unquote(text);
  while (!rest.empty()) {
    const size_t end = std::min(rest.find(kItemSeparator), rest.size());
    if (const std::string_view item = Unquote(rest.substr(0, end)); !item.empty()) {
      items.push_back(item);
    }
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  if (items.size() > kMaxItems) {
    return RefuseValue(setting, text, fmt::format("a list of at most {} items", kMaxItems));
  }
  return items;
}

template <auto kMember>
absl::Status SetSuperUsers(const Setting& setting, std::string_view text, ServerConfig& config) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string_view> items, SplitItems(setting, text));
  std::vector<std::string> users;
  for (const std::string_view item : items) {
    KVORUM_ASSIGN_OR_RETURN(std::string user, ParsePrincipal(setting, item));
    if (user.find(",User:") != std::string::npos) {
      return RefuseValue(
          setting, item,
          "one user: separate users with semicolons, because names can contain commas");
    }
    users.push_back(std::move(user));
  }
  FieldOf<kMember>(config) = std::move(users);
  return absl::OkStatus();
}

template <auto kMember>
std::string GetSuperUsers(const ServerConfig& config) {
  return fmt::format("{}", fmt::join(FieldOf<kMember>(config), ";"));
}

absl::StatusOr<PrincipalRule> ParseRule(const Setting& setting, std::string_view item) {
  const size_t end = item.rfind("=User:");  // names can contain '=' too
  if (end == std::string_view::npos || end == 0) {
    return RefuseValue(setting, item, "PATTERN=User:NAME");
  }
  KVORUM_ASSIGN_OR_RETURN(std::string principal, ParsePrincipal(setting, item.substr(end + 1)));
  PrincipalRule rule{std::string(Trim(item.substr(0, end))), std::move(principal)};
  const auto stars = [](const std::string& side) {
    return std::count(side.begin(), side.end(), '*');
  };
  if (stars(rule.pattern) > 1 || stars(rule.principal) > stars(rule.pattern)) {
    return RefuseValue(setting, item,
                       "PATTERN=User:NAME with at most one * in the pattern, and one in the name "
                       "only if the pattern has it");
  }
  return rule;
}

absl::Status SetPrincipalMap(const Setting& setting, std::string_view text, ServerConfig& config) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string_view> items, SplitItems(setting, text));
  std::vector<PrincipalRule> rules;
  for (const std::string_view item : items) {
    KVORUM_ASSIGN_OR_RETURN(PrincipalRule rule, ParseRule(setting, item));
    rules.push_back(std::move(rule));
  }
  config.security.principal_map = std::move(rules);
  return absl::OkStatus();
}

std::string GetPrincipalMap(const ServerConfig& config) {
  std::string text;
  for (const PrincipalRule& rule : config.security.principal_map) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ";", rule.pattern, rule.principal);
  }
  return text;
}

template <std::string S::* kMember>
constexpr Setting PrincipalSetting(std::string_view name, std::string_view help) {
  return {name, help, [](const ServerConfig& config) { return config.security.*kMember; },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            const absl::StatusOr<std::string> principal = ParsePrincipal(setting, Unquote(text));
            if (principal.ok()) {
              config.security.*kMember = *principal;
            }
            return principal.status();
          }};
}

absl::Status SetAuthentication(const Setting& setting, std::string_view text,
                               ServerConfig& config) {
  constexpr std::array<std::string_view, 4> kMethods = {"mtls", "PLAIN", "SCRAM-SHA-256",
                                                        "SCRAM-SHA-512"};
  std::vector<std::string> methods;
  const std::string list = std::string(Unquote(text)) + ",";
  for (std::string_view rest = list; !rest.empty(); rest.remove_prefix(rest.find(',') + 1)) {
    const std::string_view item = Unquote(rest.substr(0, rest.find(',')));
    const auto* const known =
        std::find_if(kMethods.begin(), kMethods.end(),
                     [item](std::string_view name) { return IsSameWord(item, name); });
    if (known == kMethods.end()) {
      return RefuseValue(setting, text,
                         fmt::format("one or more of {}", fmt::join(kMethods, ", ")));
    }
    if (std::find(methods.begin(), methods.end(), *known) == methods.end()) {
      methods.emplace_back(*known);
    }
  }
  const bool has_mtls = std::erase(methods, "mtls") > 0;
  config.security.kafka.client_certificates = !has_mtls         ? ClientCertificates::kIgnored
                                              : methods.empty() ? ClientCertificates::kRequired
                                                                : ClientCertificates::kOptional;
  config.security.kafka.sasl_mechanisms = std::move(methods);
  return absl::OkStatus();
}

std::string GetAuthentication(const ServerConfig& config) {
  std::vector<std::string> methods = config.security.kafka.sasl_mechanisms;
  if (config.security.kafka.client_certificates != ClientCertificates::kIgnored) {
    methods.insert(methods.begin(), "mtls");
  }
  return fmt::format("{}", fmt::join(methods, ","));
}

absl::Status SetSubjectRules(const Setting& setting, std::string_view text, ServerConfig& config) {
  absl::StatusOr<SubjectRules> rules = SubjectRules::Parse(Unquote(text));
  if (!rules.ok()) {
    return RefuseValue(
        setting, text,
        fmt::format("Kafka's ssl.principal.mapping.rules ({})", MessageOf(rules.status())));
  }
  config.security.kafka.naming.rules = *std::move(rules);
  return absl::OkStatus();
}

template <auto kMember>
constexpr Setting FlagSetting(std::string_view name, std::string_view help) {
  return {.name = name,
          .help = help,
          .get = [](const ServerConfig& config) -> std::string {
            return FieldOf<kMember>(config) ? "true" : "false";
          },
          .set =
              [](const Setting& setting, std::string_view text, ServerConfig& config) {
                const std::optional<bool> value = ParseSwitch(text);
                if (!value.has_value()) {
                  return RefuseValue(setting, text, "true or false");
                }
                FieldOf<kMember>(config) = *value;
                return absl::OkStatus();
              },
          .is_switch = true};
}

constexpr auto kRows = std::to_array<Setting>({
    PathSetting<&S::tls_directory>("tls-directory",
                                   "Secure both listeners with tls.crt, tls.key and ca.crt from "
                                   "this directory; empty: no TLS"),
    PathSetting<&S::tls_ca_file>(
        "tls-ca-file", "Trust the CA certificates in this file instead of ca.crt in tls-directory"),
    PathSetting<&S::tls_controller_directory>(
        "tls-controller-directory",
        "Use this TLS directory for connections between controllers; empty: tls-directory"),
    ChoiceSetting<&S::tls_mode, TlsModeName, TlsMode::kAllow, TlsMode::kPrefer, TlsMode::kRequire>(
        "tls-mode",
        "Choose how tls-directory is used. require: TLS only; allow: also accept plaintext; "
        "prefer: also accept plaintext, but connect to other controllers with TLS"),
    ChoiceSetting<&S::authorization, AuthorizationModeName, AuthorizationMode::kOff,
                  AuthorizationMode::kLog, AuthorizationMode::kOn>(
        "authorization",
        "Enforce ACLs: off, log or on. log allows all requests and logs those that would be "
        "denied. It has no default if TLS is required"),
    {.name = "super-users",
     .help = "Let these principals bypass ACLs, for example User:admin;User:ops",
     .get = GetSuperUsers<&S::super_users>,
     .set = SetSuperUsers<&S::super_users>,
     .is_list = true,
     .separator = kItemSeparator},
    FlagSetting<&S::trusted_network>(
        "trusted-network",
        "Declare that only trusted hosts reach client-listener and controller-listener, so that "
        "tenants can have credentials although authorization is not on"),
    ChoiceSetting<&S::principal_source, PrincipalSourceName, PrincipalSource::kCommonName,
                  PrincipalSource::kUri, PrincipalSource::kDns, PrincipalSource::kSubject>(
        "principal-source",
        "Identify callers by this certificate field: common-name, uri, dns or subject (the whole "
        "distinguished name)"),
    {.name = "principal-map",
     .help = "Map that field to a principal with rules PATTERN=User:NAME;… that have at most one * "
             "on each side. The first match applies; without one, the principal is User: followed "
             "by the field",
     .get = GetPrincipalMap,
     .set = SetPrincipalMap,
     .is_list = true,
     .separator = kItemSeparator},
    PrincipalSetting<&S::broker_principal>(
        "broker-principal", "Recognize brokers by this principal, where * is the broker id"),
    PrincipalSetting<&S::controller_principal>(
        "controller-principal",
        "Recognize controllers by this principal, where * is the node id. Without *, all "
        "controllers share one certificate"),
    PathSetting<&K::tls_directory>(
        "kafka-tls-directory",
        "A separate TLS directory for kafka-listener, whose ca.crt admits the brokers; empty: "
        "tls-directory"),
    {.name = "kafka-authentication",
     .help = "How clients of kafka-listener authenticate, given a tls-directory: any of mtls, "
             "PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512",
     .get = GetAuthentication,
     .set = SetAuthentication,
     .is_list = true},
    {.name = "kafka-principal-mapping-rules",
     .help = "Kafka's ssl.principal.mapping.rules for certificates on kafka-listener; empty: "
             "principal-source, principal-map and broker-principal apply",
     .get = [](const ServerConfig& config) { return config.security.kafka.naming.rules.text(); },
     .set = SetSubjectRules},
    {.name = "kafka-super-users",
     .help = "Principals that bypass ACLs in Kafka requests (super.users): User:kafka;User:admin",
     .get = GetSuperUsers<&K::super_users>,
     .set = SetSuperUsers<&K::super_users>,
     .is_list = true,
     .separator = kItemSeparator},
    FlagSetting<&K::allows_everyone_if_no_acl>(
        "kafka-allow-everyone-if-no-acl",
        "Allow Kafka requests on resources that have no ACL (allow.everyone.if.no.acl.found)"),
});

}  // namespace

std::span<const Setting> SecurityRows() { return kRows; }

}  // namespace kvorum
