#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/maintenance.pb.h"
#include "server/base/ids.h"
#include "server/commands/common/paging.h"
#include "server/metadata/metadata_image.h"
#include "storage/types/record_batch.h"

namespace kvorum {

// The state of one ListCommits call. It receives batches, newest first, and collects the matching
// commits. It does no I/O and is used by one thread at a time.
class CommitSearch {
 public:
  // Starts at the end of `image`, or where the previous page ended. `image` also supplies topic
  // names. Returns INVALID_REQUEST for an invalid filter.
  static absl::StatusOr<CommitSearch> Begin(const v1::ListCommitsRequest& request,
                                            std::shared_ptr<const MetadataImage> image);

  // Returns the offset below which the log has not been searched yet.
  Offset next() const { return next_; }
  // Returns true if the page is full or no older commit can match.
  bool is_done() const { return is_full_ || is_over_; }

  // Searches `batches`, which must be in log order and end at next().
  absl::Status Look(const std::vector<RecordBatch>& batches);

  // Returns the page without its header. `log_start` is the start of the local log.
  v1::ListCommitsResponse Finish(Offset log_start);

 private:
  CommitSearch(v1::ListCommitsRequest request, std::shared_ptr<const MetadataImage> image,
               Page page)
      : request_(std::move(request)), image_(std::move(image)), page_(std::move(page)) {}

  absl::Status ReadToken();
  absl::Status LookAt(const RecordBatch& batch);
  absl::Status AddRecords(const RecordBatch& batch, v1::CommitSummary& commit);
  void AddControlRecords(const RecordBatch& batch, v1::CommitSummary& commit) const;
  void AddChange(v1::ThingChange change, v1::CommitSummary& commit) const;
  std::string NameOf(const std::string& topic_id) const;
  std::string TokenKey() const;

  v1::ListCommitsRequest request_;
  std::shared_ptr<const MetadataImage> image_;
  Page page_;
  // Topic names found in the log, by id. Deleted topics are no longer in the image.
  std::map<std::string, std::string> topic_names_;
  Offset next_;
  bool is_full_ = false;
  bool is_over_ = false;
  v1::ListCommitsResponse response_;
};

}  // namespace kvorum
