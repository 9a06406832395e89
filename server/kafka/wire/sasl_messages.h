#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The messages that carry a SASL exchange or a forwarded principal.
namespace kvorum::kafka {

struct SaslHandshakeResponse {
  int16_t error_code = 0;
  std::vector<std::string> mechanisms;

  static void Fields(auto& m, auto& io) { io(m.error_code, m.mechanisms); }
};

// Version 0 is left out, because it is followed by tokens without a request header.
struct SaslHandshakeRequest {
  static constexpr Api kApi{17, "SaslHandshake", 1, 1, INT16_MAX};
  using Response = SaslHandshakeResponse;

  std::string mechanism;

  static void Fields(auto& m, auto& io) { io(m.mechanism); }
};

struct SaslAuthenticateResponse {
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  Bytes token;
  int64_t session_lifetime_ms = 0;  // 0: the client never has to authenticate again

  static void Fields(auto& m, auto& io) {
    io(m.error_code, m.error_message, m.token);
    io.Since(1, m.session_lifetime_ms);
  }
};

struct SaslAuthenticateRequest {
  static constexpr Api kApi{36, "SaslAuthenticate", 0, 2, 2};
  using Response = SaslAuthenticateResponse;

  Bytes token;

  static void Fields(auto& m, auto& io) { io(m.token); }
};

// The principal in an Envelope, as Kafka's default principal builder encodes it.
struct ForwardedPrincipal {
  int16_t version = 0;
  std::string type;
  std::string name;
  bool used_delegation_token = false;

  static void Fields(auto& m, auto& io) { io(m.version, m.type, m.name, m.used_delegation_token); }
};

}  // namespace kvorum::kafka
