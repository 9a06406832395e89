#pragma once

#include <memory>
#include <string>

#include "server/kafka/properties/controller_file.h"
#include "server/metadata/metadata_image.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Both functions log in to a temporary listener on a loopback port, which has the security of the
// real one and serves no data. They block.

// Fails if the controllers could not call each other with this controller's credentials.
absl::Status TryOwnLogin(const kafka::ControllerFile& file,
                         const std::shared_ptr<rpc::Security>& security);

// Fails if the broker whose properties are at `path` could not log in. `image` has the SCRAM users.
absl::Status TryBrokerLogin(const std::string& path, const kafka::ControllerFile& file,
                            const MetadataImage& image,
                            const std::shared_ptr<rpc::Security>& security);

}  // namespace kvorum
