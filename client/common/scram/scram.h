#pragma once

#include <cstdint>
#include <string>

#include "kvorum/v1/record.pb.h"

namespace kvorum {

// What a server stores of a password (RFC 5802 "3. SCRAM Algorithm Overview").
struct ScramKeys {
  std::string stored_key;
  std::string server_key;
};

// REQUIRES: a known mechanism, iterations > 0. The password as its UTF-8 bytes, as Kafka does.
ScramKeys DeriveScramKeys(v1::ScramMechanism mechanism, const std::string& password,
                          const std::string& salt, int32_t iterations);

// The same from the salted password, which is what Kafka's admin clients send.
ScramKeys KeysOfSaltedPassword(v1::ScramMechanism mechanism, const std::string& salted);

// The server's checks of a login. They compare in constant time. `transcript` is the AuthMessage of
// RFC 5802.
bool IsScramPassword(const v1::UserScramCredentialRecord& stored, const std::string& password);
bool IsScramProof(const v1::UserScramCredentialRecord& stored, const std::string& transcript,
                  const std::string& proof);
std::string ScramServerSignature(const v1::UserScramCredentialRecord& stored,
                                 const std::string& transcript);
// Returns the 32 bytes of the HMAC-SHA-256 of `text`.
std::string HmacSha256(const std::string& key, const std::string& text);
// Compares two passwords in a time that depends only on their lengths.
bool IsSamePassword(const std::string& expected, const std::string& given);

// The client's side of a login: its proof, and the signature that it expects from the server.
struct ScramAnswer {
  std::string proof;
  std::string server_signature;
};
ScramAnswer AnswerScram(v1::ScramMechanism mechanism, const std::string& password,
                        const std::string& salt, int32_t iterations, const std::string& transcript);

// 16 bytes from the system's generator; empty: it has none to give.
std::string DrawSalt();

}  // namespace kvorum
