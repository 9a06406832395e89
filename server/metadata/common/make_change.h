#pragma once

#include <string>
#include <utility>

#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum {

// Builds the result of a domain's ChangeOf.
inline v1::ThingChange MakeChange(v1::ThingKind kind, v1::ThingChange::Effect effect,
                                  std::string name) {
  v1::ThingChange change;
  change.set_kind(kind);
  change.set_effect(effect);
  change.set_name(std::move(name));
  return change;
}

}  // namespace kvorum
