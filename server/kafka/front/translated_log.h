#pragma once

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// A cache of the committed log in Kafka's format. A range is translated when the first broker needs
// it, on another thread unless it is small, and all brokers share the result. Owned by FetchServer.
class TranslatedLog {
 public:
  static constexpr size_t kMaxBytes = size_t{32} << 20;
  static constexpr Duration kKeptAfterUse = std::chrono::seconds(10);
  // These two count bytes in Kvorum's format.
  static constexpr size_t kMaxInPlaceBytes = size_t{16} << 10;
  static constexpr size_t kLoadBytes = size_t{512} << 10;

  // Consecutive batches.
  struct Range {
    std::vector<SharedBytes> bytes = {};
    Offset end;
  };
  enum class Miss { kPending, kBelowLogStart, kNotInLog };

  // `on_loaded` is called when a read that was pending may have another result.
  TranslatedLog(Backend& backend, Host& host, std::function<void()> on_loaded)
      : backend_(backend), host_(host), on_loaded_(std::move(on_loaded)) {}

  void OnCommit(const publish::CommittedUpdate& update);

  // Returns at least one batch from `from` on, and more up to `max_bytes` and the offset `end`.
  std::variant<Range, Miss> Read(OffsetAndEpoch from, Offset end, size_t max_bytes);

 private:
  using Updates = std::vector<publish::CommittedUpdate>;
  struct Boundary {
    OffsetAndEpoch position;
    size_t byte = 0;
  };
  // Batches that were translated together.
  struct Run {
    std::vector<Boundary> boundaries;  // before the first batch, and after each
    std::shared_ptr<const std::string> bytes = nullptr;
    TimePoint last_use{};

    size_t memory_bytes() const;
  };
  using Runs = std::list<Run>;

  // Returns the run that has the record at `offset`, or the end of `runs_`.
  Runs::iterator Find(Offset offset);
  Updates TakeRecent();
  // Does nothing unless a recent commit begins at `from`.
  void TranslateRecent(Offset from);
  Miss Load(OffsetAndEpoch from);
  void LoadNext();
  void FinishLoad();
  // Calls `done`, inside this call if the batches are small.
  void Translate(OffsetAndEpoch from, Updates updates, const std::function<void()>& done);
  void Insert(Run run);
  void Evict();

  Backend& backend_;
  Host& host_;
  const std::function<void()> on_loaded_;
  Runs runs_;  // the least recently used first
  std::map<Offset, Runs::iterator> by_start_;
  size_t bytes_ = 0;
  // The newest commits while they are small and untranslated, so that they need no load.
  Updates recent_;
  size_t recent_bytes_ = 0;
  OffsetAndEpoch recent_start_;
  OffsetAndEpoch end_;
  std::deque<OffsetAndEpoch> loads_;  // the first is in progress
  std::optional<Miss> failure_;       // of that load, while `on_loaded_` runs
};

}  // namespace kvorum::kafka
