#include "client/common/text/foreign_format.h"

#include <fmt/format.h>

#include <cstddef>

namespace kvorum {
namespace {

struct Compression {
  std::string_view magic;
  std::string_view program;
};

constexpr Compression kCompressions[] = {
    {"\x1f\x8b", "gzip"},
    {"\x1f\x9d", "compress"},
    {"\x28\xb5\x2f\xfd", "zstd"},
    {"\x50\x2a\x4d\x18", "zstd"},  // a skippable frame, which pzstd writes first
    {"\xfd\x37zXZ", "xz"},
    {std::string_view("\x5d\0\0", 3), "lzma"},
    {"BZh", "bzip2"},
    {"\x04\x22\x4d\x18", "lz4"},
    {"LZIP", "lzip"},
    {"\x89LZO", "lzop"},
};

struct Container {
  size_t offset;
  std::string_view magic;
  std::string_view message;
};

constexpr Container kContainers[] = {
    {0, "PK\x03\x04", "is a compressed zip archive. Extract it first"},
    {0, "7z\xbc\xaf", "is a compressed 7z archive. Extract it first"},
    {257, "ustar", "is a tar archive. Extract it first"},
    {0, "age-encryption.org/", "is encrypted with age. Decrypt it first"},
    {0, "-----BEGIN PGP", "is encrypted with PGP. Decrypt it first"},
    {0, "Salted__", "is encrypted with OpenSSL. Decrypt it first"},
};

}  // namespace

std::optional<std::string> DescribeForeignFormat(std::string_view start) {
  for (const auto& [magic, program] : kCompressions) {
    if (start.starts_with(magic)) {
      return fmt::format(
          "is compressed with {0}. Pipe it through `{0} -dc` and use - as the file name", program);
    }
  }
  for (const auto& [offset, magic, message] : kContainers) {
    if (start.size() > offset && start.substr(offset).starts_with(magic)) {
      return std::string(message);
    }
  }
  return std::nullopt;
}

}  // namespace kvorum
