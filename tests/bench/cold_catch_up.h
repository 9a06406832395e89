#pragma once

namespace kvorum::bench {

// Starts three controllers, creates `partitions` partitions, and prints how long a new subscriber
// takes to receive and decode them.
void MeasureColdCatchUp(int partitions, bool is_secure);

}  // namespace kvorum::bench
