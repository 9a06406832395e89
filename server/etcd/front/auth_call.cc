// The calls of the Auth service that manage users and roles.

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "client/common/scram/bcrypt.h"
#include "client/common/scram/scram.h"
#include "server/base/status_macros.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/metadata/common/record_visit.h"

namespace kvorum::etcd {
namespace {

// Returns a stored form of `password`. If `matches_nothing`, no password can log in with it.
v1::TenantBinding::Password StoredFormOf(const std::string& password, bool matches_nothing) {
  v1::TenantBinding::Password stored;
  stored.set_salt(DrawSalt());
  stored.set_iterations(kMinScramIterations);
  stored.set_stored_key(DeriveScramKeys(v1::SCRAM_MECHANISM_SHA_256,
                                        matches_nothing ? DrawSalt() : password, stored.salt(),
                                        kMinScramIterations)
                            .stored_key);
  return stored;
}

void AddPermissionTo(etcdserverpb::AuthRoleGetResponse& response,
                     const v1::TenantRole::Permission& permission) {
  using Wire = authpb::Permission;
  Wire& shown = *response.add_perm();
  shown.set_key(permission.key());
  shown.set_range_end(permission.range_end());
  shown.set_permtype(!permission.writes() ? Wire::READ
                     : permission.reads() ? Wire::READWRITE
                                          : Wire::WRITE);
}

class AuthCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;

 private:
  using Change = v1::TenantAuthChange;

  absl::Status Handle(std::string_view message) override {
    switch (method()) {
      case Method::kUserGet:
      case Method::kUserList:
      case Method::kRoleGet:
      case Method::kRoleList:
        return Read(message);
      case Method::kAuthEnable:
        return Submit(Change::KIND_ENABLE);
      case Method::kAuthDisable:
        return Submit(Change::KIND_DISABLE);
      case Method::kUserAdd:
        return AddUser(message);
      case Method::kUserChangePassword:
        return ChangePassword(message);
      case Method::kUserDelete:
        return ChangeUser(Change::KIND_DELETE_USER, message);
      case Method::kUserGrantRole:
        return ChangeUser(Change::KIND_GRANT_ROLE, message);
      case Method::kUserRevokeRole:
        return ChangeUser(Change::KIND_REVOKE_ROLE, message);
      case Method::kRoleAdd:
        return ChangeRole(Change::KIND_ADD_ROLE, message);
      case Method::kRoleDelete:
        return ChangeRole(Change::KIND_DELETE_ROLE, message);
      case Method::kRoleRevokePermission:
        return ChangeRole(Change::KIND_REVOKE_PERMISSION, message);
      default:
        return GrantPermission(message);
    }
  }

  // --- Changes ---

  // The responses of all changes have only a header.
  absl::Status Submit(Change::Kind kind) {
    change_.set_kind(kind);
    v1::TenantWrite write;
    *write.mutable_auth() = std::move(change_);
    if (write.ByteSizeLong() > context().member.config.max_request_bytes) {
      return ToStatus(Error::kRequestTooLarge);
    }
    return WriteAndReply(std::move(write), etcdserverpb::AuthEnableResponse());
  }

  absl::Status ChangeUser(Change::Kind kind, std::string_view message) {
    etcdserverpb::AuthUserGrantRoleRequest request;  // the others have its first fields
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    change_.set_user(request.user());
    change_.set_role(request.role());
    return Submit(kind);
  }

  absl::Status ChangeRole(Change::Kind kind, std::string_view message) {
    etcdserverpb::AuthRoleRevokePermissionRequest request;  // the others have its first field
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    change_.set_role(request.role());
    change_.mutable_permission()->set_key(request.key());
    change_.mutable_permission()->set_range_end(request.range_end());
    return Submit(kind);
  }

  absl::Status GrantPermission(std::string_view message) {
    using Wire = authpb::Permission;
    etcdserverpb::AuthRoleGrantPermissionRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    change_.set_role(request.name());
    if (request.has_perm()) {
      const Wire::Type type = request.perm().permtype();
      v1::TenantRole::Permission& permission = *change_.mutable_permission();
      permission.set_key(request.perm().key());
      permission.set_range_end(request.perm().range_end());
      permission.set_reads(type == Wire::READ || type == Wire::READWRITE);
      permission.set_writes(type == Wire::WRITE || type == Wire::READWRITE);
    }
    return Submit(Change::KIND_GRANT_PERMISSION);
  }

  absl::Status AddUser(std::string_view message) {
    etcdserverpb::AuthUserAddRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    change_.set_user(request.name());
    if (request.options().no_password()) {
      return Submit(Change::KIND_ADD_USER);
    }
    HashAndSubmit(Change::KIND_ADD_USER, request.password());
    return absl::OkStatus();
  }

