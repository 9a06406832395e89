#include "storage/datadir/birth_file.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "server/base/crc32c.h"
#include "server/base/status_macros.h"
#include "storage/datadir/guard_file.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBirthFileBytes = 64 * 1024;
constexpr std::array<std::string_view, 3> kStateNames = {"unborn", "born", "forgotten"};

std::string EncodeBirth(const ClaimRecord& record) {
  std::string text = fmt::format(
      "# Which disk this is, and those it has seen in the places of the other voters. Do not edit "
      "or copy it.\nbirth.id={}\nstate={}\ncame.late={}\n",
      record.birth_id, kStateNames[static_cast<size_t>(record.state)],
      record.came_late ? "yes" : "no");
  for (const auto& [replica, disk] : record.disks) {
    text += fmt::format("{}={}@{}\n", disk.is_late ? "late.disk" : "disk", replica, disk.birth_id);
  }
  text += fmt::format("crc32c={:08x}\n", Crc32c(text));
  return text;
}

// "<node id>@<directory id>@<birth id>"
bool SetDisk(std::string_view value, bool is_late, ClaimRecord& record) {
  const size_t first = value.find('@');
  const size_t second = value.rfind('@');
  int32_t node = -1;
  if (first == second ||
      std::from_chars(value.data(), value.data() + first, node).ptr != value.data() + first) {
    return false;
  }
  const std::optional<Uuid> directory = Uuid::Parse(value.substr(first + 1, second - first - 1));
  const std::optional<Uuid> birth = Uuid::Parse(value.substr(second + 1));
  record.disks[{NodeId(node), directory.value_or(Uuid())}] = {.birth_id = birth.value_or(Uuid()),
                                                              .is_late = is_late};
  return directory.has_value() && birth.has_value();
}

bool SetBirthField(std::string_view key, std::string_view value, ClaimRecord& record) {
  if (key == "birth.id") {
    record.birth_id = Uuid::Parse(value).value_or(Uuid());
  } else if (key == "state") {
    for (size_t i = 0; i < kStateNames.size(); ++i) {
      if (kStateNames[i] == value) {
        record.state = static_cast<ClaimState>(i);
      }
    }
  } else if (key == "came.late") {
    record.came_late = value == "yes";
  } else if (key == "disk" || key == "late.disk") {
    return SetDisk(value, key == "late.disk", record);
  }
  return true;
}

std::optional<ClaimRecord> DecodeBirth(std::string_view text) {
  ClaimRecord record;
  std::string_view rest = text;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const size_t equals = line.find('=');
    if (equals != std::string_view::npos &&
        !SetBirthField(line.substr(0, equals), line.substr(equals + 1), record)) {
      return std::nullopt;
    }
  }
  // Encoding the record again detects unknown content and a wrong checksum.
  return EncodeBirth(record) == text ? std::optional(std::move(record)) : std::nullopt;
}

// Returns true if the replica has recorded an epoch or a log. Also returns true if that cannot be
// determined, so that opening the storage reports the error.
bool WasUsed(const std::string& data_dir, const MetaProperties& properties) {
  const ReplicaKey replica{properties.node_id, properties.directory_id};
  const auto guard = GuardFile::Open(MakeGuardSlots(data_dir), properties.cluster_id, replica);
  return !guard.ok() || !((*guard)->state() == NewGuard(properties.cluster_id, replica));
}

}  // namespace

std::string BirthFilePath(const std::string& data_dir) { return data_dir + "/birth.properties"; }

absl::StatusOr<ClaimRecord> ReadBirthFile(const std::string& data_dir) {
  const std::string path = BirthFilePath(data_dir);
  KVORUM_ASSIGN_OR_RETURN(const std::string text, ReadSmallFile(path, kMaxBirthFileBytes));
  std::optional<ClaimRecord> record = DecodeBirth(text);
  if (!record.has_value()) {
    return absl::DataLossError(fmt::format(
        "{} was edited or is damaged, so the identity of this data directory cannot be verified. "
        "Restore the file from a backup of this same directory, or replace this voter's disk",
        path));
  }
  return *std::move(record);
}

absl::Status WriteBirthFile(const std::string& data_dir, const ClaimRecord& record) {
  return WriteFileAtOnce(data_dir, BirthFilePath(data_dir), EncodeBirth(record));
}

int32_t FormatVersionFor(const ClaimRecord& record) {
  return record.state == ClaimState::kConfirmed ? kMetaPropertiesVersion : kUnbornPropertiesVersion;
}

ClaimRecord BornWithDrawnIds(const MetaProperties& properties) {
  ClaimRecord record{.birth_id = properties.directory_id, .state = ClaimState::kConfirmed};
  for (const InitialVoter& voter : properties.initial_voters) {
    if (voter.key.node_id != properties.node_id) {
      record.disks[voter.key] = {.birth_id = voter.key.directory_id};
    }
  }
  return record;
}

absl::StatusOr<ClaimRecord> OpenClaimRecord(const std::string& data_dir,
                                            const MetaProperties& properties, const Uuid& fresh) {
  absl::StatusOr<ClaimRecord> record = ReadBirthFile(data_dir);
  if (record.ok() || !absl::IsNotFound(record.status())) {
    return record;
  }
  if (properties.format_version == kUnbornPropertiesVersion) {
    return absl::DataLossError(
        fmt::format("{} is missing, so the identity of this data directory cannot be verified. "
                    "Restore the file, or replace this voter's disk",
                    BirthFilePath(data_dir)));
  }
  if (properties.initial_voters.size() <= 1 || WasUsed(data_dir, properties)) {
    return BornWithDrawnIds(properties);
  }
  const ClaimRecord unborn{.birth_id = fresh};
  KVORUM_RETURN_IF_ERROR(StoreClaimRecord(data_dir, unborn));
  return unborn;
}

absl::Status MatchFormatVersion(const std::string& data_dir, const ClaimRecord& record) {
  KVORUM_ASSIGN_OR_RETURN(MetaProperties properties, ReadMetaProperties(data_dir));
  if (properties.format_version == FormatVersionFor(record)) {
    return absl::OkStatus();
  }
  properties.format_version = FormatVersionFor(record);
  return ReplaceMetaProperties(data_dir, properties);
}

absl::Status StoreClaimRecord(const std::string& data_dir, const ClaimRecord& record) {
  KVORUM_RETURN_IF_ERROR(WriteBirthFile(data_dir, record));
  return MatchFormatVersion(data_dir, record);
}

}  // namespace kvorum
