#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/watch_events.h"
#include "server/etcd/front/wire.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {
namespace {

// One stream of watches. Its marked watches take turns while the client reads, so a slow client
// only falls behind.
class WatchCall final : public FrontCall {
 public:
  explicit WatchCall(Start start)
      : FrontCall(std::move(start)),
        held_(*context().watch_budget.Acquire({owner()}, {})),
        next_progress_(context().host.ReadClock().now + kProgressInterval) {}

  void Step(int64_t& budget) override {
    if (has_ended() || !sink().IsWritable()) {
      return;
    }
    unread_answers_ = 0;
    Charge({1, 0}).IgnoreError();
    while (!marked_.empty() && budget > 0 && sink().IsWritable()) {
      Watch& watch = *marked_.begin()->second;
      if (!SendEvents(watch, budget)) {
        return;  // the next tick tries again
      }
    }
    if (marked_.empty()) {
      MaybeAnswerProgress();
    } else if (sink().IsWritable()) {
      Schedule();
    }
  }

  void OnTick(TimePoint now) override {
    if (!marked_.empty()) {
      Schedule();
    }
    if (now < next_progress_) {
      return;
    }
    next_progress_ = now + kProgressInterval;
    for (auto& [id, watch] : watches_) {
      if (!std::exchange(watch.has_sent_events, false) && watch.wants_progress &&
          IsCurrent(watch) && sink().IsWritable()) {
        Answer(ResponseFor(id));
      }
    }
  }

 private:
  static constexpr Duration kProgressInterval = std::chrono::seconds(5);
  // A watch that starts further ahead comes from a history that a restore has discarded.
  static constexpr tenants::Revision kMaxLead = 1'000'000'000;
  static constexpr int64_t kNoWatch = -1;
  static constexpr size_t kBytesPerWatch = 256;
  static constexpr size_t kFragmentSlackBytes = size_t{512} << 10;
  static constexpr size_t kUnchargedBytes = size_t{64} << 10;
  static constexpr size_t kMaxUnreadAnswers = 100'000;

  absl::Status Handle(std::string_view message) override {
    etcdserverpb::WatchRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    // Answers are queued even if the client does not read, so their number is limited.
    if (!sink().IsWritable() && ++unread_answers_ > kMaxUnreadAnswers) {
      return ToStatus(Error::kTooManyRequests);
    }
    Schedule();
    if (request.has_create_request()) {
      return Create(request.create_request());
    }
    if (request.has_cancel_request()) {
      Cancel(request.cancel_request().watch_id());
    } else if (request.has_progress_request()) {
      owes_progress_ = true;
      KVORUM_MUTANT(ProgressOvertakesEvents, Answer(ResponseFor(kNoWatch)));
      MaybeAnswerProgress();
    }
    return absl::OkStatus();
  }

  void OnEnded() override {
    while (!watches_.empty()) {
      Erase(watches_.begin());
    }
  }

  etcdserverpb::WatchResponse ResponseFor(int64_t id) const {
    etcdserverpb::WatchResponse response;
    *response.mutable_header() = CurrentHeader();
    response.set_watch_id(id);
    return response;
  }

  void Answer(const etcdserverpb::WatchResponse& response) const {
    sink().Send(response.SerializeAsString());
  }

  std::optional<Error> FindRefusal(const etcdserverpb::WatchCreateRequest& request,
                                   const tenants::KeyRange& range) const {
    if (request.start_revision() < 0) {
      return Error::kCompacted;
    }
    if (!range.Contains(range.key)) {
      return Error::kWatchEmptyRange;
    }
    if (request.watch_id() != 0 && watches_.contains(request.watch_id())) {
      return Error::kWatchDuplicateId;
    }
    return std::nullopt;
  }

  absl::Status Create(const etcdserverpb::WatchCreateRequest& request) {
    using Request = etcdserverpb::WatchCreateRequest;
    Watch watch{.id = request.watch_id(),
                .serial = ++context().last_serial,
                .key = request.key().empty() ? std::string(1, '\0') : request.key(),
                .range_end = request.range_end(),
                .start = request.start_revision(),
                .cursor = request.start_revision(),
                .sends_puts = std::ranges::count(request.filters(), Request::NOPUT) == 0,
                .sends_deletions = std::ranges::count(request.filters(), Request::NODELETE) == 0,
                .with_previous = request.prev_kv(),
                .wants_progress = request.progress_notify(),
                .may_fragment = request.fragment(),
                .on_marked = [this](Watch& marked) { Enqueue(marked); }};
    etcdserverpb::WatchResponse response = ResponseFor(kNoWatch);
    response.set_created(true);
    std::optional<Error> refusal = FindRefusal(request, watch.range());
    if (!refusal.has_value() &&
        !held_.TryResize({watches_.size() + 1, held_.amount().bytes + BytesOf(watch)}).ok()) {
      ++context().counters[grant().tenant].refusals;
      refusal = Error::kTooManyRequests;
    }
    if (refusal.has_value()) {
      response.set_canceled(true);
      response.set_cancel_reason(std::string(ToText(*refusal)));
      Answer(response);
      return absl::OkStatus();
    }
    for (bool is_taken = watch.id == 0; is_taken; is_taken = watches_.contains(watch.id)) {
      watch.id = next_id_++;
    }
    response.set_watch_id(watch.id);
    Answer(response);
    ++context().counters[grant().tenant].watches;
    Begin(watches_.emplace(watch.id, std::move(watch)).first->second);
    return absl::OkStatus();
  }

