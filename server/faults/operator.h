#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::client {
class ControllerClient;
}

namespace kvorum::trouble {

// What `kvorumd dev` asks of its own controllers, by the API that everybody has. Each call blocks,
// for seconds at most. Owned by Troublemaker; one thread.
class Operator {
 public:
  // `endpoints`: the client listeners of nodes 1, 2 and so on.
  explicit Operator(std::vector<std::string> endpoints);
  ~Operator();
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Returns the epoch in which `node` leads, by now or all along.
  absl::StatusOr<int32_t> MakeLeader(int32_t node);
  // OK also if the broker is not registered.
  absl::Status Unregister(int32_t broker_id);

  // Both write entries of the namespace "kvorum-trouble".
  absl::Status WriteSmallCommit();
  // One that streams carry in parts. The first part adds entries and the last removes those of the
  // time before, so a copy with half of it, or that has missed it, has the wrong number of entries.
  absl::Status WriteLargeCommit();

 private:
  const std::unique_ptr<client::ControllerClient> client_;
};

}  // namespace kvorum::trouble
