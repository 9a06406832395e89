#pragma once

namespace kvorum::publish {

// Tracks whether a subscriber needs a bookmark. A bookmark becomes due at one tick and is sent with
// the next commit, or alone at the following tick. This avoids separate messages to a thousand
// subscribers, which would delay commits.
class BookmarkDuty {
 public:
  // Two ticks keep bookmarks at most one interval apart.
  static constexpr int kTicksPerInterval = 2;

  void OnTick() { state_ = state_ == State::kSent ? State::kDue : State::kOverdue; }
  void OnSent() { state_ = State::kSent; }

  bool is_due() const { return state_ != State::kSent; }
  bool is_overdue() const { return state_ == State::kOverdue; }

 private:
  enum class State { kSent, kDue, kOverdue } state_ = State::kSent;
};

}  // namespace kvorum::publish