  absl::Status ChangePassword(std::string_view message) {
    etcdserverpb::AuthUserChangePasswordRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    change_.set_user(request.name());
    if (request.password().empty() && !request.hashedpassword().empty()) {
      return absl::Base64Unescape(request.hashedpassword(),
                                  change_.mutable_password()->mutable_bcrypt())
                 ? Submit(Change::KIND_SET_PASSWORD)
                 : ToStatus(Error::kInvalidAuthChange);
    }
    // The comparison with the present password needs a current image.
    WhenCurrent([this, password = request.password()] {
      HashAndSubmit(Change::KIND_SET_PASSWORD, password);
    });
    return absl::OkStatus();
  }

  void HashAndSubmit(Change::Kind kind, const std::string& password) {
    // As in etcd, a change to an empty password locks the user out.
    const bool locks_out = kind == Change::KIND_SET_PASSWORD && password.empty();
    const tenants::User* target = FindUser(change_.user());
    const uint64_t version = target == nullptr || locks_out ? 0 : target->password_version;
    const auto stored = std::make_shared<v1::TenantBinding::Password>();
    if (version != 0) {
      *stored = target->binding->password();
    }
    const bool exports = !locks_out && context().member.view.has_tenant_protection;
    HashPassword(
        grant().tenant,
        [stored, password, version, locks_out, exports](PasswordVerifier& verifier) {
          const bool is_same = version != 0 && verifier.Verify(*stored, password);
          const std::string known_hash = is_same ? tenants::EtcdHashOf(*stored) : "";
          *stored = StoredFormOf(password, locks_out);
          if (exports) {
            stored->set_export_hash(known_hash.empty() ? HashWithBcrypt(password) : known_hash);
          }
          return is_same;
        },
        [this, kind, stored, version](bool is_same) {
          *change_.mutable_password() = *stored;
          change_.set_same_version(is_same ? version : 0);
          if (const absl::Status status = Submit(kind); !status.ok()) {
            Finish(status);
          }
        });
  }

  // --- Reads ---

  const tenants::User* FindUser(const std::string& name) const {
    const std::string principal = std::string(tenants::kUserPrefix) + name;
    return principal == tenants::kAnonymous ? nullptr : tenant().users->Find(principal);
  }

  absl::Status Read(std::string_view message) {
    etcdserverpb::AuthUserGetRequest request;  // the others have at most its field
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    WhenCurrent([this, name = request.name()] {
      if (const absl::Status status = Answer(name); !status.ok()) {
        Finish(status);
      }
    });
    return absl::OkStatus();
  }

  // Users can see themselves and their own roles.
  absl::Status Answer(const std::string& name) {
    KVORUM_RETURN_IF_ERROR(context().access.Check(grant(), /*writes=*/false));
    const bool is_own = method() == Method::kUserGet ? FindUser(name) == &user()
                                                     : method() == Method::kRoleGet &&
                                                           tenants::HasRole(*user().binding, name);
    if (!user().is_root && !is_own) {
      return ToStatus(Error::kPermissionDenied);
    }
    return method() == Method::kRoleGet ? AnswerRole(name) : AnswerNames(name);
  }

  absl::Status AnswerNames(const std::string& name) {
    const v1::TenantRecord& settings = *tenant().settings;
    etcdserverpb::AuthUserGetResponse response;  // the two lists have the same form
    if (method() == Method::kUserGet) {
      const tenants::User* found = FindUser(name);
      if (found == nullptr) {
        return ToStatus(Error::kUserNotFound);
      }
      *response.mutable_roles() = found->binding->roles();
    } else if (method() == Method::kUserList) {
      for (const v1::TenantBinding& binding : settings.bindings()) {
        if (binding.principal() != tenants::kAnonymous) {
          response.add_roles(binding.principal().substr(tenants::kUserPrefix.size()));
        }
      }
    } else {
      for (const v1::TenantRole& role : settings.roles()) {
        response.add_roles(role.name());
      }
    }
    *response.mutable_header() = CurrentHeader();
    Reply(response);
    return absl::OkStatus();
  }

  absl::Status AnswerRole(const std::string& name) {
    const v1::TenantRole* role = tenants::FindRole(*tenant().settings, name);
    if (role == nullptr) {
      return ToStatus(Error::kRoleNotFound);
    }
    etcdserverpb::AuthRoleGetResponse response;
    if (name == tenants::kRootRole) {
      authpb::Permission& all = *response.add_perm();
      all.set_permtype(authpb::Permission::READWRITE);
      all.set_range_end(std::string(tenants::kAllKeys.end));
    } else {
      for (const v1::TenantRole::Permission& permission : role->permissions()) {
        AddPermissionTo(response, permission);
      }
    }
    *response.mutable_header() = CurrentHeader();
    Reply(response);
    return absl::OkStatus();
  }

  Change change_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeAuthCall(FrontCall::Start start) {
  return std::make_shared<AuthCall>(std::move(start));
}

}  // namespace kvorum::etcd
