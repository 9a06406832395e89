#pragma once

#include <string>
#include <string_view>

#include "server/kafka/wire/frame.h"
#include "server/kafka/wire/requests.h"

namespace kvorum::fuzz {

// Decodes the rest of a request, and checks that its encoding decodes to the same request.
template <typename Request>
std::string KafkaBodyFault(kafka::Reader& reader, int16_t version) {
  if (!Request::kApi.Supports(version)) {
    return "";
  }
  const Request request = kafka::ReadRequestBody<Request>(reader, version);
  if (!reader.error().empty()) {
    return "";
  }
  const kafka::Format format = Request::kApi.FormatOf(version);
  const std::string written = kafka::Encode(request, format);
  Request again;
  kafka::Reader second(written, format);
  second(again);
  if (!second.error().empty() || !second.rest().empty()) {
    return "accepted, but refused after it is encoded again: " + std::string(second.error());
  }
  return kafka::Encode(again, format) == written ? "" : "changes when it is encoded again";
}

// A frame on the Kafka listener: its size, the request header and the request. The fuzzer need not
// find the right size, because the rest is decoded whatever the size says.
inline std::string KafkaRequestFault(std::string_view bytes) {
  if (bytes.size() < kafka::kFrameSizeBytes) {
    return "";
  }
  const absl::StatusOr<size_t> size =
      kafka::ParseFrameSize(bytes.substr(0, kafka::kFrameSizeBytes));
  if (size.ok() && *size > kafka::kMaxFrameBytes) {
    return "accepts an oversized frame";
  }
  kafka::Reader reader(bytes.substr(kafka::kFrameSizeBytes), {});
  const kafka::RequestHeader header = kafka::ReadRequestHeader(reader);
  std::string fault;
  kafka::AllRequests::Visit(header.api_key, [&]<typename Request>(kafka::RequestType<Request>) {
    fault = KafkaBodyFault<Request>(reader, header.api_version);
  });
  return fault;
}

}  // namespace kvorum::fuzz
