#pragma once

#include <string>
#include <vector>

#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {

// Returns the changes that split a combined node into a broker and a controller with a new id. Each
// is one line of text. The controller keeps the address of the first controller listener.
std::vector<std::string> CombinedNodeChanges(const Properties& properties);

}  // namespace kvorum::kafka
