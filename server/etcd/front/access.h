#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/etcd/api/call.h"
#include "server/etcd/front/member.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::etcd {

// The binding that admitted a call. A call that needs none has the tenant 0.
struct Grant {
  TenantId tenant = 0;
  std::string principal = {};
  std::string stored_key = {};  // of the password behind the call's token; empty without a token
};

// Finds the tenant of each call, and signs and checks tokens.
class Access {
 public:
  static constexpr int64_t kTokenSeconds = 3'600;

  explicit Access(const Member& member) : member_(member) {}

  absl::StatusOr<Grant> Admit(const CallHead& head, int64_t wall_ms);
  // Returns OK if the newest image still allows what `grant` allowed.
  absl::Status Check(const Grant& grant, bool writes) const;

  // Returns a token that holds on every member until it expires or the password changes.
  static std::string MakeToken(const tenants::Tenant& tenant, const v1::TenantBinding& binding,
                               int64_t expiry_s);

 private:
  struct KnownToken {
    Grant grant;
    int64_t expiry_s = 0;
  };

  absl::StatusOr<Grant> AdmitToken(const std::string& token, int64_t wall_ms);
  absl::Status ExplainDenial(bool is_anonymous) const;

  const Member& member_;
  std::map<std::string, KnownToken, std::less<>> tokens_;  // saves an HMAC for each call
};

}  // namespace kvorum::etcd
