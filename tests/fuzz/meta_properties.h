#pragma once

#include "storage/datadir/meta_properties_codec.h"
#include "tests/fuzz/checksums.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the parser of meta.properties, which holds the identity of a data directory.
inline std::string MetaPropertiesFault(std::string_view bytes) {
  const auto encode = [](const MetaProperties& properties) {
    return EncodeMetaProperties(properties).value();
  };
  const std::string fault = RoundTripFault(bytes, DecodeMetaProperties, encode);
  return fault.empty() ? RoundTripFault(WithChecksumLine(bytes), DecodeMetaProperties, encode)
                       : fault;
}

}  // namespace kvorum::fuzz
