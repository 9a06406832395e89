#pragma once

#include <chrono>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string_view>

// Every price of the work for a tenant, and every allowance that bounds it. Work is counted instead
// of timed, so it is the same in the simulator.
namespace kvorum::tenants {

// An amount of work. One unit takes at most about half a microsecond. Plain value.
class Work {
 public:
  constexpr Work() = default;
  constexpr explicit Work(int64_t units) : units_(units) {}

  constexpr int64_t units() const { return units_; }

  friend constexpr auto operator<=>(Work, Work) = default;
  friend constexpr Work operator+(Work a, Work b) { return Work(a.units_ + b.units_); }
  friend constexpr Work operator-(Work a, Work b) { return Work(a.units_ - b.units_); }
  friend constexpr Work operator*(std::integral auto count, Work price) {
    return Work(static_cast<int64_t>(count) * price.units_);
  }
  // Returns how often `price` fits into `budget`.
  friend constexpr int64_t operator/(Work budget, Work price) {
    return budget.units_ / price.units_;
  }
  constexpr Work& operator+=(Work other) { return *this = *this + other; }
  constexpr Work& operator-=(Work other) { return *this = *this - other; }

 private:
  int64_t units_ = 0;
};

inline constexpr Work kNoWork;

// --- Prices ---

// Visiting the next key, change, lease or watch, or handling one comparison or operation of a
// transaction. Parsing and freeing such an item takes far longer than copying its few bytes.
inline constexpr Work kWorkOfItem(1);
// Finding a key from the root of a tree, which misses the cache several times.
inline constexpr Work kWorkOfSearch(2);
// Changing a key, which updates several trees.
inline constexpr Work kWorkOfChange(4);
// Building one small message, such as a write's outcome, the head of a watch's response, the answer
// to a renewal, or an entry of a snapshot.
inline constexpr Work kWorkOfEntry(4);
// Scheduling and starting one step of a task.
inline constexpr Work kWorkOfStep(8);
// Framing a response and writing it to the socket. The step that has built it pays for its bytes.
inline constexpr Work kWorkOfResponse(10);
// Reading, admitting and parsing a request, without its bytes.
inline constexpr Work kWorkOfCall(30);
// Appending, replicating and applying one batch of the log, without its content.
inline constexpr Work kWorkOfBatch(32);

// Copying or comparing bytes.
constexpr Work WorkOfBytes(size_t bytes) { return Work(static_cast<int64_t>(bytes / 256)); }

// Examining a key. Comparing long keys with a common prefix reads all of it.
constexpr Work WorkOfKey(std::string_view key) { return kWorkOfItem + WorkOfBytes(key.size()); }

// Finding a key, whose bytes are compared on the way down and again at the end.
constexpr Work WorkOfSearch(std::string_view key) {
  return kWorkOfSearch + WorkOfBytes(2 * key.size());
}

// Moving a key through a heap, which compares `bytes` of it.
constexpr Work WorkOfSorting(size_t bytes) { return kWorkOfSearch + WorkOfBytes(bytes); }

// Receiving a request. Large ones are writes, which are also forwarded, logged and replicated.
constexpr Work WorkOfRequest(size_t bytes) { return kWorkOfCall + 4 * WorkOfBytes(bytes); }

// Describing a change in `tenant history`, with its caller.
constexpr Work WorkOfListing(std::string_view key) { return 2 * kWorkOfEntry + WorkOfKey(key); }

// A job that can only be timed, such as hashing a password.
constexpr Work WorkOfTime(std::chrono::nanoseconds time) { return Work(time.count() / 500); }

// --- Allowances ---

// One tenant's turn on an etcd loop, and the turns before that loop serves its sockets again.
inline constexpr Work kSlice(1'000);
inline constexpr int kSlicesPerTurn = 4;
// One page of `tenant history`, `usage` or `export`, which is built on the node loop.
inline constexpr Work kPageAllowance = 5 * kSlice;
// The comparisons of one transaction, which cannot be divided into slices. The same again is for
// checking that its user may write all keys of its leases.
inline constexpr Work kComparisonAllowance(100'000);
// One round of renewals from an etcd loop, which the leader answers in one step.
inline constexpr Work kRenewalsAllowance = 20 * kSlice;
// Erasing the watches of one stream when it ends, because thousands can end with one connection.
inline constexpr Work kStreamEndAllowance = kWorkOfStep;
// Looking for a watch's next event through the versions of its keys. It covers one key.
inline constexpr Work kSkipAllowance(24);
// A turn of the node with more writes than this is too long to run on an etcd loop.
inline constexpr Work kBorrowedTurnAllowance = WorkOfBytes(size_t{128} << 10);
// One batch of forwarded writes. It also bounds the batch's bytes.
inline constexpr Work kBatchAllowance = WorkOfBytes(size_t{4} << 20);
// One tenant's writes in flight from one member. The log is a queue, so other tenants wait behind
// them. More would not raise the rate, because a follower fetches this much at a time.
inline constexpr Work kInFlightAllowance = WorkOfBytes(size_t{1} << 20);

// One step of the leader that changes `slice` keys.
constexpr Work LeaderAllowance(int32_t slice) { return slice * kWorkOfChange; }
// The same for a batch of writes, which also have their records and their outcomes.
constexpr Work WritesAllowance(int32_t slice) { return LeaderAllowance(slice + slice / 2); }

static_assert(kWorkOfItem < kWorkOfSearch && kWorkOfSearch < kWorkOfChange);
static_assert(kWorkOfStep + kWorkOfEntry < kSlice, "a turn must be able to answer a call");
static_assert(kInFlightAllowance < kBatchAllowance, "one tenant must not fill a batch");

}  // namespace kvorum::tenants
