// Tests which new files a CertificateFolder accepts, and how it reports them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "server/security/certificate_folder.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/support/unusual_certificates.h"

namespace kvorum::rpc {
namespace {

using std::chrono::days;
using ::testing::HasSubstr;

class RenewalTest : public ::testing::Test {
 protected:
  void SetUp() override { ExpectTaken(); }

  void ExpectTaken() {
    const auto before = folder_.identity();
    folder_.Look(now_);
    EXPECT_EQ(folder_.state().problem, "");
    EXPECT_NE(folder_.identity(), before);
  }
  void ExpectRefused(const std::string& why) {
    const auto before = folder_.identity();
    folder_.Look(now_);
    EXPECT_THAT(folder_.state().problem, HasSubstr(why));
    EXPECT_EQ(folder_.identity(), before);
  }

  const testing::TemporaryDirectory directory_{"renewal"};
  const testing::TestAuthority authority_{directory_.path()};
  const std::string path_ = authority_.Give("controller-1");
  CertificateFolder folder_{
      tls::FilesIn(path_), {"localhost"}, [](const tls::Certificate& certificate) {
        return certificate.subject == "CN=controller-1" ? "" : "it names another node";
      }};
  tls::Time now_ = std::chrono::system_clock::now();
};

TEST_F(RenewalTest, RefusesWhatTlsCannotUse) {
  testing::Reissue(path_, authority_.authority(), "P-256", "SHA1");
  ExpectRefused("too weak); its chain needs");
  testing::Reissue(path_, authority_.authority(), "RSA-1024");
  ExpectRefused("TLS cannot use this certificate (ee key too small)");
  // OpenSSL loads this key, and only a handshake shows that TLS has no signature scheme for it.
  testing::Reissue(path_, authority_.authority(), "secp256k1");
  ExpectRefused("TLS cannot use this certificate");
  testing::Reissue(path_, authority_.authority(), "RSA-2048");
  ExpectTaken();
}

TEST_F(RenewalTest, UnusableFilesReplaceNeitherFaultyOnesNorNone) {
  now_ += days(100);
  testing::Reissue(path_, authority_.authority(), "P-256", "SHA1");
  ExpectRefused("TLS cannot use");
  CertificateFolder first(tls::FilesIn(path_), {});
  first.Look(now_);
  EXPECT_EQ(first.identity(), nullptr);
}

TEST_F(RenewalTest, RefusesToLoseTheHostOrTheRole) {
  authority_.Give("controller-1", {.dns_names = {"elsewhere.test"}});
  ExpectRefused("does not name the advertised host localhost");
  authority_.Give("controller-1", {.common_names = {"controller-2"}});
  ExpectRefused("it names another node");
}

TEST_F(RenewalTest, AHostThatWasNeverCoveredDoesNotBlockRenewal) {
  CertificateFolder other(tls::FilesIn(path_), {"never.test"});
  other.Look(now_);
  const auto before = other.identity();
  authority_.Give("controller-1");
  other.Look(now_);
  EXPECT_EQ(other.state().problem, "");
  EXPECT_NE(other.identity(), before);
}

TEST_F(RenewalTest, AServerOnlyFolderNeedsNoClientUsage) {
  authority_.Give("controller-1", {.for_clients = false});
  CertificateFolder other(tls::FilesIn(path_), {}, nullptr, CertificateFolder::Use::kServerOnly);
  other.Look(now_);
  EXPECT_EQ(other.state().problem, "");
}

TEST_F(RenewalTest, AServerOnlyFolderNeedNotTrustItsOwnAuthority) {
  const testing::TemporaryDirectory elsewhere("brokers");
  tls::IdentityFiles files = tls::FilesIn(path_);
  files.authorities =
      tls::FilesIn(testing::TestAuthority(elsewhere.path()).Give("broker-1")).authorities;
  CertificateFolder other(files, {}, nullptr, CertificateFolder::Use::kServerOnly);
  other.Look(now_);
  EXPECT_EQ(other.state().problem, "");
  other.Look(now_ + days(36'500));
  EXPECT_THAT(other.state().problem, HasSubstr("will refuse"));
}

TEST_F(RenewalTest, PublishesOnlyTheCheckedKeyAndCertificates) {
  const std::string stale_key = folder_.identity()->key_pem;
  authority_.Give("controller-1");
  const tls::Identity clean = tls::ReadIdentity(tls::FilesIn(path_)).value.value();
  const std::string mark = "\xef\xbb\xbf";
  ASSERT_EQ(tls::SaveIdentity(path_, {clean.certificate_pem + stale_key, mark + clean.key_pem},
                              "# CAs\n" + mark + clean.authorities_pem),
            "");
  ExpectTaken();
  std::ifstream published(folder_.published().key);
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(published), {}),
            clean.certificate_pem + clean.key_pem);
}

TEST_F(RenewalTest, ReportsTheExpiryOfIntermediatesAndRevocationLists) {
  EXPECT_FALSE(folder_.state().intermediate.has_value());
  EXPECT_FALSE(folder_.state().revocation_list.has_value());
  const auto second = std::chrono::floor<std::chrono::seconds>(now_);
  const auto middle = testing::IssueIntermediate(authority_.authority(), second + days(2));
  testing::GiveBelow(path_, "controller-1", middle);
  testing::AppendToAuthorities(
      path_, testing::RevocationListOf(authority_.authority(), {}, second + days(5)) +
                 testing::RevocationListOf(middle, {}, second + days(3)));
  ExpectTaken();
  EXPECT_EQ(folder_.state().intermediate.value().not_after, second + days(2));
  EXPECT_EQ(folder_.state().revocation_list.value().not_after, second + days(3));
}

TEST_F(RenewalTest, TheListOfARetiredCaIsNoError) {
  const testing::TestAuthority namesake(directory_.path() + "/namesake");
  authority_.Give("controller-1");
  testing::AppendToAuthorities(path_, testing::RevocationListOf(namesake.authority(), {}));
  ExpectTaken();
}

TEST_F(RenewalTest, ADamagedRevocationListIsAnError) {
  const std::string list = testing::RevocationListOf(authority_.authority(), {});
  for (const auto& [text, why] :
       {std::pair<std::string, std::string>(list.substr(0, 30) + list.substr(34),
                                            "revocation list 1 is damaged"),
        {"\x30\x82\x01\x06\x08", "binary data"}}) {
    authority_.Give("controller-1");
    testing::AppendToAuthorities(path_, text);
    ExpectRefused(why);
  }
}

TEST_F(RenewalTest, WarnsOfKeyTypesThatCommonClientsLack) {
  for (const std::string type : {"P-256", "P-384", "RSA-2048", "P-521", "ED25519"}) {
    testing::Reissue(path_, authority_.authority(), type);
    ExpectTaken();
    const std::string warning = tls::FindKeyWarning(folder_.identity()->leaf());
    if (type == "P-521" || type == "ED25519") {
      EXPECT_THAT(warning, HasSubstr(type));
    } else {
      EXPECT_EQ(warning, "");
    }
  }
}

}  // namespace
}  // namespace kvorum::rpc
