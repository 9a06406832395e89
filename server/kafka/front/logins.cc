#include "server/kafka/front/logins.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "absl/strings/escaping.h"
#include "client/common/scram/scram.h"
#include "server/kafka/front/access.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::kafka {
namespace {

constexpr std::string_view kMalformed =
    "the token is malformed, or asks for a delegation token, channel binding or another identity";
constexpr std::string_view kNoCredential =
    "the user has no such SCRAM credential; create it with `kvorumctl credential set`";
constexpr std::string_view kNoJaasUser = "the JAAS configuration has no such user";
constexpr std::string_view kWrongPassword = "the password is wrong";

v1::ScramMechanism ScramMechanismOf(std::string_view name) {
  return name == "SCRAM-SHA-256"   ? v1::SCRAM_MECHANISM_SHA_256
         : name == "SCRAM-SHA-512" ? v1::SCRAM_MECHANISM_SHA_512
                                   : v1::SCRAM_MECHANISM_UNSPECIFIED;
}

}  // namespace

void Logins::OnConnected(ConnectionId connection, const Origin& origin) {
  Peer& peer = logins_[connection].peer;
  peer.address = origin.address;
  const AccessConfig& access = state_.config.access;
  if (access.passwords.has_value()) {
    return;  // a certificate does not replace the login
  }
  if (!origin.principal.empty()) {
    peer.caller =
        MakeCaller(access, origin.principal, origin.address, origin.broker, origin.principal_alias);
  } else if (access.is_secured && access.sasl_mechanisms.empty()) {
    // If a certificate is required, the TLS handshake has refused a client without one.
    peer.caller = MakeCaller(access, "User:ANONYMOUS", origin.address);
  }
}

void Logins::Handle(const ExchangePtr<SaslHandshakeRequest>& call) {
  Login& login = logins_.at(call->connection);
  const std::vector<std::string>& mechanisms = state_.config.access.sasl_mechanisms;
  const std::string& wanted = call->request.mechanism;
  call->response.mechanisms = mechanisms;
  if (login.stage != Stage::kNew) {
    call->response.error_code = kIllegalSaslState;
    host_->CloseAfterResponse(call->connection, "a SASL handshake must precede other requests");
  } else if (std::find(mechanisms.begin(), mechanisms.end(), wanted) == mechanisms.end()) {
    call->response.error_code = GetErrorInfo(ErrorReason::UNSUPPORTED_SASL_MECHANISM).kafka_code;
    host_->CloseAfterResponse(call->connection,
                              fmt::format("the SASL mechanism {} is not in {}", ShownText(wanted),
                                          state_.config.access.mechanisms_setting));
  } else {
    // As in Kafka, the SASL user takes the place of the certificate's principal.
    login.peer.caller = nullptr;
    login.stage = Stage::kFirstToken;
    login.mechanism = ScramMechanismOf(wanted);
  }
  call->Finish();
}

void Logins::Handle(const Authentication& call) {
  Login& login = logins_.at(call->connection);
  const Stage stage = std::exchange(login.stage, Stage::kDone);
  if (stage == Stage::kFinalToken) {
    FinishScram(call, login);
  } else if (stage != Stage::kFirstToken) {
    const Error error(kIllegalSaslState, "a SASL token must follow a SASL handshake");
    error.CopyTo(call->response);
    host_->CloseAfterResponse(call->connection, *error.message);
    call->Finish();
  } else if (login.mechanism == v1::SCRAM_MECHANISM_UNSPECIFIED) {
    CheckPassword(call, login);
  } else {
    BeginScram(call, login);
  }
}

std::vector<Logins::Credential> Logins::CredentialsOf(const Login& login) const {
  std::vector<Credential> found;
  for (const auto mechanism : {v1::SCRAM_MECHANISM_SHA_256, v1::SCRAM_MECHANISM_SHA_512}) {
    const Credential* credential =
        state_.image.credentials->credentials.Find(CredentialKey{login.user, mechanism});
    if (credential != nullptr &&
        (login.mechanism == mechanism || login.mechanism == v1::SCRAM_MECHANISM_UNSPECIFIED)) {
      found.push_back(*credential);
    }
  }
  return found;
}

bool Logins::UsesJaas(const Login& login) const {
  return state_.config.access.passwords.has_value() &&
         login.mechanism == v1::SCRAM_MECHANISM_UNSPECIFIED;
}

