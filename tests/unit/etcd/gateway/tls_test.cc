#include "server/security/tls_context.h"
#include "tests/support/process.h"
#include "tests/support/read_file.h"
#include "tests/support/test_authority.h"
#include "tests/support/unusual_certificates.h"
#include "tests/unit/etcd/gateway/fixture.h"

namespace kvorum::etcd {
namespace {

constexpr std::string_view kBothProtocols = "\x08http/1.1\x02h2";
constexpr std::string_view kOnlyHttp1 = "\x08http/1.1";

std::string ProtocolOf(const TestSocket& socket) {
  const uint8_t* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(socket.tls(), &name, &size);
  return {name, name + size};
}

class TlsGatewayTest : public GatewayFixture {
 protected:
  TlsGatewayTest() {
    Reload();
    options_.certificates = folder_;
  }
  void Reload() { folder_->Look(std::chrono::system_clock::now()); }

  kvorum::testing::TemporaryDirectory directory_{"gateway"};
  kvorum::testing::TestAuthority authority_{directory_.path()};
  const std::string own_ = authority_.Give("server");
  const std::shared_ptr<CertificateFolder> folder_ =
      std::make_shared<CertificateFolder>(tls::FilesIn(own_), std::vector<std::string>());
};

TEST_F(TlsGatewayTest, ServesBothProtocolsWithAndWithoutAClientCertificate) {
  Http2Client alice(port());
  alice.socket().StartTls(kBothProtocols, authority_.Give("alice"));
  EXPECT_EQ(ProtocolOf(alice.socket()), "h2");
  EXPECT_EQ(EchoOf(alice.Call(kPutPath, Framed(PutOf("head")))), "|User:alice|127.0.0.1");
  const std::string large(1'500'000, 'x');
  EXPECT_TRUE(EchoOf(alice.Call(kPutPath, Framed(PutOf("k", large)))) == large);

  TestSocket anonymous(port());
  anonymous.StartTls(kOnlyHttp1);
  EXPECT_EQ(ProtocolOf(anonymous), "http/1.1");
  anonymous.Send(Post("/v3/kv/range", R"({"limit":10000})", kClose));
  EXPECT_TRUE(anonymous.ReceiveAll().ends_with("\"count\":\"10000\"}\r\n0\r\n\r\n"));
}

TEST_F(TlsGatewayTest, TheChainIsBuiltOnceUnlessTwoAuthoritiesShareAName) {
  const auto count_prepared_issuers = [&] {
    const std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context(SSL_CTX_new(TLS_method()));
    EXPECT_EQ(UseIdentity(context.get(), *folder_->identity()), "");
    STACK_OF(X509)* chain = nullptr;
    SSL_CTX_get0_chain_certs(context.get(), &chain);
    return chain == nullptr ? 0 : sk_X509_num(chain);
  };
  EXPECT_EQ(count_prepared_issuers(), 1);
  TestSocket client(port());
  client.StartTls(kOnlyHttp1);
  const std::vector<tls::Certificate> sent = PeerChainOf(client.tls());
  ASSERT_EQ(sent.size(), 2);
  EXPECT_TRUE(tls::AreSame(sent[0], folder_->identity()->leaf()));
  EXPECT_TRUE(tls::AreSame(sent[1], folder_->identity()->authorities.front()));

  kvorum::testing::AppendToAuthorities(own_, kvorum::testing::ReadFile(own_ + "/ca.crt"));
  Reload();
  EXPECT_EQ(count_prepared_issuers(), 0);
}

TEST_F(TlsGatewayTest, RefusesPlaintextAndForeignCertificates) {
  EXPECT_THAT(Get("/version"), Not(HasSubstr("etcdserver")));
  TestSocket stranger(port());
  stranger.StartTls(kOnlyHttp1, kvorum::testing::TestAuthority(directory_.path()).Give("mallory"));
  EXPECT_EQ(stranger.ReceiveAll(), "");
  EXPECT_TRUE(Eventually([&] { return server_->numbers().handshake_failures == 2; }));
}

TEST_F(TlsGatewayTest, ClosesAConnectionWithASilentOrDrippingHandshake) {
  options_.limits.head = kShortLimit;
  EXPECT_EQ(Exchange(""), "");
  TestSocket dripping(port());
  dripping.Send({"\x16\x03\x01\x3f\x00", 5});  // a record of 16,128 bytes
  EXPECT_TRUE(Eventually([&] { return !dripping.Send("x"); }));
  // Admission's later deadline would count these as failures.
  EXPECT_EQ(server_->numbers().handshake_failures, 0);
}

TEST_F(TlsGatewayTest, NewConnectionsUseARenewedCertificate) {
  Http2Client before(port());
  before.socket().StartTls(kBothProtocols);
  authority_.Give("server");
  Reload();
  TestSocket after(port());
  after.StartTls(kOnlyHttp1);
  EXPECT_NE(X509_cmp(SSL_get0_peer_certificate(before.socket().tls()),
                     SSL_get0_peer_certificate(after.tls())),
            0);
  EXPECT_EQ(StatusOf(before.Call(kPutPath, Framed(""))), "0: ");
}

TEST_F(TlsGatewayTest, AConnectionEndsWhenItsCertificateIsRevokedOrExpires) {
  const auto now = std::chrono::system_clock::now();
  const std::string stolen = authority_.Give("stolen");
  Http2Client revoked(port());
  revoked.socket().StartTls(kBothProtocols, stolen);
  EXPECT_EQ(StatusOf(revoked.Call(kPutPath, Framed(""))), "0: ");
  Http2Client expiring(port());
  expiring.socket().StartTls(
      kBothProtocols, authority_.Give("short", {.not_after = now + std::chrono::seconds(3)}));
  EXPECT_EQ(StatusOf(expiring.Call(kPutPath, Framed(""))), "0: ");

  kvorum::testing::AppendToAuthorities(
      own_, kvorum::testing::RevocationListOf(authority_.authority(),
                                              {kvorum::testing::ReadFile(stolen + "/tls.crt")}));
  Reload();
  EXPECT_FALSE(revoked.RunUntil([] { return false; }));
  EXPECT_FALSE(expiring.RunUntil([] { return false; }));
}

}  // namespace
}  // namespace kvorum::etcd
