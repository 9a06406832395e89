#pragma once

#include <cstdint>

namespace kvorum {

// Tells a node how many bytes its data can take, while the limit of its process changes.
class MemorySource {
 public:
  virtual ~MemorySource() = default;

  // Is called once on the node loop, when the node has caught up and before it reports that it is
  // ready. Returns the capacity from now on, or ends the process if `used` bytes do not fit.
  // `uncut_capacity` would keep all data.
  virtual int64_t Adopt(int64_t used, int64_t uncut_capacity) = 0;
  // Returns the present capacity, or 0 if it cannot be read. It is called off the loop, after Adopt
  // and one call at a time.
  virtual int64_t Read() = 0;
};

}  // namespace kvorum
