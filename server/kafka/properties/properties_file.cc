#include "server/kafka/properties/properties_file.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::kafka {
namespace {

constexpr size_t kMaxPropertiesBytes = size_t{1} << 20;
constexpr size_t kMaxPropertyCount = 10'000;

}  // namespace

absl::Status Unreadable(const std::filesystem::path& path, std::string_view why) {
  return absl::UnavailableError(fmt::format("cannot read {}: {}", path.string(), why));
}

absl::StatusOr<std::string> DecodeFile(const std::filesystem::path& path, std::string_view bytes,
                                       TextEncoding encoding) {
  Reading<std::string> text = DecodeText(bytes, encoding);
  if (!text.value.has_value()) {
    return InvalidRequest(fmt::format("cannot read {}: {}", path.string(), text.why));
  }
  return *std::move(text.value);
}

absl::StatusOr<std::string> ReadWholeFile(const std::filesystem::path& path, size_t max_bytes) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rbe"),
                                                             &std::fclose);
  if (file == nullptr) {
    return Unreadable(path, std::strerror(errno));
  }
  std::string bytes;
  std::string piece(size_t{256} << 10, '\0');
  while (std::feof(file.get()) == 0) {
    bytes.append(piece, 0, std::fread(piece.data(), 1, piece.size(), file.get()));
    if (std::ferror(file.get()) != 0) {
      return Unreadable(path, std::strerror(errno));
    }
    if (bytes.size() > max_bytes) {
      return Unreadable(path, fmt::format("it is larger than {} MiB", max_bytes >> 20));
    }
  }
  return bytes;
}

absl::StatusOr<Properties> ReadPropertiesFile(const std::filesystem::path& path) {
  KVORUM_ASSIGN_OR_RETURN(const std::string bytes, ReadWholeFile(path, kMaxPropertiesBytes));
  KVORUM_ASSIGN_OR_RETURN(const std::string text, DecodeFile(path, bytes, TextEncoding::kLatin1));
  Properties properties = ParseProperties(text);
  if (properties.size() > kMaxPropertyCount) {
    return Unreadable(path, "it has more than 10,000 properties");
  }
  return properties;
}

}  // namespace kvorum::kafka
