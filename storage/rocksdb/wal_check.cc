#include "storage/rocksdb/wal_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/log.h"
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
// The smallest unit that a disk writes atomically.
constexpr size_t kSectorBytes = 512;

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

// Returns true if the type and length at `at` could be RocksDB's, and the body could be a batch.
bool HasPlausibleHeader(std::string_view wal, size_t at, bool continues_record) {
  const uint8_t type = ByteAt(wal, at + 6);
  const size_t body = at + kHeaderBytes;
  const size_t end = body + LengthAt(wal, at);
  const auto is_zero = [&](size_t i) {
    return body + i >= std::min(end, wal.size()) || wal[body + i] == 0;
  };
  return end <= BlockEnd(at) &&
         (continues_record ? type == kLast || (type == kMiddle && end == BlockEnd(at))
                           : BeginsRecord({type}) && std::ranges::all_of(kZeroBytes, is_zero));
}

// Returns true if the file ends inside the fragment at `at`, and its header is not just garbage.
// The remaining bytes are then user data, which can look like records.
bool IsCutOff(std::string_view wal, size_t at, bool continues_record) {
  const size_t body = at + kHeaderBytes;
  if (body + kZeroBytes.back() >= wal.size()) {
    return false;
  }
  return body + LengthAt(wal, at) > wal.size() && HasPlausibleHeader(wal, at, continues_record);
}

// Returns true if the unreadable fragment at `at` is complete, and only its length or type is
// wrong.
bool HasDamagedHeader(std::string_view wal, size_t at) {
  const size_t limit = std::min(BlockEnd(at), wal.size());
  for (size_t end = at + kHeaderBytes; end <= limit; ++end) {
    // Each try can match by chance, so among zeros only one wrong byte of the length is assumed.
    const size_t wrong_bits = (end - at - kHeaderBytes) ^ LengthAt(wal, at);
    const bool is_one_byte_wrong = wrong_bits <= 0xff || (wrong_bits & 0xff) == 0;
    // The next write can be torn, even before it can be recognized.
    const bool is_boundary = wrong_bits == 0 || end + kHeaderBytes + kZeroBytes.back() >= limit ||
                             (is_one_byte_wrong && wal[end] == 0) ||
                             FragmentAt(wal, end).has_value() || IsCutOff(wal, end, false);
    for (uint8_t type = kWhole; is_boundary && type <= kLast; ++type) {
      if (ChecksumFits(wal, at, type, end)) {
        return true;
      }
    }
  }
  return false;
}

// The sequence number of a write batch, and the position of its record.
struct Sequence {
  uint64_t number = 0;
  size_t at = 0;
};

// Returns nullopt if the fragment, which begins a record, is too short to hold the number.
std::optional<Sequence> SequenceAt(std::string_view wal, size_t at) {
  if (LengthAt(wal, at) < sizeof(uint64_t)) {
    return std::nullopt;
  }
  Sequence sequence{.at = at};
  for (size_t i = sizeof(uint64_t); i-- > 0;) {
    sequence.number = (sequence.number << 8) | ByteAt(wal, at + kHeaderBytes + i);
  }
  return sequence;
}

// The valid fragments at the beginning of a log.
struct ReadablePart {
  size_t end = 0;  // of the fragments and the padding of their last block
  size_t records_end = 0;
  bool continues_record = false;
  std::optional<Sequence> last_sequence;
};

ReadablePart ReadFragments(std::string_view wal) {
  ReadablePart part;
  while (part.end < wal.size()) {
    if (const size_t left = BlockEnd(part.end) - part.end; left < kHeaderBytes) {
      part.end += left;
      continue;
    }
    const std::optional<Fragment> fragment = FragmentAt(wal, part.end);
    if (!fragment.has_value()) {
      break;
    }
    if (BeginsRecord(*fragment)) {
      const std::optional<Sequence> sequence = SequenceAt(wal, part.end);
      part.last_sequence = sequence.has_value() ? sequence : part.last_sequence;
    }
    part.end = fragment->end;
    part.continues_record = fragment->type == kFirst || fragment->type == kMiddle;
    part.records_end = part.continues_record ? part.records_end : part.end;
  }
  return part;
}

// Returns true if the file has only zeros from `begin` to `end`, which can be past its end.
bool IsZero(std::string_view wal, size_t begin, size_t end = std::string_view::npos) {
  return wal.substr(0, end).find_first_not_of('\0', begin) == std::string_view::npos;
}

// Returns true if a sector with bytes from `begin` to `end` lacks all that the fragment at `at`
// would have written there. The sector that the fragment begins in keeps its earlier records.
bool HasLostSector(std::string_view wal, size_t at, size_t begin, size_t end) {
  for (size_t sector = begin - begin % kSectorBytes; sector < end; sector += kSectorBytes) {
    if (IsZero(wal, std::max(sector, at), sector + kSectorBytes)) {
      return true;
    }
  }
  return false;
}

// Returns true if a record begins after `at` in the same block. A value can contain records of
// another log, so a record is ignored if its sequence number cannot follow `last`. The numbers
// never fall, and rise by one for each row, which takes several bytes.
bool HasLaterRecord(std::string_view wal, size_t at, const std::optional<Sequence>& last) {
  for (size_t later = at + 1; later < std::min(BlockEnd(at), wal.size()); ++later) {
    const std::optional<Fragment> fragment = FragmentAt(wal, later);
    if (!fragment.has_value() || !BeginsRecord(*fragment)) {
      continue;
    }
    const std::optional<Sequence> sequence = SequenceAt(wal, later);
    if (!last.has_value() || !sequence.has_value() ||
        (sequence->number >= last->number && sequence->number - last->number <= later - last->at)) {
      return true;
    }
  }
  return false;
}

