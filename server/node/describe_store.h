#pragma once

#include "kvorum/v1/quorum.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Adds the namespaces that are close to a limit, and the store if it is.
void AddFillingNamespaces(const MetadataImage& image, v1::DataPlaneStatus& status);

// Adds the client sessions that are close to a limit on their entries.
void AddFillingSessions(const MetadataImage& image, v1::DataPlaneStatus& status);

}  // namespace kvorum
