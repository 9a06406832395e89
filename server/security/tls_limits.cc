#include "server/security/tls_limits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/conf.h>

#include <algorithm>
#include <cstdlib>

#include "server/base/errors.h"
#include "server/security/tls_context.h"

namespace kvorum {
namespace {

absl::Status SetOpenSslDefaults(const std::string& lines) {
  const std::string text =
      "openssl_conf=init\n[init]\nssl_conf=ssl\n[ssl]\nsystem_default=limits\n[limits]\n" + lines;
  OPENSSL_init_ssl(0,
                   nullptr);  // loads the system's file, which would otherwise come later and win
  const std::unique_ptr<CONF, tls::Freer<&NCONF_free>> file(NCONF_new(nullptr));
  return NCONF_load_bio(file.get(), tls::ReaderOf(text).get(), nullptr) > 0 &&
                 CONF_modules_load(file.get(), nullptr, 0) > 0
             ? absl::OkStatus()
             : InvalidRequest("OpenSSL refuses ssl.cipher.suites or ssl.enabled.protocols: " +
                              TakeTlsError());
}

// Limits in the syntax of OpenSSL's configuration.
struct OpenSslLimits {
  std::string protocols;
  std::string tls12_suites;  // empty: the default
  std::string tls13_suites;  // likewise
  bool suits_grpc = false;
};

OpenSslLimits Translate(const tls::Limits& limits) {
  std::vector<std::string_view> for_tls12;
  std::vector<std::string_view> for_tls13;
  for (const std::string& suite : limits.suites) {
    const std::string_view name = OPENSSL_cipher_name(suite.c_str());
    // Java disables the suites without encryption or authentication, even if they are listed.
    if (name != "(NONE)" && !suite.ends_with("_SCSV") &&
        suite.find("_NULL_") == std::string::npos && suite.find("_anon_") == std::string::npos) {
      (suite.find("_WITH_") == std::string::npos ? for_tls13 : for_tls12).push_back(name);
    }
  }
  const bool has_tls12 = limits.allows_tls12 && (limits.suites.empty() || !for_tls12.empty());
  const bool has_tls13 = limits.allows_tls13 && (limits.suites.empty() || !for_tls13.empty());
  const bool suits_grpc =
      limits.suites.empty() || std::ranges::any_of(for_tls12, [](std::string_view name) {
        return name.starts_with("ECDHE-") && name.find("-GCM-") != std::string_view::npos;
      });
  return {.protocols =
              fmt::format("-ALL{}{}", has_tls12 ? ",TLSv1.2" : "", has_tls13 ? ",TLSv1.3" : ""),
          .tls12_suites = fmt::format("{}", fmt::join(for_tls12, ":")),
          .tls13_suites = fmt::format("{}", fmt::join(for_tls13, ":")),
          .suits_grpc = has_tls13 || (has_tls12 && suits_grpc)};
}

}  // namespace

absl::Status LimitTlsOfProcess(const tls::Limits& limits) {
  if (limits == tls::Limits()) {
    return absl::OkStatus();
  }
  const OpenSslLimits values = Translate(limits);
  if (!values.suits_grpc) {
    return InvalidRequest(
        "ssl.cipher.suites and ssl.enabled.protocols leave no suite that kvorumctl can use. Allow "
        "a suite of TLS 1.3, or one with ECDHE and AES-GCM");
  }
  std::string lines = fmt::format("Protocol={}\n", values.protocols);
  if (!values.tls13_suites.empty()) {
    lines += fmt::format("Ciphersuites={}\n", values.tls13_suites);
  }
  if (const std::string& list = values.tls12_suites; !list.empty()) {
    lines += fmt::format("CipherString={}\n", list);
    ::setenv("GRPC_SSL_CIPHER_SUITES", list.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  }
  return SetOpenSslDefaults(lines);
}

bool LimitTlsOfClient(const tls::Limits& limits, SSL_CTX* context) {
  const OpenSslLimits values = Translate(limits);
  const std::unique_ptr<SSL_CONF_CTX, tls::Freer<&SSL_CONF_CTX_free>> commands(SSL_CONF_CTX_new());
  SSL_CONF_CTX_set_flags(commands.get(), SSL_CONF_FLAG_FILE | SSL_CONF_FLAG_CLIENT);
  SSL_CONF_CTX_set_ssl_ctx(commands.get(), context);
  const auto set = [&commands](const char* name, const std::string& value, const char* fallback) {
    return SSL_CONF_cmd(commands.get(), name, value.empty() ? fallback : value.c_str()) > 0;
  };
  return set("Protocol", values.protocols, "") &&
         set("CipherString", values.tls12_suites, OSSL_default_cipher_list()) &&
         set("Ciphersuites", values.tls13_suites, OSSL_default_ciphersuites());
}

}  // namespace kvorum
