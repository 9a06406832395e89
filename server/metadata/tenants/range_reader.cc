#include "server/metadata/tenants/range_reader.h"

#include <utility>

#include "server/base/check.h"

namespace kvorum::tenants {
namespace {

constexpr Place kLastPlace{kMaxRevision, 0};

// Moves `at` past the landmarks of `key` before `place`. Most keys have one, so it steps over a
// few before it searches. Returns the work of the search.
Work PassLandmarks(const Keyspace::Landmarks& landmarks, std::string_view key, Place place,
                   Keyspace::Landmarks::const_iterator& at) {
  constexpr int kMaxPassed = 3;
  for (int passed = 0; at != landmarks.end() && at->key.second < place && at->key.first == key;
       ++at, ++passed) {
    if (passed == kMaxPassed) {
      at = landmarks.lower_bound(std::pair(key, place));
      return WorkOfKey(key);
    }
  }
  return kNoWork;
}

}  // namespace

RangeReader::RangeReader(const Keyspace& keyspace, const KeyRange& range, Place place,
                         std::string_view after)
    : keyspace_(keyspace),
      range_(range),
      place_(place),
      live_(after.empty() ? keyspace.keys().lower_bound(range.key)
                          : keyspace.keys().upper_bound(after)) {
  if (place.revision <= keyspace.revision()) {
    landmark_ = keyspace.landmarks().lower_bound(after.empty() ? std::pair(range.key, Place())
                                                               : std::pair(after, kLastPlace));
  }
}

bool RangeReader::Next() {
  const Keyspace::Landmarks& landmarks = keyspace_.landmarks();
  const bool has_live = live_ != keyspace_.keys().end();
  const bool has_landmark = landmark_ != landmarks.end();
  if (!has_live && !has_landmark) {
    return false;
  }
  key_ = !has_landmark || (has_live && live_->key <= landmark_->key.first) ? live_->key
                                                                           : landmark_->key.first;
  if (!range_.Reaches(key_)) {
    return false;
  }
  work_ += WorkOfKey(key_);
  version_ = nullptr;
  next_change_.reset();
  if (has_live && live_->key == key_) {
    version_ = &live_->value;
    ++live_;
  }
  if (has_landmark && landmark_->key.first == key_) {
    // The first later landmark is at most 16 changes away from the version that the place can see.
    work_ += PassLandmarks(landmarks, key_, place_, landmark_);
    if (landmark_ != landmarks.end() && landmark_->key.first == key_) {
      version_ = &landmark_->value;
      next_change_ = landmark_->key.second;
      ++landmark_;
      work_ += PassLandmarks(landmarks, key_, kLastPlace, landmark_);
    }
  }
  for (; version_ != nullptr && version_->place() >= place_; work_ += kWorkOfItem) {
    next_change_ = version_->place();
    const Change* change = keyspace_.changes().Find(*next_change_);
    KVORUM_CHECK(change != nullptr, "a read at revision {} needs the trimmed revision {}",
                 place_.revision, next_change_->revision);
    version_ = change->before ? &change->before : nullptr;
  }
  return true;
}

}  // namespace kvorum::tenants
