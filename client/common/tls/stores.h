#pragma once

#include <optional>
#include <string>
#include <vector>

// The credentials that Kafka's properties describe, as plain values. They contain passwords, so
// never print them.
namespace kvorum::tls {

// A key store or a trust store in the format JKS, PKCS 12 or PEM.
struct Store {
  std::string origin;  // the properties file and the key that name the store, for messages
  std::string path;    // empty if the store is inline or absent
  std::string text;    // the PEM text of an inline store
  std::string password;

  bool empty() const { return path.empty() && text.empty(); }
  // Compares everything but `origin`.
  bool operator==(const Store& other) const {
    return path == other.path && text == other.text && password == other.password;
  }
};

// The versions and cipher suites that TLS may use.
struct Limits {
  bool allows_tls12 = true;
  bool allows_tls13 = true;
  std::vector<std::string> suites = {};  // by their standard names; empty: OpenSSL's defaults

  bool operator==(const Limits&) const = default;
};

struct Stores {
  Store keys;
  std::string key_password;  // empty: the password of `keys`
  Store trusted;             // empty: the CAs of the operating system
  bool checks_host_names = true;
  std::string revocation_file = {};  // PEM revocation lists; empty: none
  Limits limits = {};

  bool operator==(const Stores&) const = default;
};

struct Login {
  std::string user;
  std::string password;
  std::string mechanism = "PLAIN";  // of SASL; gRPC ignores it

  bool operator==(const Login&) const = default;
};

// How a process connects to a listener that has one of Kafka's four security protocols.
struct Credentials {
  std::optional<Stores> stores;  // set for SSL and SASL_SSL
  std::optional<Login> login;    // set for SASL_PLAINTEXT and SASL_SSL

  bool operator==(const Credentials&) const = default;
};

}  // namespace kvorum::tls
