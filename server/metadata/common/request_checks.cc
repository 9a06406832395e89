#include "server/metadata/common/request_checks.h"

#include <fmt/format.h>

#include "client/common/text/utf8.h"
#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr size_t kMaxShownBytes = 128;

}  // namespace

absl::Status CheckWriteOptions(const v1::WriteOptions& options) {
  const v1::Position& since = options.if_unchanged_since();
  if (since.offset() < 0 || since.epoch() < 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("options.if_unchanged_since has offset {} and epoch {}; use the "
                                 "position that a read came with",
                                 since.offset(), since.epoch()));
  }
  if (options.first_attempt_age_ms() < 0) {
    return InvalidRequest(fmt::format("options.first_attempt_age_ms is {}; use 0 or more",
                                      options.first_attempt_age_ms()));
  }
  if (options.reason().size() > kMaxWriteReasonBytes || !IsPrintableUtf8(options.reason())) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("options.reason of {} bytes; use at most {} of printable UTF-8",
                                 options.reason().size(), kMaxWriteReasonBytes));
  }
  return absl::OkStatus();
}

absl::Status CheckReadOptions(const v1::ReadOptions& options) {
  if (!v1::Consistency_IsValid(options.consistency())) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("options.consistency has the unknown value {}; use "
                                 "CONSISTENCY_LINEARIZABLE or CONSISTENCY_LOCAL",
                                 static_cast<int>(options.consistency())));
  }
  return absl::OkStatus();
}

absl::StatusOr<Duration> ParseDurationField(std::string_view field,
                                            const google::protobuf::Duration& value,
                                            std::chrono::seconds min, std::chrono::seconds max) {
  const std::chrono::seconds seconds(value.seconds());
  const bool is_whole = value.nanos() >= 0 && value.nanos() < 1'000'000'000;
  const bool is_within =
      seconds >= min && (seconds < max || (seconds == max && value.nanos() == 0));
  if (!is_whole || !is_within) {
    return InvalidRequest(fmt::format("{} of {} s and {} ns; use {} to {} s", field,
                                      value.seconds(), value.nanos(), min.count(), max.count()));
  }
  return seconds + std::chrono::nanoseconds(value.nanos());
}

absl::Status CheckBrokerId(int32_t broker_id) {
  if (broker_id < 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("broker_id is {}; broker ids are 0 or greater", broker_id));
  }
  return absl::OkStatus();
}

bool IsPrintableUtf8(std::string_view text) {
  while (!text.empty()) {
    const size_t size = CharacterBytes(text);
    const auto byte = [text](size_t i) { return static_cast<uint8_t>(text[i]); };
    const bool is_control = size == 1 ? byte(0) < 0x20 || byte(0) == 0x7f
                                      : size == 2 && byte(0) == 0xc2 && byte(1) < 0xa0;  // C1
    if (size == 0 || is_control) {
      return false;
    }
    text.remove_prefix(size);
  }
  return true;
}

std::string ShownText(std::string_view text) {
  return text.size() <= kMaxShownBytes && IsPrintableUtf8(text)
             ? fmt::format("'{}'", text)
             : fmt::format("({} bytes)", text.size());
}

}  // namespace kvorum
