#include "server/kafka/front/access.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "server/commands/access/authorization.h"
#include "server/metadata/acls/authorizer.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::kafka {
namespace {

// Later refusals in one request are neither logged nor explained, which bounds their cost.
constexpr int kMaxReportedRefusals = 100;

// Returns an empty string unless `bytes` is an IPv4 or IPv6 address.
std::string AddressText(const std::string& bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (bytes.size() == sizeof(in_addr) || bytes.size() == sizeof(in6_addr)) {
    ::inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), text.data(),
                text.size());
  }
  return text.data();
}

bool IsCallerBlocked(const Call& call) {
  return call.state.config.access.policy.Blocks(*call.state.image.acls, call.caller.get());
}

Error Refuse(Call& call, const AccessPolicy& policy, const Permission& need) {
  const bool is_current = call.state.is_current(call.host.now().now);
  const bool is_reported = is_current && ++call.refusals <= kMaxReportedRefusals;
  if (is_reported) {
    Report(policy, call.caller.get(), fmt::format("Kafka/{}", call.api), need);
  }
  if (policy.authorization == Authorization::kLog && !IsCallerBlocked(call)) {
    return {};
  }
  if (!is_current) {  // a newer ACL may permit the request
    return call.ErrorOf(MakeError(ErrorReason::NOT_CONTROLLER,
                                  "this controller does not have the current ACLs; try again"));
  }
  if (is_reported) {
    return call.ErrorOf(RefusalOf(call.caller.get(), need));
  }
  return {need.type == v1::ACL_RESOURCE_TYPE_TOPIC   ? ErrorReason::TOPIC_AUTHORIZATION_FAILED
          : need.type == v1::ACL_RESOURCE_TYPE_GROUP ? ErrorReason::GROUP_AUTHORIZATION_FAILED
                                                     : ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
          "not authorized"};
}

}  // namespace

CallerPtr MakeCaller(const AccessConfig& config, std::string principal, std::string address,
                     std::optional<BrokerId> broker, std::string alias) {
  const bool is_super_user =
      std::any_of(config.super_users.begin(), config.super_users.end(),
                  [&](const std::string& name) { return name == principal || name == alias; });
  return std::make_shared<const Caller>(
      Caller{.principal = std::move(principal),
             .address = std::move(address),
             .broker_id = broker,
             .is_super_user = is_super_user,
             .is_kafka = true,
             .is_allowed_without_acl = config.allows_everyone_if_no_acl,
             .principal_alias = std::move(alias),
             .may_be_broker_without_acl = !config.always_authorizes_brokers});
}

absl::StatusOr<CallerPtr> ForwardedCaller(const AccessConfig& config,
                                          const EnvelopeRequest& envelope) {
  ForwardedPrincipal forwarded;
  Reader reader(envelope.principal.has_value() ? std::string_view(envelope.principal->data) : "",
                {});
  reader(forwarded);
  if (!reader.error().empty() || !reader.rest().empty() || forwarded.version != 0) {
    return InvalidRequest(
        "its principal cannot be decoded; brokers must use the encoding of Kafka's default "
        "principal.builder.class");
  }
  std::string principal = fmt::format("{}:{}", forwarded.type, forwarded.name);
  if (principal.size() > kMaxPrincipalBytes || !IsPrintableUtf8(principal)) {
    return InvalidRequest(fmt::format("its principal {} has control characters or over {} bytes",
                                      ShownText(principal), kMaxPrincipalBytes));
  }
  std::string address = AddressText(envelope.client_address.data);
  if (address.empty()) {
    return InvalidRequest("its client address is neither IPv4 nor IPv6");
  }
  return MakeCaller(config, std::move(principal), std::move(address));
}

bool MayActAsBroker(const ClusterState& state, const Caller& caller,
                    std::optional<BrokerId> broker) {
  if (!state.config.access.always_authorizes_brokers && !state.config.access.policy.is_on()) {
    return !state.config.access.policy.Blocks(*state.image.acls, &caller);
  }
  return Authorizer(*state.image.acls, caller)
      .AllowsToBe(broker.value_or(caller.broker_id.value_or(BrokerId(-1))));
}

size_t MaxRequestBytes(const ClusterState& state, const Caller& caller) {
  const bool is_trusted =
      state.config.access.policy.authorization != Authorization::kOn ||
      MayActAsBroker(state, caller) ||
      Authorizer(*state.image.acls, caller).AllowsOnCluster(v1::ACL_OPERATION_ALTER);
  return is_trusted ? kMaxFrameBytes : kMaxUserRequestBytes;
}

bool Allows(const Call& call, v1::AclOperation operation, v1::AclResourceType type,
            std::string_view name) {
  return call.state.config.access.policy.is_on()
             ? Authorizer(*call.state.image.acls, *call.caller).Allows(operation, type, name)
             : !IsCallerBlocked(call);
}

Error Authorize(Call& call, v1::AclOperation operation, v1::AclResourceType type,
                std::string_view name) {
  if (Allows(call, operation, type, name)) {
    return {};
  }
  return Refuse(call, call.state.config.access.policy,
                {.level = v1::AccessRule::ON_RESOURCE,
                 .operation = operation,
                 .type = type,
                 .name = std::string(name)});
}

Error AuthorizeBroker(Call& call, std::optional<BrokerId> broker) {
  if (!call.state.config.access.is_secured || MayActAsBroker(call.state, *call.caller, broker)) {
    return {};
  }
  return Refuse(
      call, {Authorization::kOn, call.state.config.access.policy.observer},
      {.level = v1::AccessRule::ON_CLUSTER, .operation = v1::ACL_OPERATION_CLUSTER_ACTION});
}

}  // namespace kvorum::kafka