// Returns the number of a write-ahead log, or 0 if RocksDB would not read the file.
uint64_t WalNumber(std::string_view name) {
  uint64_t number = 0;
  const char* const end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data(), end, number);
  return std::string_view(parsed.ptr, end) == ".log" ? number : 0;
}

absl::StatusOr<CheckedWal> CheckLogFile(rocksdb::Env* env, std::string_view kind,
                                        const std::string& path, bool can_be_torn) {
  std::string bytes;
  KVORUM_RETURN_IF_ERROR(
      FromRocksDb(rocksdb::ReadFileToString(env, path, &bytes), fmt::format("read {}", path)));
  if (const std::optional<size_t> end = can_be_torn ? FindTornEnd(bytes) : std::nullopt) {
    const size_t data_end = bytes.find_last_not_of('\0') + 1;  // 0 if there are only zeros
    return CheckedWal{.size = bytes.size(),
                      .end = *end,
                      .is_repairable = true,
                      .torn_bytes = std::max(data_end, *end) - *end};
  }
  if (const absl::Status status = CheckWal(bytes); !status.ok()) {
    return WithRemedy(MakeError(ErrorReason::CORRUPT_LOG,
                                fmt::format("{} {}: {}", kind, path, MessageOf(status))));
  }
  return CheckedWal{.size = bytes.size(), .end = FindRecycledFragment(bytes)};
}

}  // namespace

absl::Status CheckWal(std::string_view bytes) {
  const ReadablePart readable = ReadFragments(bytes);
  const size_t at = readable.end;
  if (HasDamagedHeader(bytes, at)) {
    return MakeError(ErrorReason::CORRUPT_LOG,
                     fmt::format("the header of the complete record at byte {} is damaged", at));
  }
  if (IsCutOff(bytes, at, readable.continues_record)) {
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

// A write is one record, whatever the number of its rows, so it has one fragment in each block.
std::optional<size_t> FindTornEnd(std::string_view bytes) {
  const ReadablePart readable = ReadFragments(bytes);
  bool continues_record = readable.continues_record;
  for (size_t at = readable.end; at + kHeaderBytes <= bytes.size() && !IsZero(bytes, at);
       at = BlockEnd(at), continues_record = true) {
    if (HasLostSector(bytes, at, at + 4, at + kHeaderBytes)) {
      // Without its length and type, the fragment can extend to the end of the block.
      if (HasLaterRecord(bytes, at, readable.last_sequence)) {
        return std::nullopt;
      }
      continue;
    }
    const uint8_t type = ByteAt(bytes, at + 6);
    const size_t end = at + kHeaderBytes + LengthAt(bytes, at);
    const bool is_last = type == kWhole || type == kLast;
    const bool is_one_write = HasPlausibleHeader(bytes, at, continues_record) &&
                              (is_last ? IsZero(bytes, end) : end == BlockEnd(at));
    if (!is_one_write) {
      return std::nullopt;
    }
    const bool is_incomplete = end > bytes.size() || HasLostSector(bytes, at, at, end);
    if (!FragmentAt(bytes, at).has_value() && (!is_incomplete || HasDamagedHeader(bytes, at))) {
      return std::nullopt;
    }
  }
  return readable.records_end;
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
  uint64_t newest = 1;
  for (const std::string& name : names) {
    newest = std::max(newest, WalNumber(name));
  }
  for (const std::string& name : names) {
    if (name.ends_with(".log")) {
      const std::string path = directory + "/" + name;
      KVORUM_ASSIGN_OR_RETURN(
          checked[path], CheckLogFile(env, "write-ahead log", path, WalNumber(name) == newest));
    }
  }
  return checked;
}

absl::Status RepairNewestWal(rocksdb::Env* env, CheckedWals& wals) {
  for (auto& [path, wal] : wals) {
    if (!wal.is_repairable || wal.size == 0) {
      continue;
    }
    // A complete log is synced too, because a killed process may not have synced its last record.
    std::unique_ptr<rocksdb::WritableFile> file;
    rocksdb::Status status = env->ReopenWritableFile(path, &file, rocksdb::EnvOptions());
    status = status.ok() ? file->Truncate(wal.end) : status;
    status = status.ok() ? file->Fsync() : status;
    status = status.ok() ? file->Close() : status;
    KVORUM_RETURN_IF_ERROR(FromRocksDb(status, fmt::format("truncate {}", path)));
    if (wal.torn_bytes > 0) {
      LogWarning("storage",
                 "removed an incomplete last write of {} bytes at byte {} of {}. A crash or power "
                 "loss causes this; if there was none, check the disk",
                 wal.torn_bytes, wal.end, path);
    }
    wal.size = wal.end;
  }
  return absl::OkStatus();
}

absl::Status CheckRocksDbManifest(rocksdb::Env* env, const std::string& directory) {
  std::string current;
  const bool has_current = rocksdb::ReadFileToString(env, directory + "/CURRENT", &current).ok();
  const std::string path = directory + "/" + current.substr(0, current.find('\n'));
  if (!has_current || !current.starts_with("MANIFEST-") || !env->FileExists(path).ok()) {
    return absl::OkStatus();  // opening it gives the better message
  }
  return CheckLogFile(env, "manifest", path, /*can_be_torn=*/false).status();
}

}  // namespace kvorum
