#include "server/commands/requests/request_index.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/base/random.h"
#include "server/commands/requests/completed_requests.h"
#include "server/commands/requests/request_expiry.h"
#include "server/metadata/common/entity_hash.h"

namespace kvorum {
namespace {

class RequestIndexTest : public testing::Test {
 protected:
  // Completes a request as the leader does, and returns the offset of its record.
  int64_t Complete(const Uuid& id, const std::string& principal, const ExpiryOptions& expiry = {}) {
    std::vector<v1::MetadataRecord> records;
    if (auto expired = ExpireRequests(image_, {.max_count = 60}, expiry)) {
      records.push_back(*std::move(expired));
    }
    next_ = next_ + 2;
    records.push_back(*CompleteRequest({id, 7, principal}, "reply", {next_, Epoch(1)}, 0));
    index_.BeforeReplay(records, image_);
    if (records.size() == 2) {
      image_.Replay(records.front().expire_requests(), next_ - 1);
    }
    image_.Replay(records.back().completed_request(), next_);
    index_.AfterReplay(image_);
    return next_.value();
  }

  // Returns 0 if the request is not found.
  int64_t OffsetOf(const Uuid& id, const std::string& principal) const {
    return index_.Find(image_, id, principal).value_or(v1::CompletedRequestRecord()).offset();
  }

  Random random_{3};
  RequestsImage image_;
  RequestIndex index_;
  Offset next_{0};
};

TEST_F(RequestIndexTest, FindsExactlyTheRequestsOfTheImageThroughEvictionsAndRebuilds) {
  std::vector<Uuid> ids;
  for (int i = 0; i < 50; ++i) {
    ids.push_back(Uuid::FromRandom(random_));
  }
  const std::vector<std::string> principals = {"User:a", "User:b", "User:c"};
  for (uint64_t step = 1; step <= 600; ++step) {
    const Uuid& added = ids[random_.Below(ids.size())];
    const std::string& writer = principals[random_.Below(principals.size())];
    if (OffsetOf(added, writer) == 0) {
      const Offset aged_below = random_.OneIn(1, 40) ? next_ - 60 : Offset(0);
      Complete(added, writer, {.aged_below = aged_below});
    }
    if (step % 100 == 0) {
      index_ = RequestIndex(image_, /*seed=*/step);
    }
    std::map<std::pair<Uuid, std::string>, int64_t> stored;
    v1::MetadataRecord record;
    for (RequestsCursor cursor = image_.Records(); cursor.Next(record);) {
      if (const auto& request = record.completed_request(); record.has_completed_request()) {
        stored[{*Uuid::FromBytes(request.request_id()), request.principal()}] = request.offset();
      }
    }
    for (const Uuid& id : ids) {
      ASSERT_EQ(OffsetOf(id, writer), (stored[{id, writer}])) << step;
    }
  }
}

TEST_F(RequestIndexTest, AnEmptyPrincipalMatchesAnyOther) {
  const Uuid shared = Uuid::FromRandom(random_);
  Complete(shared, "User:b");
  const int64_t lowest = Complete(shared, "User:a");
  Complete(shared, "User:c");
  EXPECT_EQ(OffsetOf(shared, ""), lowest);
  EXPECT_EQ(OffsetOf(shared, "User:d"), 0);

  const Uuid unowned = Uuid::FromRandom(random_);
  const int64_t offset = Complete(unowned, "");
  EXPECT_EQ(OffsetOf(unowned, "User:d"), offset);
}

TEST_F(RequestIndexTest, FollowsADowngradeThatDropsTheOwners) {
  const Uuid id = Uuid::FromRandom(random_);
  Complete(id, "User:b");
  const int64_t lowest = Complete(id, "User:a");
  v1::MetadataRecord downgrade;
  downgrade.mutable_feature_level();
  index_.BeforeReplay({downgrade}, image_);
  image_.DropOwners();
  index_.AfterReplay(image_);
  EXPECT_EQ(image_.count, 1U);
  EXPECT_EQ(OffsetOf(id, "User:b"), lowest);
}

TEST_F(RequestIndexTest, TheStateHashIsThatOfTheRecord) {
  const Uuid id = Uuid::FromRandom(random_);
  Complete(id, "User:a");
  EXPECT_EQ(image_.state_hash,
            EntityHash(v1::MetadataRecord::kCompletedRequest, *index_.Find(image_, id)));
}

TEST_F(RequestIndexTest, AbortsIfARequestIsCompletedTwice) {
  const Uuid id = Uuid::FromRandom(random_);
  Complete(id, "User:a");
  EXPECT_DEATH(Complete(id, "User:a"), "completed twice");
}

}  // namespace
}  // namespace kvorum
