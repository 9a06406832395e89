#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/base/ids.h"

namespace kvorum {

// The identity of a caller, taken from its connection. Plain value; immutable while it is shared.
struct Caller {
  std::string principal;                             // "User:alice"
  std::string address;                               // the source address, without the port
  std::optional<BrokerId> broker_id = std::nullopt;  // set for a broker certificate
  bool is_super_user = false;
  // Set if the caller gets exactly the permissions that Kafka would give. That holds on the Kafka
  // listener, and for all callers of a controller that was started from Kafka's properties.
  bool is_kafka = false;
  bool is_allowed_without_acl = false;  // Kafka's allow.everyone.if.no.acl.found
  // The principal that earlier releases derived from the same certificate, or empty if it is the
  // same. Stored ACLs, blocks and sessions may use either spelling.
  std::string principal_alias = {};
  // Set if `is_allowed_without_acl` also covers CLUSTER_ACTION, as it does under KRaft.
  bool may_be_broker_without_acl = false;

  bool HasPrincipal(std::string_view name) const {
    return name == principal || (!name.empty() && name == principal_alias);
  }
};

// Null if the caller is not authenticated, as on an insecure node, or is the node itself.
using CallerPtr = std::shared_ptr<const Caller>;

}  // namespace kvorum
