#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/base/ids.h"
#include "tests/sim/checkers/stream_checker.h"

namespace kvorum::sim {

// A simulated broker, as the nemesis and the liveness phase control it. It outlives its processes.
class BrokerModel {
 public:
  virtual ~BrokerModel() = default;

  virtual int id() const = 0;
  virtual bool is_up() const = 0;
  virtual std::optional<int64_t> broker_epoch() const = 0;
  virtual Offset applied_end() const = 0;
  // Returns nullopt unless the broker has an open metadata stream.
  virtual std::optional<BookmarkCount> bookmarks() const = 0;

  virtual void Start() = 0;
  virtual void Crash() = 0;
  // Begins a controlled shutdown.
  virtual void Leave() = 0;
  // Interrupts the connections on which the broker follows the metadata.
  virtual void CutStream() = 0;
  // Sends the registration of a second process that has this broker's id by mistake.
  virtual void StartTwin() = 0;
  // Makes the broker read without delay and stop changing ISRs.
  virtual void Calm() = 0;
};

using BrokerModels = std::vector<std::unique_ptr<BrokerModel>>;

}  // namespace kvorum::sim
