#include "server/security/certificate_folder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/support/process.h"
#include "tests/support/read_file.h"
#include "tests/support/test_authority.h"

namespace kvorum::rpc {
namespace {

using std::chrono::system_clock;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

using ::kvorum::testing::ReadFile;

class CertificateFolderTest : public ::testing::Test {
 protected:
  std::string Certificate() const { return ReadFile(folder_.published().certificate); }

  const testing::TemporaryDirectory directory_{"certificates"};
  const testing::TestAuthority authority_{directory_.path()};
  const tls::IdentityFiles files_ = tls::FilesIn(authority_.Give("controller-1"));
  CertificateFolder folder_{files_, {"localhost"}};
};

TEST_F(CertificateFolderTest, PublishesWhatFitsTogether) {
  folder_.Look(system_clock::now());
  EXPECT_EQ(folder_.state().problem, "");
  EXPECT_THAT(Certificate(), StartsWith(ReadFile(files_.certificate)));
  EXPECT_THAT(ReadFile(folder_.published().key), EndsWith(ReadFile(files_.key)));
  EXPECT_EQ(ReadFile(folder_.published().authorities), ReadFile(files_.authorities));
}

TEST_F(CertificateFolderTest, UsesTheLastGoodOnesWhileOneFileIsBehind) {
  folder_.Look(system_clock::now());
  const std::string before = Certificate();
  const std::string old_key = ReadFile(files_.key);
  authority_.Give("controller-1");
  const std::string new_key = ReadFile(files_.key);
  ASSERT_EQ(tls::SaveText(files_.key, old_key, /*is_secret=*/true), "");
  folder_.Look(system_clock::now());
  EXPECT_THAT(folder_.state().problem, HasSubstr(files_.key));
  EXPECT_EQ(Certificate(), before);
  ASSERT_EQ(tls::SaveText(files_.key, new_key, /*is_secret=*/true), "");
  folder_.Look(system_clock::now());
  EXPECT_EQ(folder_.state().problem, "");
  EXPECT_NE(Certificate(), before);
}

TEST_F(CertificateFolderTest, DoesNotReplaceAGoodOneByOneThatOthersRefuse) {
  folder_.Look(system_clock::now());
  const std::string before = Certificate();
  authority_.Give("controller-1", {.for_clients = false});
  folder_.Look(system_clock::now());
  EXPECT_THAT(folder_.state().problem, HasSubstr("client auth"));
  EXPECT_EQ(Certificate(), before);
}

TEST_F(CertificateFolderTest, SaysWhenTheyEnd) {
  folder_.Look(system_clock::now());
  const auto later = system_clock::now() + std::chrono::days(100);
  EXPECT_LT(folder_.state().own->not_after, later);
  folder_.Look(later);
  EXPECT_THAT(folder_.state().problem, HasSubstr("expired"));
}

TEST_F(CertificateFolderTest, HasNothingToOfferWithoutFiles) {
  CertificateFolder empty(tls::FilesIn(directory_.path() + "/nowhere"), {});
  empty.Look(system_clock::now());
  EXPECT_FALSE(empty.state().own.has_value());
  EXPECT_THAT(empty.state().problem, HasSubstr("nowhere/tls.crt"));
}

}  // namespace
}  // namespace kvorum::rpc
