#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/common/tls/stores.h"
#include "server/config/security_settings.h"
#include "server/kafka/properties/controller_file.h"

// Translates the security of Kafka's properties. The functions read the JAAS file that Java's
// options name. They fail for any set-up that Kvorum does not implement. An error names the file
// and the key, and holds no secret.
namespace kvorum::kafka {

// Sets `settings` so that the controller admits the same clients as KRaft does on the first
// controller listener of `file`. Changes nothing if it fails. It opens no store, because stored
// configs may replace them.
absl::Status ApplyListenerSecurity(const ControllerFile& file, SecuritySettings& settings);

// Opens the stores, and checks that controllers with `settings` would accept each other.
absl::Status CheckOwnLogin(const ControllerFile& file, const SecuritySettings& settings);

// Returns the stores of the listener whose keys have `prefix`. Errors begin with `origin`.
absl::StatusOr<tls::Stores> ListenerStoresOf(const std::string& origin,
                                             const Properties& properties,
                                             const std::string& prefix);

// Returns the credentials with which the broker whose file is at `path` connects to `listener`.
absl::StatusOr<tls::Credentials> ReadBrokerCredentials(const std::string& path,
                                                       const ControllerFile::Listener& listener);

// With gRPC, the password itself is sent, whatever the SASL mechanism is.
enum class LoginUse { kGrpc, kSasl };

// Reads the properties file of Kafka's command-line tools. For gRPC, it also accepts the file of a
// controller or a broker, and returns that node's credentials for the controller listener.
absl::StatusOr<tls::Credentials> ReadClientCredentials(const std::string& path,
                                                       LoginUse use = LoginUse::kGrpc);

}  // namespace kvorum::kafka
