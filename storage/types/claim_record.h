#pragma once

#include <map>

#include "server/base/ids.h"

namespace kvorum {

// Whether a disk may vote under the identity that it was formatted with.
enum class ClaimState {
  kPending,     // not yet: the other voters have not all written it down
  kConfirmed,   // yes, for ever
  kSuperseded,  // never: an earlier disk had this identity, and this one knows nothing of it
};

// A disk that was seen under the identity of another voter.
struct KnownDisk {
  Uuid birth_id;
  bool is_late = false;  // written down by a disk that was born already

  friend bool operator==(const KnownDisk&, const KnownDisk&) = default;
};

// What a disk that was formatted from a list of voters remembers beside its log: which disk it is,
// and the first one that it has seen under each other's identity. Node id and directory id come
// from the list and can be given to a second disk; a birth id, which `format` draws, can not.
struct ClaimRecord {
  Uuid birth_id;
  ClaimState state = ClaimState::kPending;
  bool came_late = false;  // a voter was born without this disk
  std::map<ReplicaKey, KnownDisk> disks;

  friend bool operator==(const ClaimRecord&, const ClaimRecord&) = default;
};

}  // namespace kvorum
