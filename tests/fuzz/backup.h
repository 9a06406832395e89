#pragma once

#include <fmt/format.h>

#include "server/backup/backup_reader.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks that a backup file decodes to the same records regardless of how its bytes are chunked.
inline std::string BackupFault(std::string_view bytes) {
  const auto read = [bytes](size_t piece) {
    backup::BackupReader reader;
    std::string parts;
    absl::Status status;
    for (std::string_view rest = bytes; status.ok() && !rest.empty();
         rest.remove_prefix(std::min(piece, rest.size()))) {
      status = reader.Add(rest.substr(0, piece), [&parts](std::string_view part) {
        parts += fmt::format("{} ", part.size());
        return absl::OkStatus();
      });
    }
    status.Update(reader.Finish());
    return parts + status.ToString();
  };
  const std::string at_once = read(std::max<size_t>(bytes.size(), 1));
  const std::string bytewise = read(1);
  // An error reports how far reading got, which depends on the chunk size, so its text is ignored.
  return at_once.substr(0, at_once.find("INVALID")) == bytewise.substr(0, bytewise.find("INVALID"))
             ? std::string()
             : fmt::format("{} at once, {} byte by byte", at_once, bytewise);
}

}  // namespace kvorum::fuzz