  void Begin(Watch& watch) {
    const tenants::Revision revision = keyspace().revision();
    watch.cursor = watch.start == 0 ? revision + 1 : watch.start;
    if (watch.cursor - revision > kMaxLead || watch.cursor < keyspace().compacted()) {
      ReportCompaction(watch);
    } else if (watch.cursor > revision) {
      context().watches.Add(grant().tenant, revision, watch);
    } else {
      Enqueue(watch);
    }
  }

  void Cancel(int64_t id) {
    if (const auto found = watches_.find(id); found != watches_.end()) {
      Erase(found);
      etcdserverpb::WatchResponse response = ResponseFor(id);
      response.set_canceled(true);
      Answer(response);
    }
  }

  static size_t BytesOf(const Watch& watch) {
    return kBytesPerWatch + watch.key.size() + watch.range_end.size();
  }

  void Erase(std::map<int64_t, Watch>::iterator at) {
    const Watch& watch = at->second;
    if (watch.state == Watch::State::kIdle) {
      context().watches.Remove(grant().tenant, watch);
    }
    marked_.erase(watch.turn);
    held_.Resize({watches_.size() - 1, held_.amount().bytes - BytesOf(watch)});
    --context().counters[grant().tenant].watches;
    watches_.erase(at);
  }

  // Puts a marked watch at the end of the line.
  void Enqueue(Watch& watch) {
    watch.turn = ++last_turn_;
    marked_.emplace_hint(marked_.end(), watch.turn, &watch);
    Schedule();
  }

  // As in etcd, the id stays in use until the client cancels it.
  void ReportCompaction(Watch& watch) {
    watch.state = Watch::State::kCompacted;
    etcdserverpb::WatchResponse response = ResponseFor(watch.id);
    response.mutable_header()->clear_revision();
    response.set_canceled(true);
    // Clients recognize a compaction only by a positive revision.
    response.set_compact_revision(std::max<tenants::Revision>(keyspace().compacted(), 1));
    Answer(response);
  }

  // Gives the first marked watch its turn. Returns false if the budget cannot hold the
  // response.
  bool SendEvents(Watch& watch, int64_t& budget) {
    const tenants::Keyspace& keys = keyspace();
    if (watch.cursor < keys.trimmed()) {
      marked_.erase(watch.turn);
      ++context().counters[grant().tenant].cancelled_watches;
      ReportCompaction(watch);
      return true;
    }
    const WatchEvents found = FindEvents(keys, watch, budget);
    if (!found.events.empty()) {
      if (found.bytes > kUnchargedBytes &&
          !Charge({1, std::min(found.bytes, kLargestCharge)}).ok()) {
        return false;
      }
      std::string head;
      context().member.AppendHeader(grant().tenant, found.last, head);
      wire::AppendNumber(etcdserverpb::WatchResponse::kWatchIdFieldNumber, watch.id, head);
      const size_t fragment_bytes = context().member.config.max_request_bytes + kFragmentSlackBytes;
      for (std::string& message : EncodeEvents(found, watch, head, fragment_bytes)) {
        sink().Send(std::move(message));
      }
      if (found.bytes > kUnchargedBytes && sink().IsWritable()) {
        Charge({1, 0}).IgnoreError();
      }
      watch.has_sent_events = true;
      budget -= tenants::WorkOfBytes(found.bytes);
    }
    marked_.erase(watch.turn);
    watch.cursor = std::max(watch.cursor, found.last + 1);
    if (watch.cursor > keys.revision()) {
      context().watches.Add(grant().tenant, keys.revision(), watch);
    } else {
      Enqueue(watch);
    }
    return true;
  }

  // Returns true if the watch has sent every event up to the newest revision, and has begun.
  bool IsCurrent(const Watch& watch) const {
    KVORUM_MUTANT(ProgressBeforeStart, return watch.state == Watch::State::kIdle);
    return watch.state == Watch::State::kIdle && watch.start <= keyspace().revision();
  }

  // An answer promises that no watch of the stream will send an event up to its revision.
  void MaybeAnswerProgress() {
    if (!owes_progress_ || !marked_.empty()) {
      return;
    }
    owes_progress_ = false;
    if (!watches_.empty() && std::ranges::all_of(watches_, [this](const auto& entry) {
          return entry.second.state == Watch::State::kCompacted || IsCurrent(entry.second);
        })) {
      Answer(ResponseFor(kNoWatch));
    }
  }

  static constexpr size_t kLargestCharge = size_t{128} << 20;

  Budget::Lease held_;  // of the budget of watches
  std::map<int64_t, Watch> watches_;
  std::map<uint64_t, Watch*> marked_;  // by turn
  uint64_t last_turn_ = 0;
  int64_t next_id_ = 0;
  bool owes_progress_ = false;
  size_t unread_answers_ = 0;
  TimePoint next_progress_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeWatchCall(FrontCall::Start start) {
  return std::make_shared<WatchCall>(std::move(start));
}

}  // namespace kvorum::etcd
