#include "server/net/greeting.h"

#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <string>

namespace kvorum::rpc {
namespace {

// Returns the ClientHello that OpenSSL sends for a list of protocols in ALPN's format.
std::string ClientHello(const std::string& protocols) {
  SSL_CTX* context = SSL_CTX_new(TLS_client_method());
  SSL* session = SSL_new(context);
  BIO* sent = BIO_new(BIO_s_mem());
  SSL_set_bio(session, BIO_new(BIO_s_mem()), sent);
  SSL_set_tlsext_host_name(session, "h2");
  SSL_set_alpn_protos(session, reinterpret_cast<const unsigned char*>(protocols.data()),
                      static_cast<unsigned>(protocols.size()));
  SSL_connect(session);
  std::string hello(BIO_ctrl_pending(sent), '\0');
  BIO_read(sent, hello.data(), static_cast<int>(hello.size()));
  SSL_free(session);
  SSL_CTX_free(context);
  return hello;
}

TEST(GreetingTest, OnlyAClientHelloThatOffersH2IsHttp2) {
  EXPECT_TRUE(ReadGreeting(ClientHello("\x08grpc-exp\x02h2")).is_http2);
  for (const std::string protocols : {"", "\x03h2c"}) {
    const Greeting greeting = ReadGreeting(ClientHello(protocols));
    EXPECT_TRUE(greeting.is_tls && greeting.is_complete && !greeting.is_http2);
  }
}

TEST(GreetingTest, RecognizesAControllerByItsProtocolOrItsFirstSetting) {
  EXPECT_TRUE(ReadGreeting(ClientHello("\x02h2\x0bkvorum-peer")).is_peer);
  EXPECT_FALSE(ReadGreeting(ClientHello("\x02h2")).is_peer);
  const std::string start("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x06\x04\0\0\0\0\0", 33);
  EXPECT_TRUE(ReadGreeting(start + "\xf0\x4b").is_peer);
  EXPECT_FALSE(ReadGreeting(start + std::string("\0\x04", 2)).is_peer);
  EXPECT_FALSE(ReadGreeting(start + "\xf0").is_peer);
}

TEST(GreetingTest, WaitsForTheWholeRecord) {
  const std::string hello = ClientHello("\x02h2");
  for (size_t size = 0; size < hello.size(); ++size) {
    EXPECT_FALSE(ReadGreeting(hello.substr(0, size)).is_complete) << size;
  }
}

TEST(GreetingTest, WrongLengthsWithinTheRecordEndTheSearch) {
  const std::string hello = ClientHello("\x02h2");
  for (size_t at = 5; at < hello.size(); ++at) {
    std::string damaged = hello;
    damaged[at] = '\xff';
    EXPECT_TRUE(ReadGreeting(damaged).is_complete) << at;
  }
}

TEST(GreetingTest, TellsThePrefaceFromAKafkaFrame) {
  EXPECT_TRUE(ReadGreeting("PRI * HTTP/2.0").is_http2);
  EXPECT_FALSE(ReadGreeting("PR").is_complete);
  const Greeting kafka = ReadGreeting(std::string(1, '\0'));
  EXPECT_TRUE(kafka.is_complete && !kafka.is_http2 && !kafka.is_tls);
}

}  // namespace
}  // namespace kvorum::rpc
