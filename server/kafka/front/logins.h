#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/kafka/front/call.h"
#include "server/kafka/front/sasl_tokens.h"
#include "server/kafka/wire/sasl_messages.h"

namespace kvorum::kafka {

// Tracks who is at the other end of each connection, and runs the SASL exchanges. Passwords of both
// PLAIN and SCRAM are checked against the stored SCRAM credentials, unless the listener follows
// KRaft, where PLAIN has its own users. Owned by Front.
class Logins {
 public:
  struct Peer {
    std::string address;
    CallerPtr caller;             // null before authentication, and always on an insecure listener
    bool acts_as_broker = false;  // it has fetched, or reported on a broker or its partitions
  };

  // `host` is null on an insecure listener.
  Logins(const ClusterState& state, LoginHost* host) : state_(state), host_(host) {}

  void OnConnected(ConnectionId connection, const Origin& origin);
  void OnClosed(ConnectionId connection) { logins_.erase(connection); }
  // REQUIRES: the connection is open.
  Peer& PeerOf(ConnectionId connection) { return logins_.at(connection).peer; }
  const Peer& PeerOf(ConnectionId connection) const { return logins_.at(connection).peer; }
  // Fixes the principal of the connection, so that a later SASL handshake is refused.
  void Settle(ConnectionId connection) { logins_.at(connection).stage = Stage::kDone; }

  void Handle(const ExchangePtr<SaslHandshakeRequest>& call);
  void Handle(const ExchangePtr<SaslAuthenticateRequest>& call);

  // Returns why the current metadata no longer admits the connection, or an empty string.
  std::string WhyRevoked(ConnectionId connection) const;
  std::vector<ConnectionId> connections() const;

 private:
  using Credential = std::shared_ptr<const v1::UserScramCredentialRecord>;
  using Authentication = ExchangePtr<SaslAuthenticateRequest>;
  enum class Stage { kNew, kFirstToken, kFinalToken, kDone };

  struct Login {
    Peer peer;
    Stage stage = Stage::kNew;
    std::string user;                                                // empty without SASL
    v1::ScramMechanism mechanism = v1::SCRAM_MECHANISM_UNSPECIFIED;  // unspecified for PLAIN
    ScramFirstToken client_first;
    std::string server_first;
    std::string nonce;
    // The password that waits to be hashed. The worker skips it if the connection has closed.
    std::shared_ptr<const std::string> password;
  };

  // Returns the user's credentials that the login's mechanism can use.
  std::vector<Credential> CredentialsOf(const Login& login) const;
  // Returns true if the login uses PLAIN with the users of the JAAS configuration.
  bool UsesJaas(const Login& login) const;
  void CheckPassword(const Authentication& call, Login& login);
  void BeginScram(const Authentication& call, Login& login);
  void FinishScram(const Authentication& call, Login& login);
  void Succeed(const Authentication& call, Login& login);
  void Fail(const Authentication& call, Login& login, std::string_view reason);

  const ClusterState& state_;
  LoginHost* const host_;
  std::map<ConnectionId, Login> logins_;
};

}  // namespace kvorum::kafka
