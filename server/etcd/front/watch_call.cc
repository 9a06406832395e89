#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/response_parts.h"
#include "server/etcd/front/watch_events.h"
#include "server/etcd/front/wire.h"
#include "server/metadata/tenants/memory_use.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {
namespace {

// One stream of watches. Its marked watches take turns while the client reads, so a slow client
// only falls behind.
class WatchCall final : public FrontCall {
 public:
  explicit WatchCall(Start start)
      : FrontCall(std::move(start)),
        held_(*context().shared.watch_budget.Acquire({owner()}, {})),
        next_progress_(context().host.ReadClock().now + kProgressInterval) {}

  void Step(Work& budget) override {
    if (has_ended()) {
      EraseSome(budget);
      return;
    }
    while (budget > kNoWork && sink().IsWritable()) {
      if (events_.has_value()) {
        if (!ContinueEvents(budget)) {
          return;
        }
      } else if (!requests_.empty()) {
        if (const absl::Status status = ExecuteQueued(budget); !status.ok()) {
          Finish(status);
          return;
        }
      } else if (next_notified_.has_value() && context().watches.IsCurrent(grant().tenant)) {
        NotifyNext(budget);
      } else if (!marked_.empty()) {
        NoteKey(marked_.begin()->second->key);
        events_.emplace(*marked_.begin()->second, FragmentBytes());
      } else {
        HoldResponse(0);
        MaybeAnswerProgress();
        if (!owes_progress_ && !next_notified_.has_value()) {
          return;
        }
        break;  // the index has yet to catch up
      }
    }
    if (sink().IsWritable()) {
      Schedule();
    }
  }

  void OnTick(TimePoint now) override {
    if (now >= next_progress_) {
      next_progress_ = now + kProgressInterval;
      next_notified_ = next_notified_.value_or(INT64_MIN);
    }
    if (events_.has_value() || next_notified_.has_value()) {
      Schedule();
    }
  }

 private:
  static constexpr Duration kProgressInterval = std::chrono::seconds(5);
  // A watch that starts further ahead comes from a history that a restore has discarded.
  static constexpr int64_t kMaxLead = 1'000'000'000;
  static constexpr int64_t kNoWatch = -1;

  // No answer may interrupt a response or its fragments, so requests wait for its end. They also
  // wait while the client does not read.
  absl::Status Handle(std::string_view message) override {
    Schedule();
    if (!events_.has_value() && requests_.empty() && sink().IsWritable()) {
      return Execute(message);
    }
    requests_.emplace_back(message);
    request_bytes_ += tenants::kMemoryOfQueuedMessage + message.size();
    return Charge({1, request_bytes_});
  }

  absl::Status ExecuteQueued(Work& budget) {
    const std::string message = std::move(requests_.front());
    requests_.pop_front();
    request_bytes_ -= tenants::kMemoryOfQueuedMessage + message.size();
    Charge({1, request_bytes_}).IgnoreError();
    budget -= tenants::kWorkOfEntry + tenants::WorkOfBytes(message.size());
    return Execute(message);
  }

