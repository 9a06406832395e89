#pragma once

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::controller {

// Reports who changed ACLs, credentials, policies or features. Lines contain names, never secrets.
// A line is emitted when its change commits or when its outcome becomes unknown. Owned by
// ActiveController; loop thread only. Deterministic.
class AuditTrail {
 public:
  using Observer = std::function<void(const std::string& line)>;

  // Violations of policies have their own observer, because any client can cause many of them.
  void SetObservers(Observer on_change, Observer on_violation) {
    on_change_ = std::move(on_change);
    on_violation_ = std::move(on_violation);
  }

  // Queues lines for `records`, which are about to be applied to `before` and appended at `offset`.
  void Note(const Caller* caller, const std::vector<v1::MetadataRecord>& records,
            const MetadataImage& before, Offset offset);
  // The same for the violations of policies in warning mode.
  void NotePolicyWarnings(const Caller* caller, const std::vector<std::string>& warnings,
                          Offset offset);
  // Logs the refusals at once, because a producer whose topic is created automatically only sees a
  // timeout. Within a minute, it logs each line once, and at most 100 lines.
  void NoteRefusedCreations(TimePoint now, const Caller* caller,
                            const std::vector<std::string>& refusals);
  int64_t policy_warnings() const { return policy_warnings_; }  // since process start
  void OnCommitted(Offset committed_end);
  // Emits the queued lines with an unknown outcome, because the next leader decides it.
  void OnDeactivated();

 private:
  struct Line {
    Offset offset;
    std::string text;
    bool is_violation = false;
  };

  const Observer& ObserverOf(const Line& line) const {
    return line.is_violation ? on_violation_ : on_change_;
  }

  Observer on_change_ = [](const std::string&) {};
  Observer on_violation_ = [](const std::string&) {};
  std::deque<Line> waiting_;  // by offset
  int64_t policy_warnings_ = 0;
  std::set<std::string> recent_refusals_;
  TimePoint refusals_expire_{};
};

}  // namespace kvorum::controller
