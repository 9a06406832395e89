#include "storage/rocksdb/wal_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "storage/log_verifier.h"
#include "storage/rocksdb/status_convert.h"

namespace kvorum {
namespace {

// The format (rocksdb/wiki "Write Ahead Log File Format"): blocks of 32 KiB, filled with fragments
// {masked crc32c of type and bytes u32, length u16, type u8, bytes}, little-endian. A record is one
// whole fragment or a first, some middle and a last one. Fewer than 7 bytes left in a block are
// filled with zeros.
constexpr size_t kBlockBytes = 32 << 10;
constexpr size_t kHeaderBytes = 7;
constexpr uint8_t kWhole = 1;
constexpr uint8_t kFirst = 2;
constexpr uint8_t kMiddle = 3;
constexpr uint8_t kLast = 4;
// A write batch begins with a 64-bit sequence number and a 32-bit count, whose top bytes are 0.
constexpr std::array<size_t, 3> kZeroBytes = {6, 7, 11};

uint8_t ByteAt(std::string_view bytes, size_t at) { return static_cast<uint8_t>(bytes[at]); }

size_t LengthAt(std::string_view bytes, size_t header) {
  return ByteAt(bytes, header + 4) + (size_t{ByteAt(bytes, header + 5)} << 8);
}

// Returns true if the checksum in the header at `at` fits a fragment of `type` that ends at `end`.
bool ChecksumFits(std::string_view wal, size_t at, uint8_t type, size_t end) {
  uint32_t stored = 0;
  for (size_t i = 4; i-- > 0;) {
    stored = (stored << 8) | ByteAt(wal, at + i);
  }
  const auto type_byte = static_cast<char>(type);
  const uint32_t crc =
      Crc32c(wal.substr(at + kHeaderBytes, end - at - kHeaderBytes), Crc32c({&type_byte, 1}));
  return stored == ((crc >> 15) | (crc << 17)) + 0xa282ead8U;
}

size_t BlockEnd(size_t at) { return (at / kBlockBytes + 1) * kBlockBytes; }

struct Fragment {
  uint8_t type = 0;
  size_t end = 0;  // position behind it
};

// The fragment at `at`, if a sound one stands there.
std::optional<Fragment> FragmentAt(std::string_view wal, size_t at) {
  const size_t limit = std::min(BlockEnd(at), wal.size());
  if (at + kHeaderBytes > limit) {
    return std::nullopt;
  }
  Fragment fragment;
  fragment.type = ByteAt(wal, at + 6);
  const size_t length = LengthAt(wal, at);
  fragment.end = at + kHeaderBytes + length;
  if (fragment.type < kWhole || fragment.type > kLast || fragment.end > limit) {
    return std::nullopt;
  }
  if (!ChecksumFits(wal, at, fragment.type, fragment.end)) {
    return std::nullopt;
  }
  return fragment;
}

bool BeginsRecord(const Fragment& fragment) {
  return fragment.type == kWhole || fragment.type == kFirst;
}

// Returns true if the file ends inside the fragment at `at`, and its header is not just garbage.
// The remaining bytes are then user data, which can look like records.
bool IsCutOff(std::string_view wal, size_t at, bool continues_record) {
  const size_t body = at + kHeaderBytes;
  if (body + kZeroBytes.back() >= wal.size()) {
    return false;
  }
  const uint8_t type = ByteAt(wal, at + 6);
  const size_t end = body + LengthAt(wal, at);
  const bool is_plausible =
      continues_record
          ? type == kLast || (type == kMiddle && end == BlockEnd(at))
          : BeginsRecord({type}) &&
                std::ranges::all_of(kZeroBytes, [&](size_t i) { return wal[body + i] == 0; });
  return is_plausible && end > wal.size() && end <= BlockEnd(at);
}

// Returns true if the unreadable fragment at `at` is complete, and only its length or type is
// wrong.
bool HasDamagedHeader(std::string_view wal, size_t at) {
  const size_t limit = std::min(BlockEnd(at), wal.size());
  for (size_t end = at + kHeaderBytes; end <= limit; ++end) {
    // The next write can be torn, even before it can be recognized.
    const bool is_boundary = end == at + kHeaderBytes + LengthAt(wal, at) ||
                             end + kHeaderBytes + kZeroBytes.back() >= limit ||
                             FragmentAt(wal, end).has_value() || IsCutOff(wal, end, false);
    for (uint8_t type = kWhole; is_boundary && type <= kLast; ++type) {
      if (ChecksumFits(wal, at, type, end)) {
        return true;
      }
    }
  }
  return false;
}

absl::StatusOr<CheckedWal> CheckLogFile(rocksdb::Env* env, std::string_view kind,
                                        const std::string& path) {
  std::string bytes;
  KVORUM_RETURN_IF_ERROR(
      FromRocksDb(rocksdb::ReadFileToString(env, path, &bytes), fmt::format("read {}", path)));
  if (const absl::Status status = CheckWal(bytes); !status.ok()) {
    return WithRemedy(MakeError(ErrorReason::CORRUPT_LOG,
                                fmt::format("{} {}: {}", kind, path, MessageOf(status))));
  }
  return CheckedWal{.size = bytes.size(), .end = FindRecycledFragment(bytes)};
}

}  // namespace

absl::Status CheckWal(std::string_view bytes) {
  size_t at = 0;
  bool continues_record = false;
  while (at < bytes.size()) {
    if (const size_t left = kBlockBytes - at % kBlockBytes; left < kHeaderBytes) {
      at += left;
      continue;
    }
    const std::optional<Fragment> fragment = FragmentAt(bytes, at);
    if (!fragment.has_value()) {
      break;
    }
    at = fragment->end;
    continues_record = fragment->type == kFirst || fragment->type == kMiddle;
  }
  if (HasDamagedHeader(bytes, at)) {
    return MakeError(ErrorReason::CORRUPT_LOG,
                     fmt::format("the header of the complete record at byte {} is damaged", at));
  }
  if (IsCutOff(bytes, at, continues_record)) {
    return absl::OkStatus();
  }
  for (size_t behind = at + 1; behind + kHeaderBytes <= bytes.size(); ++behind) {
    const std::optional<Fragment> fragment = FragmentAt(bytes, behind);
    KVORUM_MUTANT(R38, break);
    if (fragment.has_value() && BeginsRecord(*fragment)) {
      return MakeError(ErrorReason::CORRUPT_LOG,
                       fmt::format("unreadable at byte {}, but a later record begins at byte {}: "
                                   "the damaged data had been synced",
                                   at, behind));
    }
  }
  return absl::OkStatus();
}

size_t FindRecycledFragment(std::string_view bytes) {
  constexpr std::array<uint8_t, 6> kRecycledTypes = {5, 6, 7, 8, 11, 131};
  for (size_t block = 0; block < bytes.size(); block += kBlockBytes) {
    const size_t limit = std::min(block + kBlockBytes, bytes.size());
    for (size_t at = block; at + kHeaderBytes <= limit; at += kHeaderBytes + LengthAt(bytes, at)) {
      const uint8_t type = ByteAt(bytes, at + 6);
      if (std::ranges::count(kRecycledTypes, type) > 0) {
        return at;
      }
      if (type < kWhole || type > kLast) {
        break;  // RocksDB skips or refuses the rest of this block
      }
    }
  }
  return bytes.size();
}

absl::StatusOr<CheckedWals> CheckWals(rocksdb::Env* env, const std::string& directory) {
  CheckedWals checked;
  std::vector<std::string> names;
  const rocksdb::Status listed = env->GetChildren(directory, &names);
  if (listed.IsNotFound()) {
    return checked;  // opening it gives the better message
  }
  KVORUM_RETURN_IF_ERROR(FromRocksDb(listed, fmt::format("list {}", directory)));
  for (const std::string& name : names) {
    if (name.ends_with(".log")) {
      const std::string path = directory + "/" + name;
      KVORUM_ASSIGN_OR_RETURN(checked[path], CheckLogFile(env, "write-ahead log", path));
    }
  }
  return checked;
}

absl::Status CheckRocksDbManifest(rocksdb::Env* env, const std::string& directory) {
  std::string current;
  const bool has_current = rocksdb::ReadFileToString(env, directory + "/CURRENT", &current).ok();
  const std::string path = directory + "/" + current.substr(0, current.find('\n'));
  if (!has_current || !current.starts_with("MANIFEST-") || !env->FileExists(path).ok()) {
    return absl::OkStatus();  // opening it gives the better message
  }
  return CheckLogFile(env, "manifest", path).status();
}

}  // namespace kvorum
