#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/tls/stores.h"
#include "server/config/subject_rules.h"

namespace kvorum {

// Controls which connections a node with certificates accepts and makes. The values are in the
// order of a migration to TLS.
enum class TlsMode {
  kAllow,    // accepts both, connects in plaintext
  kPrefer,   // accepts both, connects with TLS
  kRequire,  // TLS only
};

enum class AuthorizationMode {
  kOff,
  kLog,  // allows all requests, and logs those that would be denied
  kOn,
};

// The field of a certificate that names its owner.
enum class PrincipalSource { kCommonName, kUri, kDns, kSubject };

// Maps certificate names that match `pattern` to `principal`. The text matched by '*' replaces the
// '*' in the principal (server/base/wildcard.h).
struct PrincipalRule {
  std::string pattern;
  std::string principal;  // "User:…"

  friend bool operator==(const PrincipalRule&, const PrincipalRule&) = default;
};

// Whether a TLS server asks its clients for a certificate.
enum class ClientCertificates { kIgnored, kOptional, kRequired };

// Kafka's way to derive a principal from a certificate's subject.
struct SubjectNaming {
  SubjectRules rules;  // empty: principal_source and principal_map apply instead
  size_t min_name_bytes = 1;
  size_t max_name_bytes = 249;
};

using PasswordsByUser = std::map<std::string, std::string, std::less<>>;

// The rules for Kafka's protocol. They apply only if the controller identifies its callers.
struct KafkaSecuritySettings {
  std::string tls_directory;  // empty: the same certificates as for gRPC clients
  ClientCertificates client_certificates = ClientCertificates::kRequired;
  bool rechecks_certificates = true;  // closes a connection whose certificate becomes invalid
  std::vector<std::string> sasl_mechanisms;  // with Kafka's names, such as "SCRAM-SHA-512"
  SubjectNaming naming;
  std::vector<std::string> super_users;
  bool allows_everyone_if_no_acl = false;
  // A broker needs its role or an ACL, even if authorization is off or allows everyone.
  bool always_authorizes_brokers = true;
};

// The client addresses that may connect.
struct AddressRules {
  bool admits_others = true;
  std::map<std::string, bool> admits_host = {};

  bool operator==(const AddressRules&) const = default;
};

// The names that settings have in the operator's file, for messages.
struct SettingNames {
  std::string_view tls_mode = "tls-mode";
  std::string_view super_users = "super-users";
  std::string_view kafka_super_users = "kafka-super-users";
  std::string_view sasl_mechanisms = "kafka-authentication";
  std::string_view subject_rules = "kafka-principal-mapping-rules";
};

// The policy of all listeners: TLS, authentication and authorization. The defaults are those of
// deploy/kvorumd.toml, and Kafka's properties are translated into other values. Plain value.
struct SecuritySettings {
  // This controller's credentials.
  std::string tls_directory;
  std::string tls_ca_file;               // empty: ca.crt of tls_directory
  std::string tls_controller_directory;  // empty: as for clients
  tls::Credentials own;                  // its stores take the place of the directories

  // How clients authenticate.
  TlsMode tls_mode = TlsMode::kRequire;
  ClientCertificates client_certificates = ClientCertificates::kRequired;  // for gRPC
  // If set, every client must log in, and PLAIN knows only these users.
  std::optional<PasswordsByUser> passwords;

  // How principals are named, and which roles their names give. An empty pattern matches none.
  SubjectNaming naming;
  PrincipalSource principal_source = PrincipalSource::kCommonName;
  std::vector<PrincipalRule> principal_map;  // the first match applies
  std::string broker_principal = "User:broker-*";
  std::string controller_principal = "User:controller-*";  // without '*': all of them share one

  AuthorizationMode authorization = AuthorizationMode::kOff;
  std::vector<std::string> super_users;  // "User:admin"
  bool trusted_network = false;          // only trusted hosts reach the gRPC listeners
  bool evaluates_acls_as_kafka = false;  // for gRPC clients too; see Caller::is_kafka

  KafkaSecuritySettings kafka;

  // Only for messages and reports.
  SettingNames names;
  std::string kafka_protocol;         // such as SASL_SSL, if the file names one
  std::vector<std::string> warnings;  // about weak combinations, each with its remedy

  bool has_tls() const { return own.stores.has_value() || !tls_directory.empty(); }
  bool needs_login() const { return passwords.has_value(); }
  // Returns true if callers have a principal, which can be User:ANONYMOUS.
  bool identifies_callers() const {
    return has_tls() || needs_login() || authorization != AuthorizationMode::kOff;
  }
  bool accepts_plaintext() const { return !has_tls() || tls_mode != TlsMode::kRequire; }
  bool needs_certificate() const {
    return !accepts_plaintext() && client_certificates == ClientCertificates::kRequired;
  }
  bool admits_anonymous() const { return !needs_login() && !needs_certificate(); }
  // Returns true if a client without any credentials can change the metadata.
  bool is_open() const {
    return admits_anonymous() &&
           (authorization != AuthorizationMode::kOn || kafka.allows_everyone_if_no_acl ||
            std::ranges::count(super_users, "User:ANONYMOUS") > 0);
  }
  // Returns true if controllers are recognized by their principals. Otherwise every super-user may
  // vote and forward, or every client if authorization is off.
  bool names_controllers() const { return !controller_principal.empty(); }
  // Both describe the connections to other controllers.
  bool connects_with_tls() const { return has_tls() && tls_mode != TlsMode::kAllow; }
  bool checks_host_names() const {
    return !own.stores.has_value() || own.stores->checks_host_names;
  }
};

// These functions return the spelling that the settings use.
constexpr std::string_view TlsModeName(TlsMode mode) {
  switch (mode) {
    case TlsMode::kAllow:
      return "allow";
    case TlsMode::kPrefer:
      return "prefer";
    case TlsMode::kRequire:
      return "require";
  }
  return "";
}
constexpr std::string_view AuthorizationModeName(AuthorizationMode mode) {
  switch (mode) {
    case AuthorizationMode::kOff:
      return "off";
    case AuthorizationMode::kLog:
      return "log";
    case AuthorizationMode::kOn:
      return "on";
  }
  return "";
}
constexpr std::string_view PrincipalSourceName(PrincipalSource source) {
  switch (source) {
    case PrincipalSource::kCommonName:
      return "common-name";
    case PrincipalSource::kUri:
      return "uri";
    case PrincipalSource::kDns:
      return "dns";
    case PrincipalSource::kSubject:
      return "subject";
  }
  return "";
}

}  // namespace kvorum
