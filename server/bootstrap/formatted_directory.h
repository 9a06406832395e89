#pragma once

#include <string>
#include <utility>

#include "server/base/status_macros.h"
#include "server/bootstrap/first_state_source.h"
#include "server/bootstrap/initialize_request.h"
#include "server/bootstrap/self_description.h"

namespace kvorum {

// A data directory that has its first state.
class FormattedDirectory : public FirstStateSource {
 public:
  FormattedDirectory(ServerConfig config, MetaProperties properties)
      : config_(std::move(config)), properties_(std::move(properties)) {}

  const ServerConfig& config() const { return config_; }
  const MetaProperties& properties() const { return properties_; }

  std::string Announcement() const override {
    return "kvorumd ready " + ListenersText(config_, properties_.node_id);
  }
  v1::DescribeNodeResponse Describe() const override {
    return DescribeMember(config_, properties_);
  }
  absl::StatusOr<Verdict> Check(const SuppliedState& state) const override {
    KVORUM_RETURN_IF_ERROR(CompareWith(properties_, state.request, state.voters));
    return Verdict{.generation = properties_.generation, .is_stored = true};
  }

 private:
  const ServerConfig config_;
  const MetaProperties properties_;
};

}  // namespace kvorum