void Logins::CheckPassword(const Authentication& call, Login& login) {
  std::optional<PlainToken> token = ParsePlain(call->request.token.data);
  if (!token.has_value()) {
    return Fail(call, login, kMalformed);
  }
  login.user = std::move(token->user);
  if (UsesJaas(login)) {
    const auto& passwords = *state_.config.access.passwords;
    const auto known = passwords.find(login.user);
    if (known == passwords.end()) {
      return Fail(call, login, kNoJaasUser);
    }
    return IsSamePassword(known->second, token->password) ? Succeed(call, login)
                                                          : Fail(call, login, kWrongPassword);
  }
  const std::vector<Credential> credentials = CredentialsOf(login);
  if (credentials.empty()) {
    return Fail(call, login, kNoCredential);
  }
  login.password = std::make_shared<const std::string>(std::move(token->password));
  host_->Hash(
      [credentials, waiting = std::weak_ptr(login.password)] {
        const std::shared_ptr<const std::string> password = waiting.lock();
        return password != nullptr &&
               std::any_of(credentials.begin(), credentials.end(), [&](const Credential& stored) {
                 return IsScramPassword(*stored, *password);
               });
      },
      [this, call](bool is_correct) {
        if (const auto open = logins_.find(call->connection); open != logins_.end()) {
          open->second.password = nullptr;
          is_correct ? Succeed(call, open->second) : Fail(call, open->second, kWrongPassword);
        }
      });
}

void Logins::BeginScram(const Authentication& call, Login& login) {
  std::optional<ScramFirstToken> token = ParseScramFirst(call->request.token.data);
  if (!token.has_value()) {
    return Fail(call, login, kMalformed);
  }
  login.user = token->user;
  const std::vector<Credential> credentials = CredentialsOf(login);
  if (credentials.empty()) {
    return Fail(call, login, kNoCredential);
  }
  login.nonce = token->nonce + absl::BytesToHexString(host_->RandomBytes());
  login.client_first = *std::move(token);
  login.server_first =
      fmt::format("r={},s={},i={}", login.nonce, absl::Base64Escape(credentials[0]->salt()),
                  credentials[0]->iterations());
  login.stage = Stage::kFinalToken;
  call->response.token.data = login.server_first;
  call->Finish();
}

void Logins::FinishScram(const Authentication& call, Login& login) {
  const std::optional<ScramFinalToken> token = ParseScramFinal(call->request.token.data);
  if (!token.has_value() || token->header != login.client_first.header ||
      token->nonce != login.nonce) {
    return Fail(call, login, "the final SCRAM token does not belong to this exchange");
  }
  const std::string transcript =
      fmt::format("{},{},{}", std::exchange(login.client_first, {}).bare,
                  std::exchange(login.server_first, {}), token->without_proof);
  const std::vector<Credential> credentials = CredentialsOf(login);
  if (credentials.empty() || !IsScramProof(*credentials[0], transcript, token->proof)) {
    return Fail(call, login, kWrongPassword);
  }
  call->response.token.data =
      "v=" + absl::Base64Escape(ScramServerSignature(*credentials[0], transcript));
  Succeed(call, login);
}

void Logins::Succeed(const Authentication& call, Login& login) {
  login.peer.caller = MakeCaller(state_.config.access, "User:" + login.user, login.peer.address);
  if (const std::string why = WhyRevoked(call->connection); !why.empty()) {
    return Fail(call, login, why);
  }
  call->Finish();
}

void Logins::Fail(const Authentication& call, Login& login, std::string_view reason) {
  login.peer.caller = nullptr;
  if (!UsesJaas(login) && !state_.is_current(call->host.now().now)) {
    // The credential may be newer than this node's metadata. Clients give up after a failed login,
    // but they retry after a lost connection.
    return call->host.Close(call->connection, "");
  }
  // The client is not told the reason, which would reveal whether the user exists.
  call->response = {.error_code = kSaslAuthenticationFailed,
                    .error_message = "Authentication failed. The controller's log has the reason."};
  host_->CloseAfterResponse(call->connection, fmt::format("SASL authentication of {} failed: {}",
                                                          ShownText(login.user), reason));
  call->Finish();
}

std::string Logins::WhyRevoked(ConnectionId connection) const {
  const Login& login = logins_.at(connection);
  const CallerPtr& caller = login.peer.caller;
  if (caller == nullptr) {
    return "";
  }
  // A changed password closes nothing, so that brokers keep working until they get the new one.
  if (!login.user.empty() && !UsesJaas(login) && CredentialsOf(login).empty()) {
    return fmt::format("the SCRAM credential of {} was deleted", caller->principal);
  }
  if (login.peer.acts_as_broker && !MayActAsBroker(state_, *caller)) {
    return fmt::format("{} may no longer act as a broker", caller->principal);
  }
  return "";
}

std::vector<ConnectionId> Logins::connections() const {
  std::vector<ConnectionId> ids;
  ids.reserve(logins_.size());
  for (const auto& [id, login] : logins_) {
    ids.push_back(id);
  }
  return ids;
}

}  // namespace kvorum::kafka
