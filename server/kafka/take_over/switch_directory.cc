#include "server/kafka/take_over/switch_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "client/common/text/value_parser.h"
#include "server/backup/sha256.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/properties/kafka_text.h"
#include "storage/datadir/small_file.h"

namespace kvorum::kafka {
namespace {

constexpr char kStateFile[] = "state";
constexpr char kListenerConfigsFile[] = "listener-configs";
constexpr char kQuorumStateFile[] = "quorum-state";
constexpr size_t kMaxStateBytes = size_t{1} << 20;

std::string DigestOf(std::string_view bytes) {
  backup::Sha256 digest;
  digest.Add(bytes);
  return digest.Finish();
}

absl::Status Damaged(const std::string& path) {
  return absl::DataLossError(path + " is damaged; replace this controller's disk");
}

absl::StatusOr<google::protobuf::Struct> ReadQuorumState(const std::string& path) {
  google::protobuf::Struct json;
  const absl::StatusOr<std::string> text = ReadSmallFile(path, kMaxStateBytes);
  if (absl::IsNotFound(text.status())) {
    return json;
  }
  KVORUM_RETURN_IF_ERROR(text.status());
  if (!google::protobuf::util::JsonStringToMessage(*text, &json).ok() ||
      !json.fields().contains("leaderEpoch")) {
    return Damaged(path);
  }
  return json;
}

int32_t NumberIn(google::protobuf::Struct& json, const std::string& key) {
  const double number = (*json.mutable_fields())[key].number_value();
  return number > 0 && number <= INT32_MAX ? static_cast<int32_t>(number) : 0;
}

// Returns the first free name of the form <path>.old.<number>.
std::string FreeNameAside(const std::string& path) {
  std::string target;
  for (int number = 1; target.empty() || ::access(target.c_str(), F_OK) == 0; ++number) {
    target = fmt::format("{}.old.{}", path, number);
  }
  return target;
}

// Returns the files of the log in an order in which the rest stays readable after each removal:
// the indexes, the segments from the newest, and the snapshots.
absl::StatusOr<std::vector<std::filesystem::path>> ListLogForRemoval(const std::string& folder) {
  std::vector<std::filesystem::path> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    if (const auto name = at->path().filename();
        name != kMoveMarkerFile && name != kQuorumStateFile) {
      names.push_back(name);
    }
  }
  if (error) {
    return absl::UnavailableError(fmt::format("cannot list {}: {}", folder, error.message()));
  }
  std::ranges::sort(names, std::greater(), [](const std::filesystem::path& name) {
    return std::tuple(name.extension() != ".checkpoint", name.extension() != ".log", name);
  });
  return names;
}

}  // namespace

SwitchDirectory::SwitchDirectory(const std::string& path, int lock_fd)
    : path_(path),
      log_folder_(fmt::format("{}/{}", path, kMetadataPartition)),
      move_folder_(path + "/kvorum-move"),
      lock_fd_(lock_fd) {}

SwitchDirectory::~SwitchDirectory() { ::close(lock_fd_); }

absl::StatusOr<std::unique_ptr<SwitchDirectory>> SwitchDirectory::Lock(const std::string& path) {
  const std::string file = path + "/.lock";
  const int fd = ::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  if (fd < 0) {
    return ErrnoStatus("open", file);
  }
  std::unique_ptr<SwitchDirectory> directory(new SwitchDirectory(path, fd));
  // This kind conflicts with Java's FileChannel lock, and survives closing other descriptors.
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  if (::fcntl(fd, F_OFD_SETLK, &lock) == 0) {
    return directory;
  }
  return errno == EAGAIN || errno == EACCES
             ? RefusalError(RefusalCause::kDirectoryInUse,
                            fmt::format("a controller is running in {}; stop it first", path))
             : ErrnoStatus("lock", file);
}

absl::Status SwitchDirectory::WriteIn(const std::string& folder, const std::string& name,
                                      std::string_view bytes) const {
  if (::mkdir(folder.c_str(), folder == move_folder_ ? 0700 : 0777) != 0 && errno != EEXIST) {
    return ErrnoStatus("create", folder);
  }
  KVORUM_RETURN_IF_ERROR(SyncDirectory(path_));
  return WriteFileAtOnce(folder, fmt::format("{}/{}", folder, name), bytes);
}

