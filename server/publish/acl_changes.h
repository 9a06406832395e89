#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/caller.h"
#include "server/publish/committed_update.h"

namespace kvorum::publish {

// Keeps the newest ACLs, and where the permissions of each principal last changed. A change then
// costs nothing for the streams of other principals. Owned by CommittedState; publish loop only.
class AclChanges {
 public:
  // With more principals than this, the history restarts.
  static constexpr size_t kMaxPrincipals = 10'000;

  // The node reports commits in order, and then the ACLs at `end`. `is_contiguous` is false if the
  // commits do not lead there, because the image came from a snapshot.
  void OnCommit(const CommittedUpdate& update) { run_.push_back(update); }
  void OnImage(std::shared_ptr<const AclsImage> newest, Offset end, bool is_contiguous);

  // Returns null before the first image.
  const AclsImage* acls() const { return acls_.get(); }
  // Returns the offset from which on the changes are known.
  Offset known_from() const { return known_from_; }

  // Returns true if the permissions of `caller` may have changed at or after `offset`.
  bool MayHaveChanged(const Caller& caller, Offset offset) const;
  // Returns true if a known change at or after `offset` may have given `caller` a permission.
  bool MayHaveGranted(const Caller& caller, Offset offset) const;
  // The same for a batch from the log, which may be older than known_from().
  bool MayGrant(const Caller& caller, const CommittedUpdate& batch) const;

 private:
  // Each is the offset after the last such record, or 0.
  struct Ends {
    Offset change{0};
    Offset grant{0};
  };

  Ends EndsOf(const Caller& caller) const;
  void NoteRun(const AclsImage& newest, Offset end);
  void Note(std::string_view principal, bool is_grant, Offset offset);
  void Restart(Offset end);

  std::shared_ptr<const AclsImage> acls_;  // held, so that changed ACLs have a different address
  std::vector<CommittedUpdate> run_;       // the commits after acls_
  std::map<std::string, Ends, std::less<>> by_principal_;
  Offset known_from_{0};
  Offset last_change_{0};  // of any principal
};

}  // namespace kvorum::publish