  absl::Status Execute(std::string_view message) {
    etcdserverpb::WatchRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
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

  // Thousands of streams can end with one connection, so each erases only a few small watches here.
  void OnEnded() override {
    events_.reset();
    HoldResponse(0);
    Work budget = tenants::kStreamEndAllowance;
    if (watches_.empty() || WorkOfErasing(watches_.begin()->second) <= budget) {
      EraseSome(budget);
    } else {
      Schedule();
    }
  }

  static Work WorkOfErasing(const Watch& watch) { return tenants::WorkOfBytes(BytesOf(watch)); }

  // The scheduler keeps the call alive until all its watches are erased.
  void EraseSome(Work& budget) {
    while (budget > kNoWork && !watches_.empty()) {
      budget -= WorkOfErasing(watches_.begin()->second);
      Erase(watches_.begin());
    }
    if (!watches_.empty()) {
      Schedule();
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
    NoteKey(request.key());
    Watch watch{.id = request.watch_id(),
                .serial = ++context().last_serial,
                .key = request.key().empty() ? std::string(1, '\0') : request.key(),
                .range_end = request.range_end(),
                .start = tenants::Revision(request.start_revision()),
                .sends_puts = std::ranges::count(request.filters(), Request::NOPUT) == 0,
                .sends_deletions = std::ranges::count(request.filters(), Request::NODELETE) == 0,
                .with_previous = request.prev_kv(),
                .wants_progress = request.progress_notify(),
                .may_fragment = request.fragment(),
                .on_marked = [this](Watch& marked) { Enqueue(marked); }};
    etcdserverpb::WatchResponse response = ResponseFor(kNoWatch);
    response.set_created(true);
    if (const absl::Status denial = CheckRead(watch.range());
        !denial.ok() && watch.start >= tenants::kNoRevision) {
      context().access.LogDenial(grant(), method(), grant().principal);
      response.set_canceled(true);
      response.set_cancel_reason(CancelReasonOf(denial));
      Answer(response);
      return absl::OkStatus();
    }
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
    watch.cursor = {watch.start == tenants::kNoRevision ? revision + 1 : watch.start, 0};
    starts_.insert(watch.start);
    if (watch.cursor.revision - revision > kMaxLead ||
        watch.cursor.revision < keyspace().compacted()) {
      ReportCompaction(watch);
    } else if (watch.cursor.revision > revision) {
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
    return tenants::kMemoryOfWatch + watch.key.size() + watch.range_end.size();
  }

  void Erase(std::map<int64_t, Watch>::iterator at) {
    const Watch& watch = at->second;
    if (watch.state == Watch::State::kIdle) {
      context().watches.Remove(grant().tenant, watch);
    }
    marked_.erase(watch.turn);
    starts_.erase(starts_.find(watch.start));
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
    response.set_compact_revision(std::max<int64_t>(keyspace().compacted().value(), 1));
    Answer(response);
  }

  size_t FragmentBytes() const {
    constexpr size_t kSlackBytes = size_t{512} << 10;
    return context().member.config.max_request_bytes + kSlackBytes;
  }

  // Works on the response in progress. Returns false if the call has ended, or if it must wait for
  // the budget of responses, which the next tick checks again.
  bool ContinueEvents(Work& budget) {
    KVORUM_CHECK(!marked_.empty(), "a response in progress has no marked watch");
    Watch& watch = *marked_.begin()->second;
    if (!events_->CanRead(keyspace())) {
      ++context().counters[grant().tenant].cancelled_watches;
      if (has_begun_message_ || is_between_fragments_) {
        Finish(ToStatus(Error::kTimeout));  // the client resumes, and learns of the compaction
        return false;
      }
      events_.reset();
      marked_.erase(watch.turn);
      ReportCompaction(watch);
      return true;
    }
    if (!events_->Measure(keyspace(), budget)) {
      return true;
    }
    if (events_->size() > 0 && !SendEvents(watch, budget)) {
      return false;
    }
    if (events_->size() == 0) {
      EndResponse(watch);
    }
    return true;
  }

  // Sends the next part. Returns false if the budget of responses cannot hold it.
  bool SendEvents(Watch& watch, Work& budget) {
    std::string part;
    if (!has_begun_message_) {
      if (events_->size() > ResponseParts::kPartBytes &&
          !HoldResponse(BufferedBytes(events_->size()))) {
        return false;
      }
      using Response = etcdserverpb::WatchResponse;
      context().member.AppendHeader(grant().tenant, events_->revision(), part);
      wire::AppendNumber(Response::kWatchIdFieldNumber, watch.id, part);
      wire::AppendNumber(Response::kFragmentFieldNumber, events_->is_fragment() ? 1 : 0, part);
      sink().BeginMessage(part.size() + events_->size());
      has_begun_message_ = true;
      watch.has_sent_events = true;
      budget -= tenants::kWorkOfEntry;
    }
    events_->TakePart(keyspace(), budget, part);
    if (!part.empty()) {
      sink().SendPart(std::move(part));
    }
    return true;
  }

  void EndResponse(Watch& watch) {
    has_begun_message_ = false;
    is_between_fragments_ = events_->is_fragment();
    watch.cursor = std::max(watch.cursor, events_->end());
    if (is_between_fragments_) {
      events_.emplace(watch, FragmentBytes(), watch.cursor.revision);
      return;
    }
    events_.reset();
    marked_.erase(watch.turn);
    if (const tenants::Revision newest = keyspace().revision(); watch.cursor.revision > newest) {
      context().watches.Add(grant().tenant, newest, watch);
    } else {
      Enqueue(watch);
    }
  }

  // Returns true if the watch that starts at `start` has begun.
  bool HasBegun(tenants::Revision start) const {
    KVORUM_MUTANT(ProgressBeforeStart, return true);
    return start <= keyspace().revision();
  }

  // Sends the periodic progress of the next watch. REQUIRES: the index is current.
  void NotifyNext(Work& budget) {
    KVORUM_CHECK(context().watches.IsCurrent(grant().tenant),
                 "progress would overtake events of the tenant {}", grant().tenant);
    const auto next = watches_.lower_bound(*next_notified_);
    budget -= tenants::kWorkOfItem;
    if (next == watches_.end()) {
      next_notified_.reset();
      return;
    }
    auto& [id, watch] = *next;
    next_notified_ = id < INT64_MAX ? std::optional(id + 1) : std::nullopt;
    if (!std::exchange(watch.has_sent_events, false) && watch.wants_progress &&
        watch.state == Watch::State::kIdle && HasBegun(watch.start)) {
      Answer(ResponseFor(id));
      budget -= tenants::kWorkOfEntry;
    }
  }

  // An answer promises that no watch of the stream will send an event up to its revision.
  void MaybeAnswerProgress() {
    if (!owes_progress_ || !marked_.empty() || !context().watches.IsCurrent(grant().tenant)) {
      return;
    }
    owes_progress_ = false;
    if (!starts_.empty() && HasBegun(*starts_.rbegin())) {
      Answer(ResponseFor(kNoWatch));
    }
  }

  Budget::Lease held_;  // of the budget of watches
  std::map<int64_t, Watch> watches_;
  std::map<uint64_t, Watch*> marked_;        // by turn
  std::multiset<tenants::Revision> starts_;  // of all watches
  std::optional<WatchEvents> events_;        // the response in progress, of the first marked watch
  bool has_begun_message_ = false;
  bool is_between_fragments_ = false;
  std::deque<std::string> requests_;
  size_t request_bytes_ = 0;
  uint64_t last_turn_ = 0;
  int64_t next_id_ = 0;
  bool owes_progress_ = false;
  std::optional<int64_t> next_notified_;  // the id with which periodic progress continues
  TimePoint next_progress_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeWatchCall(FrontCall::Start start) {
  return std::make_shared<WatchCall>(std::move(start));
}

}  // namespace kvorum::etcd
