#include "server/kafka/properties/listener_security.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/common/text/value_parser.h"
#include "client/common/tls/identity.h"
#include "client/common/tls/subject.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/config_loader.h"
#include "server/kafka/properties/config_providers.h"
#include "server/kafka/properties/jaas.h"
#include "server/kafka/properties/java_options.h"
#include "server/kafka/properties/properties_file.h"
#include "server/kafka/properties/property_table.h"
#include "server/kafka/properties/property_values.h"
#include "server/kafka/properties/security_warnings.h"

namespace kvorum::kafka {
namespace {

constexpr std::string_view kPlainModule = "org.apache.kafka.common.security.plain.PlainLoginModule";
constexpr std::string_view kScramModule = "org.apache.kafka.common.security.scram.ScramLoginModule";

// The properties of a client, or those of one listener, whose prefixed keys win over the others.
class SecurityProperties {
 public:
  SecurityProperties(const std::string& path, const Properties& properties, std::string prefix)
      : path_(path), properties_(properties), prefix_(std::move(prefix)) {}

  std::string Prefixed(std::string_view name) const { return prefix_ + std::string(name); }
  bool HasPrefixed(std::string_view name) const { return properties_.contains(Prefixed(name)); }
  // Returns the file and the key that applies, for messages.
  std::string Origin(std::string_view name) const {
    return fmt::format("{}: {}", path_, KeyOf(name));
  }
  // Returns `fallback` only if the key is absent, because an empty value has a meaning.
  std::string Get(std::string_view name, std::string_view fallback = "") const {
    const auto found = properties_.find(KeyOf(name));
    return std::string(found == properties_.end() ? fallback : Trim(found->second));
  }
  absl::Status Refuse(std::string_view name, std::string_view problem) const {
    return InvalidRequest(fmt::format("{} {}", Origin(name), problem));
  }

 private:
  std::string KeyOf(std::string_view name) const {
    return HasPrefixed(name) ? Prefixed(name) : std::string(name);
  }