absl::StatusOr<std::optional<SwitchPosition>> SwitchDirectory::ReadMarker() const {
  const std::string path = fmt::format("{}/{}", log_folder_, kMoveMarkerFile);
  const absl::StatusOr<std::string> text = ReadSmallFile(path, kMaxStateBytes);
  if (absl::IsNotFound(text.status())) {
    return std::optional<SwitchPosition>();
  }
  KVORUM_RETURN_IF_ERROR(text.status());
  Properties marker = ParseProperties(*text);
  const int64_t epoch = ParseWhole(marker["epoch"]).value.value_or(-1);
  const int64_t offset = ParseWhole(marker["offset"]).value.value_or(-1);
  if (epoch < 0 || epoch > INT32_MAX || offset < 0) {
    return Damaged(path);
  }
  return std::optional(SwitchPosition{static_cast<int32_t>(epoch), offset});
}

absl::Status SwitchDirectory::WriteMarker(SwitchPosition position) const {
  return WriteIn(
      log_folder_, kMoveMarkerFile,
      fmt::format(
          "# This controller has moved to Kvorum, and this file keeps KRaft from starting.\n"
          "# Do not delete it, because KRaft's log here may lack committed records. Start the\n"
          "# controller with `kvorumd kafka start`, and return with `kvorumctl kafka hand-back`.\n"
          "# If the other controllers run KRaft, use `kvorumd kafka release`.\n"
          "epoch={}\noffset={}\n",
          position.epoch, position.offset));
}

absl::Status SwitchDirectory::RemoveMarker() const {
  const std::string path = fmt::format("{}/{}", log_folder_, kMoveMarkerFile);
  if (::unlink(path.c_str()) != 0) {
    return errno == ENOENT ? absl::OkStatus() : ErrnoStatus("remove", path);
  }
  return SyncDirectory(log_folder_);
}

absl::StatusOr<v1::MoveState> SwitchDirectory::ReadState() const {
  const std::string path = fmt::format("{}/{}", move_folder_, kStateFile);
  KVORUM_ASSIGN_OR_RETURN(const std::string bytes, ReadSmallFile(path, kMaxStateBytes));
  const std::string body = bytes.substr(std::min(bytes.size(), backup::kDigestBytes));
  v1::MoveState state;
  if (!bytes.starts_with(DigestOf(body)) || !state.ParseFromString(body)) {
    return Damaged(path);
  }
  return state;
}

