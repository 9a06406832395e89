#include "server/kafka/properties/small_file.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <fstream>

#include "server/base/errors.h"
#include "server/config/config_loader.h"

namespace kvorum::kafka {

absl::StatusOr<std::string> ReadSmallFile(const std::filesystem::path& path) {
  std::string bytes(kMaxConfigFileBytes + 1, '\0');
  std::ifstream file(path, std::ios::binary);
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.eof()) {
    return InvalidRequest(
        fmt::format("cannot read {}: {}", path.string(),
                    file.good() ? "it is larger than 1 MiB" : std::strerror(errno)));
  }
  bytes.resize(static_cast<size_t>(file.gcount()));
  return bytes;
}

}  // namespace kvorum::kafka
