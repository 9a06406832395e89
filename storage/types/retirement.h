#pragma once

#include <cstdint>
#include <string>

#include "server/base/refusal_causes.h"

namespace kvorum {

// Why a replica must stop. The reason is stored and permanent, so the replica must be replaced.
enum class Retirement : uint8_t {
  kCloned = 1,   // the quorum uses another process that runs on a copy of the directory
  kPutBack = 2,  // the directory, including its guard, lacks data that it had acknowledged
};

// Returns a message that tells the operator what happened and what to do.
inline std::string Explain(Retirement why) {
  switch (why) {
    case Retirement::kCloned:
      return WithCause(
          RefusalCause::kCloned,
          "this data directory is a clone: another process runs with the same node id and "
          "directory id, and the quorum uses that one. This directory never votes again. Move "
          "it aside, not the other one; to add a controller, start it with a node id of its own "
          "on an empty directory and add it with `kvorumctl quorum add-voter`");
    case Retirement::kPutBack:
      return WithCause(
          RefusalCause::kRolledBack,
          "this data directory was rolled back to an earlier state: it lacks records or votes "
          "that the quorum depends on, so it never votes again. Move it aside, start this "
          "controller, and run `kvorumctl quorum replace-disk`");
  }
  return "this data directory never votes again";
}

}  // namespace kvorum
