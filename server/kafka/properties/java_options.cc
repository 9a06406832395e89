#include "server/kafka/properties/java_options.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <re2/re2.h>

#include <cstdlib>
#include <map>
#include <sstream>

namespace kvorum::kafka {
namespace {

struct JavaOption {
  std::string variable;
  std::string value;
};

std::string EnvironmentValue(const char* variable) {
  const char* value = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

// Returns the options by the text before their '='. A later variable wins, as in Java.
std::map<std::string, JavaOption> ReadJavaOptions() {
  std::map<std::string, JavaOption> options;
  for (const char* variable : {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS",
                               "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS",
                               "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "EXTRA_ARGS", "_JAVA_OPTIONS"}) {
    std::istringstream words(EnvironmentValue(variable));
    for (std::string word; words >> word;) {
      std::erase_if(word, [](char c) { return c == '"' || c == '\''; });
      const size_t equals = word.find('=');
      options[word.substr(0, equals)] = {
          variable, equals == std::string::npos ? "" : word.substr(equals + 1)};
    }
  }
  return options;
}

}  // namespace

std::optional<std::string> FindJaasFile() {
  std::string path = ReadJavaOptions()["-Djava.security.auth.login.config"].value;
  // A second '=' tells Java to ignore its other login configurations.
  for (const std::string_view prefix : {"=", "file://", "file:"}) {
    path.erase(0, path.starts_with(prefix) ? prefix.size() : 0);
  }
  return path.empty() ? std::nullopt : std::optional(path);
}

std::vector<std::string> FindAdmissionOptions(const SecuritySettings& security) {
  const re2::RE2 limits_tls(R"(@.*|-XX:VMOptionsFile|-Djava\.security\.properties|)"
                            R"(-Djdk\.tls\.(namedGroups|maxCertificateChainLength|)"
                            R"(server\.(protocols|cipherSuites|SignatureSchemes|maxInbound.*)))");
  std::vector<std::string> found;
  for (const auto& [name, option] : ReadJavaOptions()) {
    if (name == "-Dcom.sun.net.ssl.checkRevocation" &&
        absl::AsciiStrToLower(option.value) == "true" && security.has_tls() &&
        security.own.stores->revocation_file.empty()) {
      found.push_back(
          fmt::format("{} has {}, but Kvorum neither downloads revocation lists nor uses OCSP. "
                      "Keep the lists in a PEM file, and name it in kvorum.revocation-lists",
                      option.variable, name));
    } else if (name == "-Djava.security.policy" ||
               (security.has_tls() && re2::RE2::FullMatch(name, limits_tls))) {
      found.push_back(
          fmt::format("{} has {}, which can restrict KRaft's clients and has no effect on Kvorum. "
                      "Express any such restriction in the properties file, and remove the option",
                      option.variable, name));
    }
  }
  return found;
}

std::string MetricsAdvice(const std::string& address) {
  return fmt::format(
      "To serve /metrics, which needs no login, add kvorum.http-listener={0} and "
      "kvorum.http-page=false. "
      "In the image, set KAFKA_KVORUM_HTTP___LISTENER={0} and KAFKA_KVORUM_HTTP___PAGE=false. "
      "Compare your dashboards with the names in docs/reference/metrics.md",
      address);
}

std::optional<std::string> FindMonitoringWarning() {
  std::string source;
  for (const auto& [name, option] : ReadJavaOptions()) {
    std::string host;
    std::string port;
    if (re2::RE2::FullMatch(name, "(?i)-javaagent:.*(jmx|prometheus).*") &&
        re2::RE2::PartialMatch(option.value, R"(^(?:(.+?):)??(\d+):)", &host, &port)) {
      return fmt::format("{} loads a JMX exporter, which Kvorum cannot run. {}", option.variable,
                         MetricsAdvice((host.empty() ? "0.0.0.0" : host) + ":" + port));
    }
    if (name.starts_with("-javaagent:") || name == "-Dcom.sun.management.jmxremote.port") {
      source = option.variable;
    }
  }
  for (const char* variable : {"JMX_PORT", "KAFKA_JMX_PORT"}) {
    source = EnvironmentValue(variable).empty() ? source : variable;
  }
  if (source.empty()) {
    return std::nullopt;
  }
  return fmt::format("{} sets up a Java agent or a JMX port, which Kvorum lacks. {}", source,
                     MetricsAdvice("HOST:PORT"));
}

}  // namespace kvorum::kafka
