#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"
#include "storage/types/record_batch.h"

namespace kvorum {

class CommitFeed;
class MetadataDelta;
class RecordParser;

// Turns committed batches into the committed image, and passes them on to the subscribers: the same
// code on the leader and on every follower. Owned by Node; loop thread only.
class CommitApplier {
 public:
  // `genesis_chain` is the chain hash of the empty log.
  CommitApplier(CommitFeed& feed, uint64_t genesis_chain)
      : feed_(feed), chain_hash_(genesis_chain), image_(MetadataImage::Empty()) {}

  // REQUIRES: the batches follow on applied_end(), all of them committed. A record that this
  // version does not know ends the process: it can't tell what it would be missing.
  // The image shares its new entries with `planned`, which is the leader's other image, or null.
  // Returns false if it has paused, possibly before the last batch, because the tenants' records
  // have changed so many keys that other work must run first.
  bool Apply(const std::vector<RecordBatch>& batches, const MetadataImage* planned = nullptr);

  // Keeps the outcomes of the writes that `process` has forwarded, until they are taken.
  void CollectOutcomesOf(uint64_t process) { process_ = process; }
  std::vector<v1::TenantOutcome> TakeOutcomes() { return std::exchange(outcomes_, {}); }
  // Returns how often one tenant's revision has followed another's, since the last call.
  int64_t TakeWriterChanges() { return std::exchange(writer_changes_, 0); }

  // Goes on from `image`, which a snapshot gave. `chain_hash`: of the log below its end.
  void ResetTo(std::shared_ptr<const MetadataImage> image, uint64_t chain_hash);

  Offset applied_end() const { return image_->provenance().end_offset; }
  const std::shared_ptr<const MetadataImage>& image() const { return image_; }
  // Of the log below applied_end().
  uint64_t chain_hash() const { return chain_hash_; }
  // Returns a counter of the applied bytes, without the tenants'. It jumps at a snapshot.
  int64_t applied_bytes() const { return applied_bytes_; }

 private:
  // Returns true if the batch has a tenant's record.
  bool Replay(const RecordBatch& batch, RecordParser& parser, MetadataDelta& delta);

  CommitFeed& feed_;
  uint64_t process_ = 0;
  std::vector<v1::TenantOutcome> outcomes_;
  TenantId last_writer_ = kNoTenant;
  int64_t writer_changes_ = 0;
  int64_t applied_bytes_ = 0;
  uint64_t chain_hash_;
  std::shared_ptr<const MetadataImage> image_;
};

}  // namespace kvorum
