#include "server/publish/committed_state.h"

namespace kvorum::publish {

CommittedState::CommittedState(const PublisherConfig& config)
    : config_(config),
      tail_(config.tail_max_bytes),
      filtered_(config),
      snapshots_(config.buffer_max_bytes / 2) {}

void CommittedState::OnCommit(const CommittedUpdate& update) {
  tail_.Append(MakeTailEntry(update, config_.generation, config_.max_message_bytes));
  filtered_.OnCommit(update);
  if (config_.access.can_refuse()) {
    acl_changes_.OnCommit(update);
  }
}

void CommittedState::OnImage(const std::shared_ptr<const MetadataImage>& image) {
  is_known_ = true;
  image_ = image;
  position_ = image->provenance().position();
  if (config_.access.can_refuse()) {
    acl_changes_.OnImage(std::get<SharedImage<AclsImage>>(image->images()), position_.offset,
                         /*is_contiguous=*/position_ == tail_.end());
  }
  if (position_ == tail_.end()) {
    filtered_.OnImage(*image);
  } else {
    // The image came from a snapshot, not from the reported commits.
    tail_.ResetTo(position_);
    filtered_.ResetTo(*image);
  }
}

}  // namespace kvorum::publish
