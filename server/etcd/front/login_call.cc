#include <string>
#include <utility>

#include "client/common/scram/scram.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/metadata/credentials/credentials_commands.h"

namespace kvorum::etcd {
namespace {

// Checks a password off the loop, and answers with a token.
class LoginCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;

 private:
  static constexpr Duration kFailureDelay = std::chrono::milliseconds(100);

  absl::Status Handle(std::string_view message) override {
    KVORUM_RETURN_IF_ERROR(Parse(message, request_));
    WhenCurrent([this] { CheckPassword(); });
    return absl::OkStatus();
  }

  std::pair<const tenants::Tenant*, const v1::TenantBinding*> FindUser() const {
    const std::string principal = "User:" + request_.name();
    const tenants::Tenant* found = context().member.view.tenants->FindByPrincipal(principal);
    return {found, found == nullptr ? nullptr : found->FindBinding(principal)};
  }

  void CheckPassword() {
    if (context().member.view.tenants->shared_password_count == 0) {
      Finish(ToStatus(Error::kAuthNotEnabled));
      return;
    }
    // An unknown user costs a hash too, so that the time does not reveal who exists.
    v1::UserScramCredentialRecord stored;
    stored.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
    stored.set_iterations(kMinScramIterations);
    stored.set_salt("no such user");
    if (const v1::TenantBinding* binding = FindUser().second;
        binding != nullptr && binding->has_password()) {
      stored.set_iterations(binding->password().iterations());
      stored.set_salt(binding->password().salt());
      stored.set_stored_key(binding->password().stored_key());
    }
    context().host.RunInBackground(
        [stored, password = request_.password()] { return IsScramPassword(stored, password); },
        [this, self = shared_from_this(), key = stored.stored_key()](bool is_correct) {
          OnChecked(is_correct, key);
        });
  }

  void OnChecked(bool is_correct, const std::string& stored_key) {
    const auto [found, binding] = FindUser();
    if (!is_correct || binding == nullptr || binding->password().stored_key() != stored_key) {
      context().host.RunAfter(kFailureDelay, [self = shared_from_this()] {
        self->Finish(ToStatus(Error::kAuthFailed));
      });
    } else if (!has_ended()) {
      const int64_t now_s = context().host.ReadClock().wall_ms / 1'000;
      etcdserverpb::AuthenticateResponse response;
      *response.mutable_header() =
          context().member.MakeHeader(found->id(), found->keyspace.revision());
      response.set_token(Access::MakeToken(*found, *binding, now_s + Access::kTokenSeconds));
      Reply(response);
    }
  }

  etcdserverpb::AuthenticateRequest request_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeLoginCall(FrontCall::Start start) {
  return std::make_shared<LoginCall>(std::move(start));
}

}  // namespace kvorum::etcd
