#pragma once

#include <string>
#include <string_view>
#include <vector>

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

// The settings of the Kafka listener. They apply only if the controller has a TLS directory.
struct KafkaSecuritySettings {
  std::string tls_directory;  // empty: the same as for gRPC clients
  bool accepts_certificates = true;
  std::vector<std::string> sasl_mechanisms;  // with Kafka's names, such as "SCRAM-SHA-512"
  SubjectRules subject_rules;                // empty: principals are named as for gRPC clients
  std::vector<std::string> super_users;
  bool allows_everyone_if_no_acl = false;
};

// The settings for TLS, authentication and authorization, as explained in deploy/kvorumd.toml.
// Plain value.
struct SecuritySettings {
  std::string tls_directory;             // empty: plaintext only
  std::string tls_ca_file;               // empty: ca.crt of tls_directory
  std::string tls_controller_directory;  // empty: as for clients
  TlsMode tls_mode = TlsMode::kRequire;

  AuthorizationMode authorization = AuthorizationMode::kOff;
  std::vector<std::string> super_users;  // "User:admin"

  PrincipalSource principal_source = PrincipalSource::kCommonName;
  std::vector<PrincipalRule> principal_map;  // the first match applies
  std::string broker_principal = "User:broker-*";
  std::string controller_principal = "User:controller-*";  // without '*': all of them share one

  KafkaSecuritySettings kafka;

  bool has_tls() const { return !tls_directory.empty(); }
  bool accepts_plaintext() const { return !has_tls() || tls_mode != TlsMode::kRequire; }
  // Returns true if connections to other controllers use TLS.
  bool connects_with_tls() const { return has_tls() && tls_mode != TlsMode::kAllow; }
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
