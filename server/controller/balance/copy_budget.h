#pragma once

#include <cstdint>
#include <map>

#include "server/controller/balance/balance_view.h"

namespace kvorum::controller {

// These limits apply to each broker as a source, and separately as a destination.
inline constexpr int kMaxLargeMovesPerBroker = 2;
inline constexpr int kMaxMovesPerBroker = 50;
inline constexpr int kSecondsInFlight =
    10;  // further moves start while all can finish in this time

// The copies in flight, including those that an operator has started. It decides whether another
// one can start. It borrows its arguments, and lives for one round.
class CopyBudget {
 public:
  CopyBudget(const BalanceInput& input, const BalanceView& view);

  // Counts the move of a partition and returns true, if its brokers have the bandwidth and space.
  bool TryStart(int32_t index, const BrokerList& added, const BrokerList& removed);

 private:
  struct Flow {
    int moves = 0;
    double bytes = 0;  // still to be copied; infinite if a size is unknown
    double write_rate = 0;
  };
  struct Use {
    Flow sent;
    Flow received;
    int changed_logs = 0;  // arriving and leaving
    int64_t incoming = 0;  // the bytes that its report lacks
  };

  Flow FlowOf(int32_t index, int64_t bytes) const;
  bool Admits(const Flow& running, const Flow& more) const;
  void Count(int32_t index, BrokerId destination, int64_t bytes);

  const SizeReports& sizes_;
  const BalanceView& view_;
  const double rate_;
  std::map<BrokerId, Use> uses_;
};

}  // namespace kvorum::controller
