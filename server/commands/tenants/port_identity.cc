#include "server/commands/tenants/port_identity.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "server/base/errors.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::tenants {
namespace {

constexpr size_t kMaxAdvertisedUrls = 16;
constexpr size_t kMaxCertificateNameBytes = 63;

bool IsHostOrFileCharacter(char c) {
  return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
}

// The name becomes part of a path on every controller.
bool IsValidCertificateName(std::string_view name) {
  return name.size() <= kMaxCertificateNameBytes && !name.starts_with('.') &&
         std::ranges::all_of(name, IsHostOrFileCharacter);
}

bool IsValidAdvertisedUrl(std::string_view url) {
  constexpr size_t kMaxHostBytes = 253;
  if (!url.starts_with("http://") && !url.starts_with("https://")) {
    return false;
  }
  url.remove_prefix(url.find("//") + 2);
  const size_t colon = url.rfind(':');
  if (colon == std::string_view::npos) {
    return false;
  }
  const std::string_view host = url.substr(0, colon);
  const std::string digits(url.substr(colon + 1));
  const auto is_of_ipv6 = [](char c) { return absl::ascii_isxdigit(c) || c == ':' || c == '.'; };
  const bool is_ipv6 = host.size() > 2 && host.starts_with('[') && host.ends_with(']') &&
                       std::ranges::all_of(host.substr(1, host.size() - 2), is_of_ipv6);
  int32_t port = 0;
  return !host.empty() && host.size() <= kMaxHostBytes &&
         (is_ipv6 || std::ranges::all_of(host, IsHostOrFileCharacter)) &&
         absl::SimpleAtoi(digits, &port) && std::to_string(port) == digits && port > 0 &&
         port <= UINT16_MAX;
}

std::string AdvertisedUrlsText(const v1::TenantRecord& record) {
  return fmt::format("{}", fmt::join(record.advertised_urls(), ","));
}

absl::Status SetAdvertisedUrls(const std::string& text, v1::TenantRecord& record) {
  record.clear_advertised_urls();
  if (text.empty()) {
    return absl::OkStatus();
  }
  const std::vector<std::string> urls =
      absl::StrSplit(text, absl::MaxSplits(',', kMaxAdvertisedUrls));
  if (urls.size() > kMaxAdvertisedUrls) {
    return InvalidRequest(fmt::format("a port advertises at most {} URLs", kMaxAdvertisedUrls));
  }
  for (const std::string& url : urls) {
    if (!IsValidAdvertisedUrl(url)) {
      return InvalidRequest(
          fmt::format("the advertised URL {} is invalid; use https://HOST:PORT or http://HOST:PORT",
                      ShownText(url)));
    }
    record.add_advertised_urls(url);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ChangePortIdentity(const v1::TenantPort& request, v1::TenantRecord& record,
                                std::vector<std::string>& effects) {
  if (const std::string& name = request.server_certificate();
      request.has_server_certificate() && name != record.server_certificate()) {
    if (!IsValidCertificateName(name)) {
      return InvalidRequest(fmt::format(
          "the server certificate {} is invalid; name a subdirectory of "
          "etcd-certificates-directory, with up to {} letters, digits, '.', '_' and '-'",
          ShownText(name), kMaxCertificateNameBytes));
    }
    record.set_server_certificate(name);
    effects.push_back(name.empty() ? "remove the server certificate"
                                   : "server certificate " + name);
  }
  if (const std::string& urls = request.advertised_urls();
      request.has_advertised_urls() && urls != AdvertisedUrlsText(record)) {
    effects.emplace_back(urls.empty() ? "remove the advertised URLs" : "set advertised URLs");
    return SetAdvertisedUrls(urls, record);
  }
  return absl::OkStatus();
}

void DescribePortIdentity(const v1::TenantRecord& record, v1::TenantPort& port) {
  port.set_server_certificate(record.server_certificate());
  port.set_advertised_urls(AdvertisedUrlsText(record));
}

absl::Status CheckPortCanBeServed(const CommandPolicy& policy, const v1::TenantRecord& before,
                                  const v1::TenantRecord& after) {
  const bool sets_certificate = !after.server_certificate().empty() &&
                                after.server_certificate() != before.server_certificate();
  if (policy.is_etcd_plaintext &&
      (sets_certificate || (after.requires_certificate() && !before.requires_certificate()))) {
    return InvalidRequest(
        "the etcd listener has no TLS, so no client could connect to a port with a server "
        "certificate or with required certificates; give the controllers a tls-directory first");
  }
  const auto is_plaintext = [](const std::string& url) { return url.starts_with("http://"); };
  if (!policy.is_etcd_plaintext && AdvertisedUrlsText(after) != AdvertisedUrlsText(before) &&
      std::ranges::any_of(after.advertised_urls(), is_plaintext)) {
    return InvalidRequest(
        "the leader serves no plaintext on etcd-listener, so clients of an http:// URL could not "
        "connect; use https://, or set etcd-tls-directory to off");
  }
  if (sets_certificate && !policy.has_etcd_certificates) {
    return InvalidRequest(
        "the controllers have no directory for the certificates of ports; set "
        "etcd-certificates-directory on each of them");
  }
  return absl::OkStatus();
}

}  // namespace kvorum::tenants
