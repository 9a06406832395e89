#pragma once

#include <asio/io_context.hpp>
#include <chrono>
#include <cstdint>

#include "server/base/time.h"
#include "server/runtime/fair_queue.h"

namespace kvorum::http {

// Holds the connections that have input. A read includes parsing the requests that it completes, so
// reading all connections in one turn would let a client with many of them stop the loop. Only the
// server's loop may use it.
class ReadQueue {
 public:
  // No further read begins in a turn after this time.
  static constexpr Duration kMaxTimePerTurn = std::chrono::milliseconds(2);

  // The size of a connection's last read. A bulky read can complete a large request.
  enum class Input : uint8_t { kNone, kSmall, kBulky };

  explicit ReadQueue(asio::io_context& io) : io_(io) {}

  // Runs `read` in a later turn. Turns of bulky reads alternate with those of the others, so that a
  // backlog of one kind cannot starve the other. Within a kind, the owners get equal time, and an
  // owner's new connections count as another owner.
  void Add(uint64_t owner, Input last_input, kvorum::Task read);

 private:
  void ScheduleTurn();
  void RunTurn();

  asio::io_context& io_;
  FairQueue small_reads_{/*pauses=*/false};  // including the first reads
  FairQueue bulky_reads_{/*pauses=*/false};
  Duration small_credit_{};  // for which a backlog of small reads still precedes the bulky ones
  int new_reads_ = 0;        // added by the last poll
  bool is_turn_scheduled_ = false;
};

}  // namespace kvorum::http
