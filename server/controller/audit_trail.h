#pragma once

#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::controller {

// Says who changed what decides who may do what: access control, credentials, features. Names only.
// A line is told when its change is committed, or when nobody knows any more whether it will be.
// Owned by ActiveController; loop thread only. Deterministic.
class AuditTrail {
 public:
  using Observer = std::function<void(const std::string& line)>;

  void SetObserver(Observer tell) { tell_ = std::move(tell); }

  // `records` are about to be planned on `before` and appended from `offset` on.
  void Note(const Caller* caller, const std::vector<v1::MetadataRecord>& records,
            const MetadataImage& before, Offset offset);
  void OnCommitted(Offset committed_end);
  // Leadership is lost: the next leader decides what becomes of the rest.
  void OnDeactivated();

 private:
  struct Line {
    Offset offset;
    std::string text;
  };

  Observer tell_ = [](const std::string&) {};
  std::deque<Line> waiting_;  // by offset
};

}  // namespace kvorum::controller
