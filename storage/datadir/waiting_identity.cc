#include "storage/datadir/waiting_identity.h"

#include <fmt/format.h>
#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "server/base/crc32c.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "storage/datadir/meta_properties.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

constexpr size_t kMaxFileBytes = 1024;
constexpr std::string_view kFileName = "waiting.properties";

std::string Encode(const ReplicaKey& replica) {
  std::string text = fmt::format(
      "# This controller waits to be told its cluster: `kvorumctl cluster init`.\n"
      "node.id={}\ndirectory.id={}\n",
      replica.node_id, replica.directory_id);
  text += fmt::format("crc32c={:08x}\n", Crc32c(text));
  return text;
}

// What stands behind `key` up to the end of its line.
std::string_view ValueOf(std::string_view text, std::string_view key) {
  const size_t at = text.find(key);
  if (at == std::string_view::npos) {
    return {};
  }
  text.remove_prefix(at + key.size());
  return text.substr(0, text.find('\n'));
}

std::optional<ReplicaKey> Decode(std::string_view text) {
  const std::string_view node = ValueOf(text, "\nnode.id=");
  const std::optional<Uuid> directory = Uuid::Parse(ValueOf(text, "\ndirectory.id="));
  int32_t node_id = -1;
  const auto [end, error] = std::from_chars(node.data(), node.data() + node.size(), node_id);
  if (error != std::errc() || end != node.data() + node.size() || !directory.has_value()) {
    return std::nullopt;
  }
  const ReplicaKey replica{NodeId(node_id), *directory};
  return Encode(replica) == text ? std::optional(replica) : std::nullopt;
}

// A new disk has nothing in it, or what its file system puts there.
absl::Status CheckIsEmpty(const std::string& data_dir) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(data_dir, error), end; !error && it != end;
       it.increment(error)) {
    const std::string name = it->path().filename().string();
    if (name != "lost+found" && name != std::string(kFileName) + ".tmp") {
      return RefusalError(
          RefusalCause::kNotFormatted,
          fmt::format("{} holds {} but no meta.properties, so it is neither formatted nor empty. "
                      "If it was a "
                      "data directory, restore meta.properties; otherwise name an empty directory",
                      data_dir, name));
    }
  }
  return error ? absl::UnavailableError(fmt::format("read {}: {}", data_dir, error.message()))
               : absl::OkStatus();
}

// NotFound if there is none.
absl::StatusOr<ReplicaKey> ReadIdentityOf(const std::string& data_dir, NodeId node_id) {
  const std::string path = WaitingIdentityPath(data_dir);
  KVORUM_ASSIGN_OR_RETURN(const std::string text, ReadSmallFile(path, kMaxFileBytes));
  const std::optional<ReplicaKey> replica = Decode(text);
  if (!replica.has_value()) {
    return absl::DataLossError(fmt::format(
        "{} was edited or is damaged; remove it if this node was not initialized yet", path));
  }
  if (replica->node_id != node_id) {
    return RefusalError(
        RefusalCause::kForeignDirectory,
        fmt::format(
            "node {} waits on {}, the configuration says node {}; correct node-id or data-dir",
            replica->node_id, data_dir, node_id));
  }
  return *replica;
}

absl::StatusOr<ReplicaKey> WriteIdentity(const std::string& data_dir, const ReplicaKey& fresh) {
  KVORUM_RETURN_IF_ERROR(WriteFileAtOnce(data_dir, WaitingIdentityPath(data_dir), Encode(fresh)));
  return fresh;
}

absl::StatusOr<ReplicaKey> ReadOrWrite(const std::string& data_dir, const ReplicaKey& fresh) {
  absl::StatusOr<ReplicaKey> replica = ReadIdentityOf(data_dir, fresh.node_id);
  if (!absl::IsNotFound(replica.status())) {
    return replica;
  }
  KVORUM_RETURN_IF_ERROR(CheckIsEmpty(data_dir));
  return WriteIdentity(data_dir, fresh);
}

}  // namespace

std::string WaitingIdentityPath(const std::string& data_dir) {
  return fmt::format("{}/{}", data_dir, kFileName);
}

absl::StatusOr<std::unique_ptr<WaitingIdentity>> WaitingIdentity::Take(const std::string& data_dir,
                                                                       NodeId node_id,
                                                                       const Uuid& fresh) {
  KVORUM_RETURN_IF_ERROR(CreateDataDirectory(data_dir));
  // Now, and not when a cluster was made that counts on this node.
  bool is_group_writable = false;
  KVORUM_RETURN_IF_ERROR(CheckDirectorySafety(data_dir, is_group_writable));
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<DirectoryLock> lock, DirectoryLock::Take(data_dir));
  KVORUM_ASSIGN_OR_RETURN(const ReplicaKey replica, ReadOrWrite(data_dir, {node_id, fresh}));
  return std::unique_ptr<WaitingIdentity>(
      new WaitingIdentity(WaitingIdentityPath(data_dir), std::move(lock), replica));
}

void WaitingIdentity::Remove() {
  // One that stays is ignored: meta.properties says more.
  ::unlink(path_.c_str());
}

absl::StatusOr<ReplicaKey> DrawNextIdentity(const std::string& data_dir, NodeId node_id,
                                            const Uuid& fresh) {
  absl::StatusOr<ReplicaKey> replica = ReadIdentityOf(data_dir, node_id);
  return absl::IsNotFound(replica.status()) ? WriteIdentity(data_dir, {node_id, fresh}) : replica;
}

absl::Status RemoveFormat(const std::string& data_dir) {
  const std::string path = MetaPropertiesPath(data_dir);
  if (::unlink(path.c_str()) != 0) {
    return ErrnoStatus("remove", path);
  }
  return SyncDirectory(data_dir);
}

}  // namespace kvorum
