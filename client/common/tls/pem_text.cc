#include "client/common/tls/pem_text.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace kvorum::tls {

std::string NormalizePem(std::string_view text) {
  std::string plain = absl::StrReplaceAll(std::string(text), {{"\xef\xbb\xbf", ""}});
  absl::StrReplaceAll({{"----------BEGIN ", "-----\n-----BEGIN "}}, &plain);
  std::vector<std::string> lines = absl::StrSplit(plain, '\n');
  for (std::string& line : lines) {
    absl::StripLeadingAsciiWhitespace(&line);
  }
  return absl::StrJoin(lines, "\n");
}

std::vector<std::string> PemLabelsOf(std::string_view text) {
  constexpr std::string_view kStart = "-----BEGIN ";
  const std::vector<std::string> lines = absl::StrSplit(NormalizePem(text), '\n');
  std::vector<std::string> labels;
  for (const std::string& line : lines) {
    if (line.starts_with(kStart)) {
      labels.push_back(line.substr(kStart.size(), line.find("-----", 1) - kStart.size()));
    }
  }
  return labels;
}

}  // namespace kvorum::tls
