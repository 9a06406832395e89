#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/kafka/wire/codec.h"

namespace kvorum::kafka {

// One API of Kafka's protocol, with the versions that the listener supports. Each request struct
// has one as kApi, and names its Response.
struct Api {
  int16_t key;
  std::string_view name;
  int16_t min_version;
  int16_t max_version;
  int16_t first_flexible_version = 0;

  constexpr bool Supports(int16_t version) const {
    return version >= min_version && version <= max_version;
  }
  constexpr Format FormatOf(int16_t version) const {
    return {version, version >= first_flexible_version};
  }
};

inline constexpr int16_t kApiVersionsKey = 18;

// The start of every request. Its encoding is not flexible, but in a flexible version it is
// followed by tagged fields.
struct RequestHeader {
  int16_t api_key = 0;
  int16_t api_version = 0;
  int32_t correlation_id = 0;
  std::optional<std::string> client_id;

  static void Fields(auto& m, auto& io) {
    io(m.api_key, m.api_version, m.correlation_id, m.client_id);
  }
};

// In a flexible version this is an empty section of tagged fields, and otherwise nothing.
struct NoFields {
  static void Fields(auto& /*m*/, auto& /*io*/) {}
};

// Reads the header of a request. `reader` must be at the start of the frame, after its size.
inline RequestHeader ReadRequestHeader(Reader& reader) {
  RequestHeader header;
  reader.set_format({.is_flexible = false});
  reader.Field(header);
  return header;
}

// Reads the rest of the request after ReadRequestHeader.
template <typename Request>
Request ReadRequestBody(Reader& reader, int16_t version) {
  NoFields header_tags;
  Request request;
  reader.set_format(Request::kApi.FormatOf(version));
  reader(header_tags, request);
  return request;
}

// Returns the response with its header, without the size that precedes a frame.
template <typename Request>
Outgoing EncodeResponse(int32_t correlation_id, int16_t version,
                        const typename Request::Response& response) {
  Outgoing bytes;
  bytes.is_read =
      Request::kApi.name.starts_with("Describe") || Request::kApi.name.starts_with("List");
  Writer writer(bytes, Request::kApi.FormatOf(version));
  writer.Field(correlation_id);
  // A client reads the ApiVersions response before it knows which versions the server has.
  if (Request::kApi.key != kApiVersionsKey) {
    writer.Field(NoFields());
  }
  writer.Field(response);
  return bytes;
}

// The error codes that the listener sends although Kvorum's API has no such error. The others are
// in the table of server/base/errors.cc.
inline constexpr int16_t kUnknownServerError = -1;
inline constexpr int16_t kIllegalSaslState = 34;
inline constexpr int16_t kSecurityDisabled = 54;
inline constexpr int16_t kSaslAuthenticationFailed = 58;
inline constexpr int16_t kPrincipalDeserializationFailure = 97;
inline constexpr int16_t kMismatchedEndpointType = 114;
inline constexpr int16_t kUnsupportedEndpointType = 115;
inline constexpr int16_t kControllerIdNotRegistered = 136;

}  // namespace kvorum::kafka
