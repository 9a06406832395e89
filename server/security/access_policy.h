#pragma once

#include "server/commands/access/authorization.h"
#include "server/config/security_settings.h"
#include "server/security/super_user_check.h"

namespace kvorum {

// Returns the authorization policy for `settings`. `refusals` is notified of denials and must
// outlive the result.
AccessPolicy AccessPolicyOf(const SecuritySettings& settings, DenialObserver& refusals);
SuperUserCheck SuperUserCheckOf(const SecuritySettings& settings, DenialObserver& refusals);

}  // namespace kvorum
