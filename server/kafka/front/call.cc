#include "server/kafka/front/call.h"

#include <fmt/format.h>

#include "client/common/text/utf8.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::kafka {

Error Call::ErrorOf(const absl::Status& status) {
  if (status.ok()) {
    return {};
  }
  Error error(GetErrorReason(status), MessageOf(status));
  needs_other_controller = needs_other_controller || error.Is(ErrorReason::NOT_CONTROLLER);
  return error;
}

Error Call::ErrorOf(const v1::ItemStatus& status) {
  if (status.code() == 0) {
    return {};
  }
  return ErrorOf(MakeError(ParseErrorReason(status.reason()).value_or(ErrorReason::UNKNOWN),
                           status.message()));
}

std::string Call::Reason() const {
  constexpr size_t kMaxClientIdBytes = 128;
  const std::string_view client = CutText(client_id, kMaxClientIdBytes);
  return client.empty() || !IsPrintableUtf8(client)
             ? fmt::format("Kafka {}", api)
             : fmt::format("Kafka {} from client {}", api, client);
}

}  // namespace kvorum::kafka
