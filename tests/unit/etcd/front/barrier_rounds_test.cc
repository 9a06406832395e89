#include "server/etcd/front/barrier_rounds.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace kvorum::etcd {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class BarrierRoundsTest : public ::testing::Test, private Backend, private Host {
 protected:
  void Renew(int64_t lease) {
    v1::LeaseQuery query;
    query.set_lease_id(lease);
    leases_.Add({.is_cancelled = std::make_shared<OneWayFlag>(),
                 .lease = query,
                 .waits_for_image = false,
                 .done = [this, lease](const v1::LeaseAnswer&) { answered_.push_back(lease); }});
    leases_.Flush();
  }

  void FireTimers() {
    for (const std::function<void()>& timer : std::exchange(timers_, {})) {
      timer();
    }
  }

  void Succeed(size_t round) {
    v1::ReadBarrierResponse response;
    while (std::cmp_less(response.leases_size(), sent_.at(round).size())) {
      response.add_leases();
    }
    leases_.OnFinished({ids_.at(round), response}, Offset(0));
    leases_.Flush();
  }
  void Fail(size_t round) {
    leases_.OnFinished({ids_.at(round), absl::UnavailableError("no leader")}, Offset(0));
    leases_.Flush();
  }

  std::vector<std::vector<int64_t>> sent_;  // the leases of each round
  std::vector<int64_t> answered_;

 private:
  void SendBarrier(BarrierId id, v1::ReadBarrierRequest request) override {
    ids_.push_back(id);
    sent_.emplace_back();
    for (const v1::LeaseQuery& query : request.leases()) {
      sent_.back().push_back(query.lease_id());
    }
  }
  void RunAfter(Duration /*delay*/, std::function<void()> task) override {
    timers_.push_back(std::move(task));
  }
  void Write(std::vector<OutgoingWrite> /*writes*/) override {}
  Now ReadClock() override { return {}; }
  void Post(std::function<void()> /*task*/) override {}
  void RunInBackground(std::function<bool()> /*work*/,
                       std::function<void(bool)> /*done*/) override {}

  std::vector<BarrierId> ids_;
  std::vector<std::function<void()>> timers_;
  BarrierRounds leases_{BarrierKind::kLeases, *this, *this};
};

TEST_F(BarrierRoundsTest, RenewalsPassAStalledRoundAndAreAnsweredInOrder) {
  Renew(1);
  Renew(2);
  Renew(3);
  FireTimers();
  ASSERT_THAT(sent_, ElementsAre(ElementsAre(1), ElementsAre(2, 3)));
  Succeed(1);
  EXPECT_THAT(answered_, IsEmpty());
  Succeed(0);
  EXPECT_THAT(answered_, ElementsAre(1, 2, 3));
}

TEST_F(BarrierRoundsTest, AFailureRepeatsThatRoundAndTheLaterOnesTogether) {
  for (int64_t lease = 1; lease <= 4; ++lease) {
    Renew(lease);
    FireTimers();
  }
  Succeed(2);
  Fail(1);
  Succeed(3);
  Succeed(0);
  EXPECT_THAT(answered_, ElementsAre(1));
  ASSERT_EQ(sent_.size(), 4U) << "it pauses first";
  FireTimers();
  ASSERT_THAT(sent_.back(), ElementsAre(2, 3, 4));
  Succeed(4);
  EXPECT_THAT(answered_, ElementsAre(1, 2, 3, 4));
}

}  // namespace
}  // namespace kvorum::etcd
