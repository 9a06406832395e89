#include "server/security/peer_chain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/support/unusual_certificates.h"

namespace kvorum::rpc {
namespace {

using std::chrono::days;
using ::testing::HasSubstr;

class PeerChainTest : public ::testing::Test {
 protected:
  void SetUp() override { folder_->Look(now_); }

  // Returns the certificate of a client of `issuer`, valid for `lifetime`.
  std::string Issue(const tls::IssuedCertificate& issuer, days lifetime = days(30)) const {
    return tls::Issue({.common_names = {"alice"}, .not_after = now_ + lifetime}, &issuer)
        .value.value()
        .certificate_pem;
  }
  PeerChain PeerOf(const std::string& pem) const {
    return {folder_, tls::ParseCertificates(pem).value.value(), tls::Role::kClient};
  }
  void Append(const std::string& pem) {
    testing::AppendToAuthorities(path_, pem);
    folder_->Look(now_);
    ASSERT_EQ(folder_->state().problem, "");
  }

  const testing::TemporaryDirectory directory_{"peer-chain"};
  const testing::TestAuthority authority_{directory_.path()};
  const std::string path_ = authority_.Give("controller-1");
  const std::shared_ptr<CertificateFolder> folder_ =
      std::make_shared<CertificateFolder>(tls::FilesIn(path_), std::vector<std::string>());
  const tls::Time now_ = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  const tls::IssuedCertificate& root_ = authority_.authority();
  const tls::IssuedCertificate middle_ = testing::IssueIntermediate(root_, now_ + days(2));
};

TEST_F(PeerChainTest, EndsWithTheFirstCertificateOfItsChain) {
  PeerChain direct = PeerOf(Issue(root_, days(1)));
  PeerChain below = PeerOf(Issue(middle_) + middle_.certificate_pem);
  EXPECT_EQ(direct.FindFault(now_), "");
  EXPECT_EQ(below.FindFault(now_), "");
  EXPECT_THAT(direct.FindFault(now_ + days(1)), HasSubstr("CN=alice is refused: it has expired"));
  EXPECT_EQ(below.FindFault(now_ + days(1)), "");
  EXPECT_THAT(below.FindFault(now_ + days(2)), HasSubstr("its issuer has expired"));
}

TEST_F(PeerChainTest, FollowsTheRevocationListEvenIfItIsOutdated) {
  const std::string stolen = Issue(root_);
  PeerChain thief = PeerOf(stolen);
  PeerChain owner = PeerOf(Issue(root_));
  EXPECT_EQ(thief.FindFault(now_), "");
  Append(testing::RevocationListOf(root_, {stolen}, now_ - days(1)));
  EXPECT_THAT(thief.FindFault(now_), HasSubstr("it has been revoked"));
  EXPECT_EQ(owner.FindFault(now_), "");
}

TEST_F(PeerChainTest, ARevokedIntermediateRevokesItsCertificatesEvenIfItIsTrusted) {
  PeerChain peer = PeerOf(Issue(middle_) + middle_.certificate_pem);
  Append(testing::RevocationListOf(root_, {middle_.certificate_pem}));
  EXPECT_THAT(peer.FindFault(now_), HasSubstr("its issuer CN=middle has been revoked"));
  Append(middle_.certificate_pem);
  EXPECT_THAT(peer.FindFault(now_), HasSubstr("its issuer CN=middle has been revoked"));
}

TEST_F(PeerChainTest, ACaRevokesNothingOfAnotherCaWithTheSameName) {
  const testing::TestAuthority namesake(directory_.path() + "/namesake");
  const std::string pem = Issue(root_);
  Append(namesake.authority().certificate_pem +
         testing::RevocationListOf(namesake.authority(), {pem}));
  EXPECT_EQ(PeerOf(pem).FindFault(now_), "");
}

TEST_F(PeerChainTest, EndsWhenItsCaIsRemoved) {
  const testing::TestAuthority other(directory_.path() + "/other");
  Append(other.authority().certificate_pem);
  PeerChain peer = PeerOf(Issue(other.authority()));
  EXPECT_EQ(peer.FindFault(now_), "");
  authority_.Give("controller-1");
  folder_->Look(now_);
  EXPECT_NE(peer.FindFault(now_), "");
}

TEST_F(PeerChainTest, AResumedSessionIsCheckedWithTheIntermediatesOfEarlierHandshakes) {
  PeerChains peers(folder_, tls::Role::kClient);
  const std::string leaf = Issue(middle_);
  EXPECT_THAT(peers.Admit(leaf, "", now_), HasSubstr("no trusted CA"));
  EXPECT_EQ(peers.Admit(leaf, middle_.certificate_pem, now_), "");
  EXPECT_EQ(peers.Admit(leaf, "", now_), "");
  EXPECT_EQ(peers.Admit(Issue(middle_), "", now_), "") << "as after the cache was cleared";
  EXPECT_THAT(peers.Admit(leaf, "", now_ + days(3)), HasSubstr("its issuer has expired"));
  EXPECT_NE(peers.Admit("", "", now_), "");
}

TEST_F(PeerChainTest, TheExpiryOfClientsCoversTheirIntermediates) {
  PeerChains peers(folder_, tls::Role::kClient);
  const std::string leaf = Issue(middle_);
  ASSERT_EQ(peers.Admit(leaf, middle_.certificate_pem, now_), "");
  peers.Find(leaf, now_);
  EXPECT_EQ(peers.FirstToExpire(now_).value().not_after, now_ + days(2));
  EXPECT_FALSE(peers.FirstToExpire(now_ + days(1)).has_value());
}

}  // namespace
}  // namespace kvorum::rpc
