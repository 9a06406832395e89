#pragma once

#include "server/base/time.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

// The properties of a request that are not in its message (Kafka: ControllerRequestContext). It is
// filled in on arrival and passed to the handler.
struct RequestContext {
  TimePoint deadline = kNever;  // when the caller stops waiting; kNever selects the default
  CallerPtr caller = nullptr;
};

}  // namespace kvorum
