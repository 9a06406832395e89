#pragma once

#include <string>
#include <vector>

#include "server/metadata/metadata_image.h"

namespace kvorum::kafka {

// Describes everything in `image` that a Kafka broker must know, one line for each entity. It
// shares no code with the translation. Facts.java writes the same lines for Kafka's image.
std::vector<std::string> FactsOf(const MetadataImage& image);

}  // namespace kvorum::kafka
