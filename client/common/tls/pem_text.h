#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::tls {

// Removes what makes OpenSSL skip a block without an error: indentation, byte order marks, and a
// missing line break between two blocks. Concatenated files and YAML produce those.
std::string NormalizePem(std::string_view text);

// Returns the label of each block in `text`, such as "CERTIFICATE" or "X509 CRL".
std::vector<std::string> PemLabelsOf(std::string_view text);

}  // namespace kvorum::tls
