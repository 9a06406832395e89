#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/front_call.h"
#include "server/etcd/front/response_parts.h"
#include "server/etcd/front/scan_places.h"

namespace kvorum::etcd {

// Builds one response in slices.
class Scan {
 public:
  virtual ~Scan() = default;

  // Works until `budget` is used up. Returns true once `response` is complete.
  // REQUIRES: CanReadAt(keyspace, first_place).
  virtual bool Step(const tenants::Keyspace& keyspace, Work& budget) = 0;
  // Returns about the memory that it holds besides `response`.
  virtual size_t held_bytes() const = 0;

  ResponseParts response;
  std::optional<Error> refusal;  // if Step sets it, the call fails with it
  // The earliest place that it reads. The call fails if the history is trimmed beyond that, so
  // that a slow client cannot keep versions alive.
  tenants::Place first_place{tenants::kMaxRevision, 0};
  Error error_if_trimmed = Error::kTimeout;
  Error error_if_too_large = Error::kTooManyRequests;
};

// A call whose response can grow with the data. It is sent as the client reads it.
//
// Every call gets one slice at once, which completes a small response. To go on, it needs one of
// its tenant's few places, and its memory from the budget of responses. Without those, it drops
// the scan and queues with nothing but its request, because etcd's clients do not repeat a refused
// call. It gives up its place once it only waits for its client.
class ScanCall : public FrontCall {
 public:
  using FrontCall::FrontCall;
  ~ScanCall() override;

  void Step(Work& budget) final;
  void OnTick(TimePoint now) final;

 protected:
  // Schedules the response. Call it at most once.
  void BeginResponse();
  // Creates the scan on the newest image. It is called again after the call has queued.
  virtual absl::StatusOr<std::unique_ptr<Scan>> MakeScan(Work& budget) = 0;
  // Sends the next part. It is only used if the response does not go out as one small message.
  virtual void SendPart(ResponseParts& response, bool is_first);

  void OnEnded() final;

 private:
  enum class Stage { kUnused, kDue, kScanning, kSending, kDraining };

  void Start(Work& budget);
  void Continue(Work& budget);
  void Send(Work& budget);
  bool FailIfTrimmed();
  void DropScan();

  // Returns true if the call has a place now.
  bool TakePlace();
  void Queue();
  // Gives up the place and the position in the queue, and wakes the next call.
  void Leave();
  void Wake(ScanPlaces::Waiter waiter);

  Stage stage_ = Stage::kUnused;
  std::unique_ptr<Scan> scan_;
  size_t wanted_bytes_ = 0;  // 0 until the call needs the budget of responses
  ScanPlaces::Claim claim_;
  bool has_sent_ = false;
};

}  // namespace kvorum::etcd
