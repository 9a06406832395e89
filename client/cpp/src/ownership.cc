#include "client/cpp/src/ownership.h"

#include <algorithm>

#include "client/session.h"

namespace kvorum::client {

Ownership::Ownership(const NodeOptions& options, OnFinished on_finished)
    : options_(options), on_finished_(std::move(on_finished)), thread_([this] { Run(); }) {}

void Ownership::Update(const std::function<bool(const Grant&)>& is_revoked,
                       const std::vector<Grant>& granted, Time valid_until) {
  const std::scoped_lock lock(mutex_);
  RevokeIfExpired();  // a late renewal must not revive a grant
  RevokeIf(is_revoked);
  for (const Grant& grant : granted) {
    opening_.push_back(std::make_shared<Slot>(Slot{.grant = grant}));
    current_[{grant.topic, grant.partition}] = opening_.back();
  }
  valid_until_ = valid_until;
  changed_.notify_all();
}

void Ownership::Close() {
  {
    const std::scoped_lock lock(mutex_);
    is_closed_ = true;
    RevokeIfExpired();
  }
  changed_.notify_all();
  if (thread_.joinable()) {
    thread_.join();
  }
}

std::optional<Grant> Ownership::Find(const std::string& topic, int32_t partition) const {
  const std::scoped_lock lock(mutex_);
  const auto found = current_.find({topic, partition});
  const bool is_owned =
      found != current_.end() && found->second->is_open && TimeSinceBoot() < valid_until_;
  return is_owned ? std::optional(found->second->grant) : std::nullopt;
}

std::vector<int64_t> Ownership::HeldTokens() const {
  const std::scoped_lock lock(mutex_);
  std::vector<int64_t> tokens;
  tokens.reserve(current_.size() + closing_.size());
  for (const auto& [key, slot] : current_) {
    tokens.push_back(slot->grant.token);
  }
  for (const SlotPtr& slot : closing_) {
    tokens.push_back(slot->grant.token);
  }
  return tokens;
}

bool Ownership::IsStuck(Time limit) const {
  const std::scoped_lock lock(mutex_);
  return !closing_.empty() && closing_.front()->revoked_at < TimeSinceBoot() - limit &&
         task_start_ < TimeSinceBoot() - limit;
}

void Ownership::RevokeIf(const std::function<bool(const Grant&)>& is_revoked) {
  std::erase_if(current_, [&](const auto& entry) {
    const SlotPtr& slot = entry.second;
    if (!is_revoked(slot->grant)) {
      return false;
    }
    slot->revoked_at = TimeSinceBoot();
    if (slot->is_started) {
      closing_.push_back(slot);
    }
    return true;
  });
}

void Ownership::RevokeIfExpired() {
  if (is_closed_ || TimeSinceBoot() >= valid_until_) {
    RevokeIf([](const Grant& /*grant*/) { return true; });
    valid_until_ = Time::max();
  }
}

void Ownership::Run() {
  // Waits use the steady clock, which stops while the machine sleeps.
  constexpr Time kLongestWait = std::chrono::milliseconds(250);
  std::unique_lock lock(mutex_);
  while (!is_closed_ || !closing_.empty()) {
    RevokeIfExpired();
    task_start_ = TimeSinceBoot();
    if (!closing_.empty()) {
      CloseNext(lock);
    } else if (!opening_.empty()) {
      OpenNext(lock);
    } else {
      changed_.wait_for(lock, std::min(valid_until_ - TimeSinceBoot(), kLongestWait));
    }
  }
}

void Ownership::OpenNext(std::unique_lock<std::mutex>& lock) {
  const SlotPtr slot = opening_.front();
  opening_.pop_front();
  if (slot->revoked_at.has_value()) {
    return;
  }
  slot->is_started = true;
  lock.unlock();
  const bool is_open = !options_.on_gained || options_.on_gained(slot->grant);
  if (!is_open) {
    on_finished_(slot->grant, /*has_failed=*/true);
  }
  lock.lock();
  slot->is_open = is_open;
  if (!is_open && !slot->revoked_at.has_value()) {
    current_.erase({slot->grant.topic, slot->grant.partition});
  }
}

void Ownership::CloseNext(std::unique_lock<std::mutex>& lock) {
  const SlotPtr slot = closing_.front();
  if (slot->is_open && options_.on_lost) {
    lock.unlock();
    options_.on_lost(slot->grant);
    lock.lock();
  }
  closing_.pop_front();
  lock.unlock();
  on_finished_(slot->grant, /*has_failed=*/false);
  lock.lock();
}

}  // namespace kvorum::client
