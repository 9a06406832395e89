#pragma once

#include <optional>
#include <string>

#include "tests/bench/systems/system.h"

namespace kvorum::bench {

// The client side of a system that serves etcd's API: etcd itself, or bare_server.
class EtcdApi : public System {
 public:
  std::optional<LoadResult> Run(Work work, const LoadOptions& options) override;
  RawCall Put(const std::string& key, const std::string& value) const override;
  RawCall Subscribe() const override;
};

}  // namespace kvorum::bench
