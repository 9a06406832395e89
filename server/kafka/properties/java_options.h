#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/config/security_settings.h"

namespace kvorum::kafka {

// Reads the options that Kafka's start script and Java would take from the environment.

// Returns the file that -Djava.security.auth.login.config names.
std::optional<std::string> FindJaasFile();

// Describes each option that decides under KRaft who is admitted, and that Kvorum cannot apply.
std::vector<std::string> FindAdmissionOptions(const SecuritySettings& security);

// Returns advice on metrics if the JVM would have offered them through an agent or a JMX port.
std::optional<std::string> FindMonitoringWarning();

// Returns the sentence that explains how to serve metrics, and nothing else, at `address`.
std::string MetricsAdvice(const std::string& address);

}  // namespace kvorum::kafka
