#pragma once

#include <map>

#include "server/base/ids.h"

namespace kvorum {

// Whether a data directory may vote under the identity that it was formatted with.
enum class ClaimState {
  kPending,     // not yet: the other voters have not all recorded the claim
  kConfirmed,   // yes, permanently
  kSuperseded,  // never: an earlier directory had this identity, and its data is lost
};

// A data directory that claimed the identity of another voter.
struct KnownDisk {
  Uuid birth_id;
  bool is_late = false;  // recorded after this node's own claim was confirmed

  friend bool operator==(const KnownDisk&, const KnownDisk&) = default;
};

// The persistent claim state of a directory that was formatted from a voter list: its own birth id,
// and the first one seen for each other voter. The node id and directory id come from the list and
// can be given to a second directory. The birth id cannot, because `format` generates it randomly.
struct ClaimRecord {
  Uuid birth_id;
  ClaimState state = ClaimState::kPending;
  bool came_late = false;  // a voter was confirmed without this directory
  std::map<ReplicaKey, KnownDisk> disks;

  friend bool operator==(const ClaimRecord&, const ClaimRecord&) = default;
};

}  // namespace kvorum