  const std::string& path_;
  const Properties& properties_;
  const std::string prefix_;
};

bool IsAmong(const std::vector<std::string>& items, std::string_view item) {
  return std::find(items.begin(), items.end(), item) != items.end();
}

bool IsScramMechanism(std::string_view name) {
  return name == "SCRAM-SHA-256" || name == "SCRAM-SHA-512";
}

// `kind` is "keystore" or "truststore", and `inline_name` is the key of its PEM text.
absl::StatusOr<tls::Store> StoreOf(const SecurityProperties& properties, std::string_view kind,
                                   std::string_view inline_name) {
  const std::string type_name = fmt::format("ssl.{}.type", kind);
  const std::string type = absl::AsciiStrToUpper(properties.Get(type_name, "JKS"));
  if (type != "JKS" && type != "PKCS12" && type != "PEM") {
    return properties.Refuse(type_name, "must be JKS, PKCS12 or PEM; convert the store");
  }
  const std::string location = fmt::format("ssl.{}.location", kind);
  tls::Store store{.origin = properties.Origin(location),
                   .path = properties.Get(location),
                   .text = properties.Get(inline_name),
                   .password = properties.Get(fmt::format("ssl.{}.password", kind))};
  if (!store.text.empty()) {
    if (!store.path.empty()) {
      return properties.Refuse(inline_name, fmt::format("and {} are both set", location));
    }
    store.origin = properties.Origin(inline_name);
  }
  return store;
}

absl::StatusOr<tls::Stores> StoresOf(const SecurityProperties& properties) {
  tls::Stores stores;
  KVORUM_ASSIGN_OR_RETURN(stores.keys, StoreOf(properties, "keystore", "ssl.keystore.key"));
  KVORUM_ASSIGN_OR_RETURN(stores.trusted,
                          StoreOf(properties, "truststore", "ssl.truststore.certificates"));
  if (!stores.keys.text.empty()) {
    stores.keys.text += "\n" + properties.Get("ssl.keystore.certificate.chain");
  }
  stores.revocation_file = properties.Get(kRevocationListsKey);
  stores.key_password = properties.Get("ssl.key.password");
  stores.checks_host_names =
      !properties.Get("ssl.endpoint.identification.algorithm", "https").empty();
  const std::vector<std::string> versions = SplitList(properties.Get("ssl.enabled.protocols"));
  stores.limits = {.allows_tls12 = versions.empty() || IsAmong(versions, "TLSv1.2"),
                   .allows_tls13 = versions.empty() || IsAmong(versions, "TLSv1.3"),
                   .suites = SplitList(properties.Get("ssl.cipher.suites"))};
  return stores;
}

bool NeedsSystemProperty(const JaasModule& module) {
  return std::ranges::any_of(module.options, [](const auto& option) {
    return option.second.find('}', option.second.find("${")) != std::string::npos;
  });
}

// Returns the modules of the first of `sections` that the JAAS file has. `inline_name` is the key
// that would replace the file.
absl::StatusOr<std::vector<JaasModule>> ReadJaasFile(const SecurityProperties& properties,
                                                     std::string_view inline_name,
                                                     const std::vector<std::string>& sections) {
  const std::optional<std::string> path = FindJaasFile();
  const auto refuse = [&](std::string_view problem) {
    return properties.Refuse(inline_name, fmt::format("is not set, and {}", problem));
  };
  if (!path.has_value()) {
    return refuse("KAFKA_OPTS names no file with -Djava.security.auth.login.config");
  }
  const absl::StatusOr<std::string> bytes = ReadConfigFile(*path);
  const absl::StatusOr<std::string> text =
      bytes.ok() ? DecodeFile(*path, *bytes, TextEncoding::kUtf8) : bytes;
  if (!text.ok()) {
    return refuse("the JAAS file cannot be read: " + MessageOf(text.status()));
  }
  const absl::StatusOr<JaasSections> file = ParseJaasFile(*text);
  if (!file.ok()) {
    return refuse(fmt::format("{} is invalid: {}", *path, MessageOf(file.status())));
  }
  for (const std::string& name : sections) {
    if (const auto found = file->find(name); found != file->end() && !found->second.empty()) {
      if (std::ranges::any_of(found->second, &NeedsSystemProperty)) {
        return refuse(fmt::format(
            "section {} of {} has a value with ${{...}}, which needs Java's system properties",
            name, *path));
      }
      return found->second;
    }
  }
  return refuse(fmt::format("{} has no section {}", *path, sections.back()));
}

// Returns the login modules of the key `inline_name`, or else those of the JAAS file.
absl::StatusOr<std::vector<JaasModule>> ModulesOf(const SecurityProperties& properties,
                                                  std::string_view inline_name,
                                                  const std::vector<std::string>& sections) {
  std::vector<JaasModule> modules;
  if (const std::string text = properties.Get(inline_name); text.empty()) {
    KVORUM_ASSIGN_OR_RETURN(modules, ReadJaasFile(properties, inline_name, sections));
  } else if (absl::StatusOr<JaasModule> module = ParseJaasModule(text); module.ok()) {
    modules.push_back(*std::move(module));
  } else {
    return properties.Refuse(inline_name, "is invalid: " + MessageOf(module.status()));
  }
  for (const JaasModule& module : modules) {
    if ((module.class_name != kPlainModule && module.class_name != kScramModule) ||
        module.options.contains("tokenauth")) {
      return properties.Refuse(inline_name,
                               "or the JAAS file has an unsupported login module. Kvorum supports "
                               "only PlainLoginModule, and ScramLoginModule without tokenauth");
    }
  }
  return modules;
}

// Returns the first login that the modules have, as Kafka does. It is empty if there is none.
tls::Login LoginIn(const std::vector<JaasModule>& modules) {
  for (const JaasModule& module : modules) {
    if (module.options.contains("username") && module.options.contains("password")) {
      return {module.options.at("username"), module.options.at("password")};
    }
  }
  return {};
}

// Returns the policy of a KRaft controller that has no security properties.
SecuritySettings KraftDefaults() {
  SecuritySettings settings;
  settings.client_certificates = ClientCertificates::kIgnored;
  settings.broker_principal.clear();
  settings.controller_principal.clear();
  settings.evaluates_acls_as_kafka = true;
  settings.kafka.rechecks_certificates = false;
  settings.kafka.always_authorizes_brokers = false;
  settings.names = {.tls_mode = "listener.security.protocol.map",
                    .super_users = "super.users",
                    .kafka_super_users = "super.users",
                    .sasl_mechanisms = "sasl.enabled.mechanisms",
                    .subject_rules = "ssl.principal.mapping.rules"};
  return settings;
}

absl::Status ApplyTls(const SecurityProperties& properties, bool uses_sasl,
                      SecuritySettings& settings) {
  constexpr std::string_view kClientAuth = "ssl.client.auth";
  KVORUM_ASSIGN_OR_RETURN(settings.own.stores, StoresOf(properties));
  // On a SASL_SSL listener, only the prefixed key applies (KIP-684).
  const std::string client_auth = uses_sasl && !properties.HasPrefixed(kClientAuth)
                                      ? "none"
                                      : absl::AsciiStrToLower(properties.Get(kClientAuth, "none"));
  if (client_auth != "none" && client_auth != "requested" && client_auth != "required") {
    return properties.Refuse(kClientAuth, "must be required, requested or none");
  }
  settings.client_certificates = client_auth == "required"    ? ClientCertificates::kRequired
                                 : client_auth == "requested" ? ClientCertificates::kOptional
                                                              : ClientCertificates::kIgnored;
  if (client_auth != "none" && settings.own.stores->trusted.empty()) {
    return properties.Refuse("ssl.truststore.location",
                             "must be set, because ssl.client.auth asks for certificates");
  }
  if (!settings.own.stores->limits.allows_tls12 && !settings.own.stores->limits.allows_tls13) {
    return properties.Refuse("ssl.enabled.protocols", "must include TLSv1.2 or TLSv1.3");
  }
  constexpr std::string_view kRules = "ssl.principal.mapping.rules";
  const std::string text = properties.Get(kRules);
  absl::StatusOr<SubjectRules> rules = SubjectRules::Parse(text.empty() ? "DEFAULT" : text);
  if (!rules.ok() || rules->empty()) {
    return properties.Refuse(kRules, "is invalid: " + MessageOf(rules.status()));
  }
  settings.naming = {.rules = *std::move(rules), .min_name_bytes = 0, .max_name_bytes = 1'000};
  return absl::OkStatus();
}

absl::Status CheckSaslOptions(const SecurityProperties& properties,
                              const std::vector<std::string>& mechanisms) {
  for (const std::string& mechanism : mechanisms) {
    if (mechanism != "PLAIN" && !IsScramMechanism(mechanism)) {
      return properties.Refuse("sasl.enabled.mechanisms",
                               "may list only PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512. Its default "
                               "is GSSAPI, which is not supported");
    }
    std::string limit = "connections.max.reauth.ms";
    if (const std::string own = absl::AsciiStrToLower(mechanism) + "." + limit;
        properties.HasPrefixed(own)) {
      limit = own;
    }
    if (properties.Get(limit, "0") != "0") {
      return properties.Refuse(limit, "must be 0, because Kvorum does not expire SASL sessions");
    }
  }
  constexpr std::string_view kOwnMechanism = "sasl.mechanism.controller.protocol";
  if (properties.Get(kOwnMechanism) != "PLAIN" || !IsAmong(mechanisms, "PLAIN")) {
    return properties.Refuse(kOwnMechanism,
                             "must be PLAIN, and sasl.enabled.mechanisms must list it. Controllers "
                             "cannot log in with another mechanism, but brokers can keep SCRAM");
  }
  for (const std::string_view name :
       {"plain.sasl.login.class", "plain.sasl.login.callback.handler.class",
        "plain.sasl.client.callback.handler.class"}) {
    if (!properties.Get(name).empty()) {
      return properties.Refuse(name, "names a Java class, which Kvorum cannot run. Remove it");
    }
  }
  return absl::OkStatus();
}

absl::Status ApplySasl(const SecurityProperties& properties, const std::string& listener,
                       SecuritySettings& settings) {
  settings.kafka.sasl_mechanisms = SplitList(properties.Get("sasl.enabled.mechanisms", "GSSAPI"));
  KVORUM_RETURN_IF_ERROR(CheckSaslOptions(properties, settings.kafka.sasl_mechanisms));
  // A Kafka server ignores sasl.jaas.config unless it has both prefixes.
  KVORUM_ASSIGN_OR_RETURN(const std::vector<JaasModule> modules,
                          ModulesOf(properties, properties.Prefixed("plain.sasl.jaas.config"),
                                    {listener + ".KafkaServer", "KafkaServer"}));
  settings.passwords.emplace();
  constexpr std::string_view kUserOption = "user_";
  for (const JaasModule& module : modules) {
    for (const auto& [key, value] : module.options) {
      if (module.class_name == kPlainModule && key.starts_with(kUserOption)) {
        settings.passwords->emplace(key.substr(kUserOption.size()), value);
      }
    }
  }
  settings.own.login = LoginIn(modules);
  return absl::OkStatus();
}

// The table of properties has refused every authorizer but the StandardAuthorizer.
void ApplyAuthorizer(const Properties& properties, SecuritySettings& settings) {
  if (PropertyOr(properties, "authorizer.class.name").empty()) {
    return;
  }
  settings.authorization = AuthorizationMode::kOn;
  std::istringstream users(PropertyOr(properties, "super.users"));
  for (std::string user; std::getline(users, user, ';');) {
    if (!Trim(user).empty()) {
      settings.super_users.emplace_back(Trim(user));
    }
  }
  settings.kafka.allows_everyone_if_no_acl =
      absl::AsciiStrToLower(PropertyOr(properties, "allow.everyone.if.no.acl.found")) == "true";
}

// Reads the stores, and returns the name under which this controller's own listener would know it.
// Returns nullopt if that listener would refuse it.
absl::StatusOr<std::optional<std::string>> OwnUserOf(const SecuritySettings& settings) {
  std::optional<std::string> user = "ANONYMOUS";
  if (settings.has_tls()) {
    const Reading<tls::Identity> identity = tls::ReadIdentity(tls::FilesOf(*settings.own.stores));
    if (!identity.value.has_value()) {
      return InvalidRequest(identity.why);
    }
    if (settings.client_certificates != ClientCertificates::kIgnored) {
      const absl::StatusOr<std::string> name =
          settings.naming.rules.Apply(tls::KafkaSubjectOf(identity.value->leaf()));
      user = name.ok() ? std::optional(*name) : std::nullopt;
    }
  }
  if (settings.needs_login()) {
    const auto known = settings.passwords->find(settings.own.login->user);
    const bool is_admitted = known != settings.passwords->end() &&
                             known->second == settings.own.login->password &&
                             known->first.find(':') == std::string::npos;
    user = is_admitted ? std::optional(known->first) : std::nullopt;
  }
  return user;
}

// Kvorum's own security settings would give gRPC other rules than Kafka's protocol.
absl::Status CheckNoOwnSecurity(const SecurityProperties& properties) {
  for (const std::string_view setting :
       {"tls-directory", "tls-ca-file", "tls-controller-directory", "tls-mode", "authorization",
        "super-users", "principal-source", "principal-map", "broker-principal",
        "controller-principal", "kafka-tls-directory", "kafka-authentication",
        "kafka-principal-mapping-rules", "kafka-super-users", "kafka-allow-everyone-if-no-acl"}) {
    if (const std::string key = fmt::format("kvorum.{}", setting); !properties.Get(key).empty()) {
      return properties.Refuse(key, "cannot be used, because Kafka's properties set the security");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<tls::Login> ClientLoginOf(const SecurityProperties& properties, bool allows_scram) {
  const std::string mechanism = properties.Get("sasl.mechanism");
  if (mechanism != "PLAIN" && !IsScramMechanism(mechanism)) {
    return properties.Refuse("sasl.mechanism", "must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
  }
  if (mechanism != "PLAIN" && !allows_scram) {
    return properties.Refuse("sasl.mechanism",
                             "must be PLAIN with SASL_PLAINTEXT, because kvorumctl would send the "
                             "SCRAM password unencrypted. Use a PLAIN user, or SASL_SSL");
  }
  KVORUM_ASSIGN_OR_RETURN(const std::vector<JaasModule> modules,
                          ModulesOf(properties, "sasl.jaas.config", {"KafkaClient"}));
  tls::Login login = LoginIn(modules);
  if (login.user.empty() || login.user.find(':') != std::string::npos) {
    return properties.Refuse("sasl.jaas.config",
                             "or the JAAS file must have a username without ':' and a password");
  }
  login.mechanism = mechanism;
  return login;
}

// Returns the credentials with which a broker or a controller connects to `listener`.
absl::StatusOr<tls::Credentials> NodeCredentialsOf(const SecurityProperties& properties,
                                                   const ControllerFile::Listener& listener) {
  tls::Credentials credentials;
  if (listener.protocol.ends_with("SSL")) {
    KVORUM_ASSIGN_OR_RETURN(credentials.stores, StoresOf(properties));
  }
  if (listener.protocol.starts_with("SASL_")) {
    const std::string mechanism = properties.Get("sasl.mechanism.controller.protocol", "GSSAPI");
    KVORUM_ASSIGN_OR_RETURN(
        const std::vector<JaasModule> modules,
        ModulesOf(properties,
                  properties.Prefixed(absl::AsciiStrToLower(mechanism) + ".sasl.jaas.config"),
                  {absl::AsciiStrToLower(listener.name) + ".KafkaServer", "KafkaServer"}));
    credentials.login = LoginIn(modules);
    credentials.login->mechanism = mechanism;
  }
  return credentials;
}

}  // namespace

absl::Status ApplyListenerSecurity(const ControllerFile& file, SecuritySettings& settings) {
  const ControllerFile::Listener& listener = file.listeners.front();
  const std::string name = absl::AsciiStrToLower(listener.name);
  const SecurityProperties properties(file.path, file.properties, listener.prefix());
  KVORUM_RETURN_IF_ERROR(CheckNoOwnSecurity(properties));
  SecuritySettings result = KraftDefaults();
  result.kafka_protocol = listener.protocol;
  const bool uses_sasl = listener.protocol.starts_with("SASL_");
  if (listener.protocol.ends_with("SSL")) {
    KVORUM_RETURN_IF_ERROR(ApplyTls(properties, uses_sasl, result));
  }
  if (uses_sasl) {
    KVORUM_RETURN_IF_ERROR(ApplySasl(properties, name, result));
  }
  ApplyAuthorizer(file.properties, result);
  // Both protocols share the listener, so they admit the same callers.
  result.kafka.client_certificates = result.client_certificates;
  result.kafka.naming = result.naming;
  result.kafka.super_users = result.super_users;
  result.warnings = FindSecurityWarnings(result);
  settings = std::move(result);
  return absl::OkStatus();
}

absl::Status CheckOwnLogin(const ControllerFile& file, const SecuritySettings& settings) {
  const SecurityProperties properties(file.path, file.properties, file.listeners.front().prefix());
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> user, OwnUserOf(settings));
  if (file.static_voters.size() <= 1 && file.bootstrap_servers.size() <= 1) {
    return absl::OkStatus();
  }
  if (!user.has_value() && settings.needs_login()) {
    return properties.Refuse(properties.Prefixed("plain.sasl.jaas.config"),
                             "or the JAAS file must have a username without ':' and a password "
                             "that match a user_NAME option, because controllers log in with them");
  }
  if (!user.has_value()) {
    return properties.Refuse("ssl.principal.mapping.rules",
                             "has no rule for this controller's own certificate");
  }
  if (settings.authorization == AuthorizationMode::kOn &&
      !IsAmong(settings.super_users, "User:" + *user)) {
    return properties.Refuse(
        "super.users",
        fmt::format("must list User:{}, because controllers have to accept each other before they "
                    "know any ACL{}",
                    *user,
                    *user == "ANONYMOUS"
                        ? ". That would give every client all permissions, whatever its host is, "
                          "so authenticate the listener with certificates or SASL instead"
                        : ""));
  }
  return absl::OkStatus();
}

absl::StatusOr<tls::Stores> ListenerStoresOf(const std::string& origin,
                                             const Properties& properties,
                                             const std::string& prefix) {
  return StoresOf(SecurityProperties(origin, properties, prefix));
}

absl::StatusOr<tls::Credentials> ReadBrokerCredentials(const std::string& path,
                                                       const ControllerFile::Listener& listener) {
  KVORUM_ASSIGN_OR_RETURN(const Properties written, LoadProperties(path, {}));
  const SecurityProperties properties(path, written, listener.prefix());
  const std::vector<std::string> names = SplitList(properties.Get("controller.listener.names"));
  if (names.empty() || absl::AsciiStrToUpper(names.front()) != listener.name) {
    return properties.Refuse("controller.listener.names", "must begin with " + listener.name);
  }
  if (ListenerProtocol(written, listener.name) != listener.protocol) {
    return properties.Refuse("listener.security.protocol.map",
                             fmt::format("must map {} to {}", listener.name, listener.protocol));
  }
  return NodeCredentialsOf(properties, listener);
}

absl::StatusOr<tls::Credentials> ReadClientCredentials(const std::string& path, LoginUse use) {
  KVORUM_ASSIGN_OR_RETURN(const Properties written, LoadProperties(path, {}));
  if (const auto names = SplitList(PropertyOr(written, "controller.listener.names"));
      use == LoginUse::kGrpc && !names.empty() && !written.contains("security.protocol")) {
    const std::string name = absl::AsciiStrToUpper(names.front());
    const ControllerFile::Listener listener{
        .name = name, .protocol = ListenerProtocol(written, name).value_or("")};
    return NodeCredentialsOf(SecurityProperties(path, written, listener.prefix()), listener);
  }
  const SecurityProperties properties(path, written, "");
  const std::string protocol =
      absl::AsciiStrToUpper(properties.Get("security.protocol", "PLAINTEXT"));
  if (!IsAmong({"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol)) {
    return properties.Refuse("security.protocol",
                             "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  }
  tls::Credentials credentials;
  if (protocol.ends_with("SSL")) {
    KVORUM_ASSIGN_OR_RETURN(credentials.stores, StoresOf(properties));
    if (const auto pem = tls::ReadStores(*credentials.stores); !pem.value.has_value()) {
      return InvalidRequest(pem.why);
    }
  }
  if (protocol.starts_with("SASL_")) {
    KVORUM_ASSIGN_OR_RETURN(
        credentials.login,
        ClientLoginOf(properties, credentials.stores.has_value() || use == LoginUse::kSasl));
  }
  return credentials;
}

}  // namespace kvorum::kafka
