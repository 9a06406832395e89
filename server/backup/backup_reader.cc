#include "server/backup/backup_reader.h"

#include <fmt/format.h>

#include "client/common/text/foreign_format.h"
#include "server/backup/backup_format.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "storage/types/big_endian.h"

namespace kvorum::backup {
namespace {

constexpr size_t kSizeBytes = sizeof(uint32_t);
constexpr size_t kCrcBytes = sizeof(uint32_t);
constexpr size_t kCountBytes = sizeof(uint64_t);

absl::Status Damaged(int64_t at, std::string_view what) {
  return InvalidRequest(fmt::format(
      "the backup is damaged at byte {}: {}; use another copy, or another backup", at, what));
}

}  // namespace

std::string_view BackupReader::Take(size_t size, std::string_view& rest) {
  const std::string_view taken = rest.substr(0, size);
  rest.remove_prefix(size);
  digest_.Add(taken);
  size_bytes_ += static_cast<int64_t>(size);
  return taken;
}

absl::StatusOr<bool> BackupReader::TakePart(std::string_view& rest, PartVisitor visit) {
  if (rest.size() < kSizeBytes) {
    return false;
  }
  std::string_view front = rest;
  const auto size = TakeBigEndian<uint32_t>(front);
  if (size == 0) {
    Take(kSizeBytes, rest);
    place_ = Place::kEnd;
    return true;
  }
  if (size > kMaxPartBytes) {
    return Damaged(size_bytes_, fmt::format("a part of {} bytes", size));
  }
  if (front.size() < size + kCrcBytes) {
    return false;
  }
  const std::string_view part = front.substr(0, size);
  front.remove_prefix(size);
  crc_ = Crc32c(rest.substr(0, kSizeBytes + size), crc_);
  if (TakeBigEndian<uint32_t>(front) != crc_) {
    return Damaged(size_bytes_, "the checksum does not match");
  }
  KVORUM_RETURN_IF_ERROR(visit(part));
  Take(kSizeBytes + size + kCrcBytes, rest);
  ++part_count_;
  return true;
}

absl::StatusOr<bool> BackupReader::TakeEnd(std::string_view& rest) {
  if (rest.size() < kCountBytes + kDigestBytes) {
    return false;
  }
  std::string_view count = Take(kCountBytes, rest);
  if (TakeBigEndian<uint64_t>(count) != part_count_) {
    return Damaged(
        size_bytes_,
        fmt::format("the part count in the trailer does not match the {} parts read", part_count_));
  }
  found_digest_ = std::string(rest.substr(0, kDigestBytes));
  rest.remove_prefix(kDigestBytes);
  if (digest_.Finish() != found_digest_) {
    return Damaged(size_bytes_, "the digest does not match");
  }
  size_bytes_ += static_cast<int64_t>(kDigestBytes);
  place_ = Place::kBehind;
  return true;
}

absl::StatusOr<bool> BackupReader::Step(std::string_view& rest, PartVisitor visit) {
  switch (place_) {
    case Place::kMagic:
      if (!kMagic.starts_with(rest.substr(0, kMagic.size()))) {
        return InvalidRequest(fmt::format(
            "the file {}.",
            DescribeForeignFormat(rest).value_or(
                "is not a Kvorum backup. Create one with `kvorumctl backup save FILE`")));
      }
      if (rest.size() < kMagic.size()) {
        return false;
      }
      Take(kMagic.size(), rest);
      place_ = Place::kPart;
      return true;
    case Place::kPart:
      return TakePart(rest, visit);
    case Place::kEnd:
      return TakeEnd(rest);
    case Place::kBehind:
      break;
  }
  return rest.empty() ? absl::StatusOr<bool>(false)
                      : Damaged(size_bytes_, "there is data after the trailer");
}

absl::Status BackupReader::Add(std::string_view bytes, PartVisitor visit) {
  buffer_ += bytes;
  std::string_view rest = buffer_;
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(const bool goes_on, Step(rest, visit));
    if (!goes_on) {
      break;
    }
  }
  buffer_.erase(0, buffer_.size() - rest.size());
  return absl::OkStatus();
}

absl::Status BackupReader::Finish() const {
  return place_ == Place::kBehind
             ? absl::OkStatus()
             : InvalidRequest(fmt::format(
                   "the backup is truncated after byte {}; use another copy, or another backup",
                   size_bytes_ + static_cast<int64_t>(buffer_.size())));
}

}  // namespace kvorum::backup
