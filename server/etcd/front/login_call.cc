#include <string>
#include <utility>

#include "server/base/status_macros.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"

namespace kvorum::etcd {
namespace {

// Checks a password off the loop, and answers with a token.
class LoginCall final : public FrontCall {
 public:
  LoginCall(CallHead head, Start start) : FrontCall(std::move(start)), head_(std::move(head)) {}

 private:
  static constexpr Duration kFailureDelay = std::chrono::milliseconds(100);

  absl::Status Handle(std::string_view message) override {
    KVORUM_RETURN_IF_ERROR(Parse(message, request_));
    principal_ = std::string(tenants::kUserPrefix) + request_.name();
    WhenCurrent([this] { CheckPassword(); });
    ClearDeadline();  // etcd's Go client closes its watches permanently after a failed login
    return absl::OkStatus();
  }

  std::pair<const tenants::Tenant*, const tenants::User*> FindUser() const {
    const tenants::Tenant* found = context().access.TenantOfName(head_.port, principal_);
    return {found, found == nullptr ? nullptr : found->users->Find(principal_)};
  }

  void CheckPassword() {
    const Access& access = context().access;
    if (const absl::Status status = access.CheckCertificate(head_); !status.ok()) {
      Finish(status);
      return;
    }
    if (!access.IsAuthenticationOn(head_.port)) {
      // After kAuthNotEnabled, a client continues without its login.
      if (access.HasForeignToken(head_) || access.HasLeftMainPort(head_, principal_)) {
        Refuse(access.OwnerOfPort(head_.port), nullptr);
      } else {
        Finish(ToStatus(Error::kAuthNotEnabled));
      }
      return;
    }
    // An unknown user costs a hash too, so that the time does not reveal who exists.
    v1::TenantBinding::Password stored;
    stored.set_iterations(kMinScramIterations);
    stored.set_salt("no such user");
    const auto [found, user] = FindUser();
    const uint64_t version = user == nullptr ? 0 : user->password_version;
    if (version != 0) {
      stored = user->binding->password();
    }
    HashPassword(
        found == nullptr ? kNoTenant : found->id(),
        [stored, password = request_.password()](PasswordVerifier& verifier) {
          return verifier.Verify(stored, password);
        },
        [this, version](bool is_correct) { OnChecked(is_correct, version); });
  }

  void OnChecked(bool is_correct, uint64_t version) {
    const auto [found, user] = FindUser();
    if (user != nullptr && user->password_version != version) {
      CheckPassword();  // the password has changed meanwhile
    } else if (is_correct && user != nullptr && !Access::CanSignTokens(*found)) {
      Finish(ToStatus(Error::kNoLeader));
    } else if (is_correct && user != nullptr) {
      etcdserverpb::AuthenticateResponse response;
      *response.mutable_header() =
          context().member.MakeHeader(found->id(), found->keyspace.revision());
      response.set_token(Access::MakeToken(*found, *user->binding));
      Reply(response);
    } else {
      Refuse(found, user);
    }
  }

  void Refuse(const tenants::Tenant* found, const tenants::User* user) {
    if (user != nullptr) {
      context().access.LogDenial(grant(), method(), principal_);
    } else {
      // The log limits its lines for each principal, and a caller can invent any number of names.
      context().access.LogDenial(
          grant(), method(), tenants::kAnonymous,
          (found == nullptr ? "" : "tenant:" + found->settings->name() + " ") + principal_);
    }
    const bool has_none =
        user != nullptr && user->binding->only_roles() && user->password_version == 0;
    context().host.RunAfter(kFailureDelay, [self = shared_from_this(), has_none] {
      self->Finish(ToStatus(has_none ? Error::kNoPasswordUser : Error::kAuthFailed));
    });
  }

  const CallHead head_;
  etcdserverpb::AuthenticateRequest request_;
  std::string principal_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeLoginCall(FrontCall::Start start) {
  CallHead head = start.head;
  return std::make_shared<LoginCall>(std::move(head), std::move(start));
}

}  // namespace kvorum::etcd
