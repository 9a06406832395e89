#include <openssl/evp.h>

#include <cstdlib>

#include "gtest/gtest.h"

namespace kvorum::tls {
namespace {

bool OpenSslWorks() {
  unsigned char digest[EVP_MAX_MD_SIZE];
  return EVP_Q_digest(nullptr, "SHA256", nullptr, "", 0, digest, nullptr) == 1;
}

// The exit handler simulates a gRPC thread that is still connecting. It runs after any handler that
// OpenSSL registers.
TEST(ExitTest, OpenSslWorksUntilTheProcessIsGone) {
  ::testing::FLAGS_gtest_death_test_style = "threadsafe";  // runs in a fresh process
  const auto use_and_exit = [] {
    std::atexit([] { std::_Exit(OpenSslWorks() ? 0 : 1); });
    OpenSslWorks();
    std::exit(2);
  };
  EXPECT_EXIT(use_and_exit(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace kvorum::tls
