#pragma once

#include <array>
#include <memory>

#include "storage/datadir/guard_file.h"
#include "tests/fuzz/checksums.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

using GuardBytes = std::array<std::string, kGuardSlots>;

// Guard slots in memory. It borrows its bytes.
class GuardInMemory : public GuardSlots {
 public:
  explicit GuardInMemory(GuardBytes& bytes) : bytes_(bytes) {}

  absl::StatusOr<std::string> Read(int slot) override { return bytes_[static_cast<size_t>(slot)]; }
  absl::Status Write(int slot, std::string_view bytes) override {
    bytes_[static_cast<size_t>(slot)] = std::string(bytes);
    return absl::OkStatus();
  }

 private:
  GuardBytes& bytes_;
};

// Returns a slot that holds `body` and has a valid checksum.
inline std::string GuardSlotOf(std::string_view body) {
  constexpr uint64_t kSequence = 4;
  std::string covered;
  PutBigEndian(covered, static_cast<uint32_t>(body.size()));
  PutBigEndian(covered, kSequence);
  std::string slot = "KVGD" + covered;
  PutBigEndian(slot, Crc32c(body, Crc32c(covered)));
  slot += body;
  slot.resize(kGuardSlotBytes);
  return slot;
}

// Checks `bytes` as the body of one guard slot, which stores the replica's durable promises, and as
// the entire other slot.
inline std::string GuardFault(std::string_view bytes) {
  if (std::string fault = RoundTripFault(bytes, DecodeGuard, EncodeGuard); !fault.empty()) {
    return fault;
  }
  GuardBytes slots = {GuardSlotOf(bytes), std::string(bytes)};
  slots[1].resize(kGuardSlotBytes);
  const GuardState expected = DecodeGuard(bytes).value_or(GuardState());
  const auto open = [&] {
    return GuardFile::Open(std::make_unique<GuardInMemory>(slots), expected.cluster_id,
                           expected.replica);
  };
  const auto file = open();
  if (!file.ok()) {
    return file.status().message().empty() ? "refused without a cause" : "";
  }
  GuardState next = (*file)->state();
  next.log_end = Offset(7);
  if (!(*file)->Write(next).ok() || !((*open())->state() == next)) {
    return "opened, and forgets what it is told";
  }
  return "";
}

}  // namespace kvorum::fuzz
