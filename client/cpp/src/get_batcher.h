#pragma once

#include <grpcpp/channel.h>

#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "client/call_batcher.h"
#include "client/call_timer.h"
#include "kvorum/v1/entry.pb.h"

namespace kvorum::client {

// Reads the keys of concurrent gets with one GetMany call. It has no thread, because one of the
// waiting callers sends the batch. A get never joins a batch that was already sent, which could
// miss an acknowledged write. Owned by ControllerClient. Thread-safe.
class GetBatcher : public CallBatcher {
 public:
  // Later gets wait for one of these calls to end, and then form the next batch.
  static constexpr int kMaxCallsInFlight = 2;

  struct Answer {
    v1::GetEntryResponse response;
    v1::ItemStatus status;  // of the key
  };

  explicit GetBatcher(CallTimer& timer) : timer_(timer) {}

  // Returns nullopt if the get needs a separate call, because its batch failed, left its key
  // unread, or did not end by `deadline`.
  std::optional<Answer> Get(const std::shared_ptr<grpc::Channel>& channel,
                            const v1::GetEntryRequest& request, TimePoint deadline);

 private:
  struct Waiter {
    v1::EntryKey name;
    bool is_sent = false;
    bool is_done = false;
    std::optional<Answer> answer;
    std::condition_variable wake;
  };
  using Batch = std::vector<std::shared_ptr<Waiter>>;

  // The gets that can share a batch.
  struct Lane {
    std::deque<std::shared_ptr<Waiter>> unsent;
    int calls_in_flight = 0;
    int callers = 0;
  };
  // The channel, the cluster id and the encoded read options.
  using LaneKey = std::tuple<const grpc::Channel*, std::string, std::string>;

  // Returns `sender` and the gets that have waited longest. REQUIRES: mutex_ held.
  static Batch TakeBatch(Lane& lane, const std::shared_ptr<Waiter>& sender);
  // Returns a response without results if the call fails. `like` has the batch's options.
  v1::GetEntriesResponse Send(const std::shared_ptr<grpc::Channel>& channel,
                              const v1::GetEntryRequest& like, const Batch& batch,
                              TimePoint deadline);
  // REQUIRES: mutex_ held.
  static void HandOut(v1::GetEntriesResponse response, const Batch& batch);

  CallTimer& timer_;
  std::mutex mutex_;  // guards the lanes and their waiters, except for the names
  std::map<LaneKey, Lane> lanes_;
};

}  // namespace kvorum::client
