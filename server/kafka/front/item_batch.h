#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/kafka/front/call.h"

namespace kvorum::kafka {

// Counts how often a request names each item. Kafka gives one result for an item, and refuses it if
// it is named more than once.
template <typename Key>
class Mentions {
 public:
  void Add(const Key& key) { ++counts_[key]; }
  // Returns the count the first time that it is called for `key`, and 0 after that.
  int Take(const Key& key) { return std::exchange(counts_[key], 0); }
  size_t size() const { return counts_.size(); }

 private:
  std::map<Key, int> counts_;
};

// Executes the items of one Kafka request, in as many commands as Kvorum's limits require. The
// commands run one after another, so a large request does not monopolize the node.
template <typename Command>
class ItemBatch {
 public:
  using Result = std::remove_cvref_t<decltype(std::declval<ReplyTo<Command>>().results(0))>;
  // Receives the outcome of one item. The result is empty if the whole command failed.
  using OnResult = std::function<void(const Error&, const Result&)>;

  // Each command starts as a copy of `empty`, and holds items up to a total weight of `capacity`.
  ItemBatch(CallPtr call, Command empty, size_t capacity)
      : run_(std::make_shared<Progress>(Progress{.call = std::move(call)})),
        empty_(std::move(empty)),
        capacity_(capacity) {}

  // Returns the command to which the caller must add an item that yields exactly one result.
  Command& Add(OnResult on_result, size_t weight = 1) {
    if (run_->parts.empty() || weight_ + weight > capacity_) {
      run_->parts.push_back({.command = empty_});
      weight_ = 0;
    }
    weight_ += weight;
    run_->parts.back().on_results.push_back(std::move(on_result));
    return run_->parts.back().command;
  }
  // The same for an item whose outcome is only an error. `target` must outlive the batch.
  template <typename Target>
  Command& AddFor(Target& target, size_t weight = 1) {
    return Add([&target](const Error& error, const Result&) { error.CopyTo(target); }, weight);
  }

  // Calls `done` after the last item. Its argument is the error of the last command that failed as
  // a whole, if any.
  void Run(std::function<void(const Error&)> done) && {
    run_->done = std::move(done);
    Next(run_);
  }

 private:
  struct Part {
    Command command;
    std::vector<OnResult> on_results;
  };
  struct Progress {
    CallPtr call;
    std::vector<Part> parts;
    size_t next = 0;
    Error failure;
    std::function<void(const Error&)> done;
  };

  static void Next(const std::shared_ptr<Progress>& run) {
    if (run->next == run->parts.size()) {
      run->done(run->failure);
      return;
    }
    Submit(*run->call, std::move(run->parts[run->next].command),
           [run](const absl::StatusOr<ReplyTo<Command>>& reply) {
             const std::vector<OnResult> on_results = std::move(run->parts[run->next++].on_results);
             if (!reply.ok()) {
               run->failure = run->call->ErrorOf(reply.status());
             } else {
               run->call->committed_end = Offset(reply->header().committed().offset());
             }
             KVORUM_CHECK(
                 !reply.ok() || reply->results_size() == static_cast<int>(on_results.size()),
                 "{} results for {} items of {}", reply->results_size(), on_results.size(),
                 run->call->api);
             for (int i = 0; i < static_cast<int>(on_results.size()); ++i) {
               if (reply.ok()) {
                 on_results[i](run->call->ErrorOf(reply->results(i).status()), reply->results(i));
               } else {
                 on_results[i](run->failure, Result());
               }
             }
             Next(run);
           });
  }

  std::shared_ptr<Progress> run_;
  const Command empty_;
  const size_t capacity_;
  size_t weight_ = 0;  // of the last command
};

// Runs `batch` and then sends the response.
template <typename Command, typename Request>
void RunAndFinish(ItemBatch<Command>& batch, const ExchangePtr<Request>& call) {
  std::move(batch).Run([call](const Error&) { call->Finish(); });
}

}  // namespace kvorum::kafka
