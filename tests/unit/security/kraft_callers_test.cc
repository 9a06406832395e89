#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "client/common/scram/scram.h"
#include "server/security/certificate_owner.h"
#include "server/security/password_check.h"
#include "tests/unit/rpc/peer_security_fixture.h"
#include "tests/unit/security/controller_files.h"

namespace kvorum::rpc {
namespace {

using ::testing::HasSubstr;

// Calls a controller that was started from KRaft's properties, as another controller would.
class KraftCallers : public PeerSecurityTest {
 protected:
  SecuritySettings Load(const std::string& protocol, const std::string& lines) const {
    return testing::LoadSecurity(directory_.path(), protocol, lines).value();
  }
  // Returns `settings` with the key store of `name`, which `issuer` signs.
  static SecuritySettings WithKeys(SecuritySettings settings, const std::string& name,
                                   const testing::TestAuthority& issuer) {
    const std::string folder = issuer.Give(name);
    testing::PemStoreLines(folder);
    settings.own.stores->keys.path = folder + "/keystore.pem";
    return settings;
  }
  static SecuritySettings WithLogin(SecuritySettings settings, std::optional<tls::Login> login) {
    settings.own.login = std::move(login);
    return settings;
  }

  const std::string stores_ = testing::PemStoreLines(authority_.Give("node"));
  const std::string sasl_ = testing::kPlainLines + testing::JaasLine();
  const std::string authorizer_ = testing::kAuthorizerLine;
  const testing::TemporaryDirectory other_directory_{"kraft-callers"};
  const testing::TestAuthority stranger_{other_directory_.path()};
};

TEST_F(KraftCallers, WithAnAuthorizerOnlyASuperUsersCertificateActsAsAController) {
  const SecuritySettings settings =
      Load("SSL", stores_ + authorizer_ +
                      "ssl.client.auth=required\nsuper.users=User:NODE\n"
                      "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/U\n");
  Listen(settings);
  EXPECT_TRUE(Ask(settings).ok());
  EXPECT_THAT(Ask(WithKeys(settings, "controller-2", authority_)).error_message(),
              HasSubstr("User:CONTROLLER-2 may not act as a controller"));
  EXPECT_FALSE(Ask(WithKeys(settings, "node", stranger_)).ok());
  EXPECT_FALSE(Ask(Load("PLAINTEXT", "")).ok());
  EXPECT_EQ(host_.questions, 1);
  EXPECT_FALSE(OwnerOfPrincipal("User:broker-1", settings).broker_id.has_value());
}

TEST_F(KraftCallers, ACertificateCountsOnlyIfTheListenerAsksForIt) {
  const SecuritySettings none = Load("SSL", stores_ + authorizer_ + "super.users=User:ANONYMOUS");
  Listen(none);
  EXPECT_TRUE(Ask(WithKeys(none, "other", stranger_)).ok());

  const SecuritySettings requested = Load("SSL", stores_ + "ssl.client.auth=requested");
  Listen(requested);
  EXPECT_TRUE(Ask(WithKeys(requested, "other", authority_)).ok());
  EXPECT_FALSE(Ask(WithKeys(requested, "other", stranger_)).ok());
}

TEST_F(KraftCallers, TheHostNameIsCheckedUnlessThatIsTurnedOff) {
  const SecuritySettings strict = Load("SSL", stores_);
  const SecuritySettings lax = Load("SSL", stores_ + "ssl.endpoint.identification.algorithm=");
  Listen(strict);
  EXPECT_TRUE(Ask(strict).ok());
  EXPECT_FALSE(Ask(strict, "other.example").ok());  // only the expected name changes
  EXPECT_TRUE(Ask(lax, "other.example").ok());
  Listen(WithKeys(strict, "node", stranger_));
  EXPECT_FALSE(Ask(lax).ok());
}

TEST_F(KraftCallers, SaslNeedsThePasswordAndForAControllerASuperUser) {
  for (const std::string protocol : {"SASL_PLAINTEXT", "SASL_SSL"}) {
    SCOPED_TRACE(protocol);
    const SecuritySettings settings =
        Load(protocol, stores_ + sasl_ + authorizer_ + "super.users=User:kafka;User:ANONYMOUS");
    const SecuritySettings alice = WithLogin(settings, tls::Login{"alice", "a-secret"});
    for (const ListenerKind kind : {ListenerKind::kControllers, ListenerKind::kClients}) {
      Listen(settings, kind);
      EXPECT_TRUE(Ask(settings).ok());
      EXPECT_EQ(Ask(alice).ok(), kind == ListenerKind::kClients);
      EXPECT_THAT(Ask(WithLogin(settings, std::nullopt)).error_message(),
                  HasSubstr("not authenticated"));
      for (const tls::Login& login : {tls::Login{"kafka", "a-secret"}, tls::Login{"kafka", ""},
                                      tls::Login{"ANONYMOUS", "k-secret"}}) {
        EXPECT_THAT(Ask(WithLogin(settings, login)).error_message(),
                    HasSubstr("authentication failed"));
      }
    }
  }
}

std::shared_ptr<const CredentialsImage> ScramUser(v1::ScramMechanism mechanism) {
  v1::UserScramCredentialRecord record;
  record.set_user("bob");
  record.set_mechanism(mechanism);
  record.set_salt("salt");
  record.set_iterations(4096);
  record.set_stored_key(DeriveScramKeys(mechanism, "b-secret", "salt", 4096).stored_key);
  auto users = std::make_shared<CredentialsImage>();
  users->Replay(record, Offset(1));
  return users;
}

TEST_F(KraftCallers, AScramPasswordNeedsTlsAndAnEnabledMechanismAndEndsWithItsCredential) {
  const tls::Login bob{"bob", "b-secret"};
  const TimePoint now;
  const SecuritySettings plaintext = Load("SASL_PLAINTEXT", sasl_);
  PasswordCheck without_tls(plaintext);
  without_tls.SetScramUsers(ScramUser(v1::SCRAM_MECHANISM_SHA_256));
  EXPECT_FALSE(without_tls.Check(bob, "a", now).ok());

  const SecuritySettings encrypted = Load("SASL_SSL", stores_ + sasl_);
  PasswordCheck check(encrypted);
  check.SetScramUsers(ScramUser(v1::SCRAM_MECHANISM_SHA_256));
  EXPECT_TRUE(check.Check(bob, "a", now).ok());
  EXPECT_FALSE(check.Check({"bob", "wrong"}, "b", now).ok());
  EXPECT_FALSE(check.Check(bob, "b", now).ok());
  EXPECT_TRUE(check.Check(bob, "a", now).ok());
  EXPECT_TRUE(check.Check(bob, "b", now + PasswordCheck::kFailureDelay).ok());
  check.SetScramUsers(ScramUser(v1::SCRAM_MECHANISM_SHA_512));
  EXPECT_FALSE(check.Check(bob, "a", now).ok());
}

}  // namespace
}  // namespace kvorum::rpc
