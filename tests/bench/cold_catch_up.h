#pragma once

#include <string>

namespace kvorum::bench {

// The cost of receiving and decoding one snapshot.
struct ColdCatchUp {
  double seconds = 0;
  double mib = 0;
  double server_cpu_seconds = 0;
  double subscriber_cpu_seconds = 0;
};

// Starts three controllers of `daemon`, creates `partitions` partitions, and subscribes once.
ColdCatchUp MeasureColdCatchUp(const std::string& daemon, int partitions, bool is_secure);

}  // namespace kvorum::bench