absl::Status SwitchDirectory::SaveState(const v1::MoveState& state) const {
  const std::string body = state.SerializeAsString();
  KVORUM_RETURN_IF_ERROR(WriteIn(move_folder_, kStateFile, DigestOf(body) + body));
  const std::set<std::string> kept = {kStateFile, kListenerConfigsFile,
                                      absl::BytesToHexString(state.accepted().backup().digest()),
                                      absl::BytesToHexString(state.decided().backup().digest()),
                                      absl::BytesToHexString(state.hand_back().file().digest())};
  std::error_code error;
  for (std::filesystem::directory_iterator at(move_folder_, error), end; !error && at != end;
       at.increment(error)) {
    if (!kept.contains(at->path().filename())) {
      ::unlink(at->path().c_str());
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Properties> SwitchDirectory::ReadListenerConfigs() const {
  const std::string path = fmt::format("{}/{}", move_folder_, kListenerConfigsFile);
  const absl::StatusOr<std::string> bytes = ReadSmallFile(path, kMaxStateBytes);
  Properties configs;
  if (absl::IsNotFound(bytes.status())) {
    return configs;
  }
  KVORUM_RETURN_IF_ERROR(bytes.status());
  google::protobuf::Struct values;
  if (!values.ParseFromString(*bytes)) {
    return absl::DataLossError(path + " is damaged; delete it");
  }
  for (const auto& [name, value] : values.fields()) {
    configs[name] = value.string_value();
  }
  return configs;
}

absl::Status SwitchDirectory::SaveListenerConfigs(const Properties& configs) const {
  if (const absl::StatusOr<Properties> saved = ReadListenerConfigs();
      saved.ok() && *saved == configs) {
    return absl::OkStatus();
  }
  google::protobuf::Struct values;
  for (const auto& [name, value] : configs) {
    (*values.mutable_fields())[name].set_string_value(value);
  }
  return WriteIn(move_folder_, kListenerConfigsFile, values.SerializeAsString());
}

absl::StatusOr<v1::MoveFile> SwitchDirectory::StoreFile(std::string_view bytes) const {
  v1::MoveFile file;
  file.set_digest(DigestOf(bytes));
  file.set_size_bytes(static_cast<int64_t>(bytes.size()));
  KVORUM_RETURN_IF_ERROR(WriteIn(move_folder_, absl::BytesToHexString(file.digest()), bytes));
  return file;
}

bool SwitchDirectory::HasFile(const v1::MoveFile& file) const { return ReadWholeFile(file).ok(); }

absl::StatusOr<std::string> SwitchDirectory::ReadFile(const std::string& digest, int64_t offset,
                                                      size_t limit) const {
  const std::string path = fmt::format("{}/{}", move_folder_, absl::BytesToHexString(digest));
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    return ErrnoStatus("open", path);
  }
  std::string bytes(limit, '\0');
  const ssize_t count = ::pread(fd, bytes.data(), limit, offset);
  const absl::Status status = count < 0 ? ErrnoStatus("read", path) : absl::OkStatus();
  ::close(fd);
  KVORUM_RETURN_IF_ERROR(status);
  bytes.resize(static_cast<size_t>(count));
  return bytes;
}

absl::StatusOr<std::string> SwitchDirectory::ReadWholeFile(const v1::MoveFile& file) const {
  const std::string path =
      fmt::format("{}/{}", move_folder_, absl::BytesToHexString(file.digest()));
  KVORUM_ASSIGN_OR_RETURN(std::string bytes,
                          ReadSmallFile(path, static_cast<size_t>(file.size_bytes())));
  if (DigestOf(bytes) != file.digest()) {
    return Damaged(path);
  }
  return bytes;
}

absl::StatusOr<int32_t> SwitchDirectory::ReadKraftEpoch() const {
  KVORUM_ASSIGN_OR_RETURN(google::protobuf::Struct json,
                          ReadQuorumState(fmt::format("{}/{}", log_folder_, kQuorumStateFile)));
  return NumberIn(json, "leaderEpoch");
}

absl::Status SwitchDirectory::RaiseKraftEpoch(int32_t epoch, int32_t leader_id) const {
  KVORUM_ASSIGN_OR_RETURN(const int32_t known, ReadKraftEpoch());
  if (known >= epoch) {
    return absl::OkStatus();
  }
  // KRaft reads both versions of the file, whichever kind of quorum it has.
  return WriteIn(log_folder_, kQuorumStateFile,
                 fmt::format(R"({{"leaderId":{},"leaderEpoch":{},"votedId":-1,)"
                             R"("votedDirectoryId":"{}","data_version":1}})",
                             leader_id, epoch, KafkaIdText(Uuid())));
}

absl::Status SwitchDirectory::GiveToKraft(const v1::HandBackSnapshot& snapshot) const {
  KVORUM_ASSIGN_OR_RETURN(const std::string bytes, ReadWholeFile(snapshot.file()));
  const v1::Position& end = snapshot.position();
  return WriteIn(log_folder_, SnapshotFileName({Offset(end.offset()), Epoch(end.epoch())}), bytes);
}

absl::Status SwitchDirectory::ResetKraftLog(std::string_view first_snapshot) const {
  KVORUM_ASSIGN_OR_RETURN(const auto names, ListLogForRemoval(log_folder_));
  const std::filesystem::path aside = FreeNameAside(path_ + "/kraft-log");
  if (!names.empty() && ::mkdir(aside.c_str(), 0700) != 0) {
    return ErrnoStatus("create", aside);
  }
  KVORUM_RETURN_IF_ERROR(SyncDirectory(path_));
  for (const std::filesystem::path& name : names) {
    if (::rename((log_folder_ / name).c_str(), (aside / name).c_str()) != 0) {
      return ErrnoStatus("rename", log_folder_ / name);
    }
    KVORUM_RETURN_IF_ERROR(SyncDirectory(aside));
    KVORUM_RETURN_IF_ERROR(SyncDirectory(log_folder_));
  }
  return first_snapshot.empty()
             ? absl::OkStatus()
             : WriteIn(log_folder_, SnapshotFileName({Offset(0), Epoch(0)}), first_snapshot);
}

absl::Status SwitchDirectory::SetAside(const std::string& data_dir) const {
  if (::access(data_dir.c_str(), F_OK) != 0) {
    return errno == ENOENT ? absl::OkStatus() : ErrnoStatus("find", data_dir);
  }
  const std::string target = FreeNameAside(data_dir);
  if (::rename(data_dir.c_str(), target.c_str()) != 0) {
    return ErrnoStatus("rename", data_dir);
  }
  return SyncDirectory(std::filesystem::path(target).parent_path());
}

}  // namespace kvorum::kafka
