#include "server/rpc/transport/message_codec.h"

#include <fmt/format.h>
#include <google/protobuf/message.h>

#include "client/common/text/message_text.h"
#include "server/base/errors.h"

namespace kvorum::rpc {
namespace {

using MessageTraits = grpc::SerializationTraits<google::protobuf::Message>;

// Returns the error for a malformed request. `partial` has the fields parsed before the failure.
absl::Status NoRequest(const google::protobuf::Message& partial) {
  const std::string field = FindBadText(partial);
  if (field.empty()) {
    return InvalidRequest(
        fmt::format("the request is not a valid {}", partial.GetDescriptor()->full_name()));
  }
  absl::Status status = InvalidRequest(fmt::format("{} is not UTF-8", field));
  SetErrorFact(status, "field", field);
  return status;
}

}  // namespace

absl::Status ParseRequest(const grpc::ByteBuffer* bytes, google::protobuf::Message& request) {
  return MessageTraits::Deserialize(const_cast<grpc::ByteBuffer*>(bytes), &request).ok()
             ? absl::OkStatus()
             : NoRequest(request);
}

absl::Status ParseRequest(std::string_view bytes, google::protobuf::Message& request) {
  return request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ? absl::OkStatus()
                                                                              : NoRequest(request);
}

void WriteResponse(const google::protobuf::Message& response, grpc::ByteBuffer* bytes) {
  bool is_owned = false;
  (void)MessageTraits::Serialize(response, bytes, &is_owned);  // only an allocation can fail
}

}  // namespace kvorum::rpc
