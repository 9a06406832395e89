#pragma once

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

// The settings of the Kafka listener. They apply only if the controller identifies its callers.
struct KafkaSecuritySettings {
  std::string tls_directory;  // empty: the same as for gRPC clients
  bool accepts_certificates = true;
  std::vector<std::string> sasl_mechanisms;  // with Kafka's names, such as "SCRAM-SHA-512"
  SubjectRules subject_rules;                // empty: principals are named as for gRPC clients
  std::vector<std::string> super_users;
  bool allows_everyone_if_no_acl = false;
};

// Whether a TLS server asks its clients for a certificate.
enum class ClientCertificates { kIgnored, kOptional, kRequired };

// The client addresses that may connect.
struct AddressRules {
  bool admits_others = true;
  std::map<std::string, bool> admits_host = {};

  bool operator==(const AddressRules&) const = default;
};

// The versions and cipher suites that TLS may use.
struct TlsLimits {
  bool allows_tls12 = true;
  bool allows_tls13 = true;
  std::vector<std::string> suites = {};  // by their standard names; empty: OpenSSL's defaults

  bool operator==(const TlsLimits&) const = default;
};

// The security of a controller that was started from KRaft's properties. Kafka's protocol and gRPC
// then admit the same callers as KRaft, and no principal has a role because of its name. The SASL
// mechanisms, mapping rules and super-users are in KafkaSecuritySettings.
struct KraftSecurity {
  tls::Credentials own;  // for the listener, and for connections to other controllers
  ClientCertificates client_certificates = ClientCertificates::kIgnored;
  std::map<std::string, std::string, std::less<>> plain_passwords;  // by user
  TlsLimits tls_limits = {};

  bool uses_tls() const { return own.stores.has_value(); }
  bool uses_sasl() const { return own.login.has_value(); }
  // Returns true if a client needs neither a certificate nor a password. It is then User:ANONYMOUS.
  bool admits_anonymous() const {
    return !uses_sasl() && client_certificates != ClientCertificates::kRequired;
  }
  std::string_view protocol() const {
    if (uses_sasl()) {
      return uses_tls() ? "SASL_SSL" : "SASL_PLAINTEXT";
    }
    return uses_tls() ? "SSL" : "PLAINTEXT";
  }

  bool operator==(const KraftSecurity&) const = default;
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
  std::optional<KraftSecurity> kraft;  // replaces the TLS directories and the principal settings

  bool has_tls() const { return kraft.has_value() ? kraft->uses_tls() : !tls_directory.empty(); }
  bool uses_kraft_sasl() const { return kraft.has_value() && kraft->uses_sasl(); }
  // Returns true if callers have a principal, which can be User:ANONYMOUS.
  bool identifies_callers() const {
    return has_tls() || uses_kraft_sasl() ||
           (kraft.has_value() && authorization != AuthorizationMode::kOff);
  }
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
