#pragma once

#include "server/config/security_settings.h"
#include "server/metadata/access/authorization.h"
#include "server/security/super_user_check.h"

namespace kvorum {

// How a node with these settings judges its callers. `refusals` hears of those that it refuses, and
// outlives what is made here.
AccessPolicy AccessPolicyOf(const SecuritySettings& settings, DenialObserver& refusals);
rpc::SuperUserCheck SuperUserCheckOf(const SecuritySettings& settings, DenialObserver& refusals);

}  // namespace kvorum
