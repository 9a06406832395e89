#pragma once

#include <fmt/format.h>

#include <fstream>
#include <sstream>
#include <string>

#include "server/base/status_macros.h"
#include "server/kafka/properties/controller_file.h"
#include "server/kafka/properties/listener_security.h"

// Builds the properties of KRaft controllers for the security tests.
namespace kvorum::testing {

inline constexpr char kAuthorizerLine[] =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
inline constexpr char kPlainLines[] =
    "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\nsasl.mechanism.controller.protocol=PLAIN\n";
inline constexpr char kPlainModuleText[] =
    "org.apache.kafka.common.security.plain.PlainLoginModule required";

inline std::string FileText(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

inline std::string WriteFile(const std::string& path, const std::string& text) {
  std::ofstream(path, std::ios::binary) << text;
  return path;
}

// Returns the lines that name a folder of TestAuthority as PEM stores.
inline std::string PemStoreLines(const std::string& folder) {
  return fmt::format("ssl.keystore.location={}\nssl.truststore.location={}/ca.crt\n",
                     WriteFile(folder + "/keystore.pem",
                               FileText(folder + "/tls.key") + FileText(folder + "/tls.crt")),
                     folder);
}

// Returns the line of a controller that logs in as `kafka`, and that also knows `alice`.
inline std::string JaasLine() {
  return fmt::format(
      "listener.name.quorum.plain.sasl.jaas.config={} username=kafka password=\"k-secret\" "
      "user_kafka=\"k-secret\" user_alice=\"a-secret\";\n",
      kPlainModuleText);
}

// Loads the file of one of three controllers, whose listener QUORUM has `protocol`.
inline absl::StatusOr<SecuritySettings> LoadSecurity(const std::string& directory,
                                                     const std::string& protocol,
                                                     const std::string& lines) {
  const std::string text = fmt::format(
      "process.roles=controller\nnode.id=1\nlog.dirs={}\ncontroller.listener.names=QUORUM\n"
      "listeners=QUORUM://127.0.0.1:9093\nlistener.security.protocol.map=QUORUM:{}\n"
      "controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9094,3@127.0.0.1:9095\n{}",
      directory, protocol, lines);
  KVORUM_ASSIGN_OR_RETURN(
      const kafka::ControllerFile file,
      kafka::LoadControllerFile(WriteFile(directory + "/controller.properties", text), {}));
  KVORUM_RETURN_IF_ERROR(kafka::CheckOwnLogin(file, file.settings.config.security));
  return file.settings.config.security;
}

}  // namespace kvorum::testing
