#include "server/observability/metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/observability/page_of.h"

namespace kvorum {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr Answered kPut{
    .method = "Put", .request_class = RequestClass::kWrite, .took = milliseconds(20)};

TEST(MetricsTest, ShowsHowLongCommitsTakeToEveryBroker) {
  Metrics metrics;
  EXPECT_THAT(PageOf(metrics), HasSubstr("kvorum_metadata_propagation_seconds_count 0\n"));
  metrics.ObservePropagation(microseconds(500));
  metrics.ObservePropagation(milliseconds(30));
  metrics.ObservePropagation(milliseconds(40));
  metrics.ObservePropagation(seconds(100));
  EXPECT_THAT(PageOf(metrics),
              AllOf(HasSubstr("\n# TYPE kvorum_metadata_propagation_seconds histogram\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_count 4\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_sum 100.0705\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_bucket{le=\"0.001\"} 1\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_bucket{le=\"0.025\"} 1\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_bucket{le=\"0.05\"} 3\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_bucket{le=\"60\"} 3\n"),
                    HasSubstr("\nkvorum_metadata_propagation_seconds_bucket{le=\"+Inf\"} 4\n")));
}

TEST(MetricsTest, CountsRepliesByMethodAndCode) {
  Metrics metrics;
  metrics.OnAnswered(kPut);
  metrics.OnAnswered(kPut);
  metrics.OnReply("Put", absl::StatusCode::kUnavailable);
  EXPECT_THAT(PageOf(metrics),
              AllOf(HasSubstr("\nkvorum_requests_total{code=\"OK\",method=\"Put\"} 2\n"),
                    HasSubstr("\nkvorum_requests_total{code=\"UNAVAILABLE\",method=\"Put\"} 1\n"),
                    HasSubstr("\nkvorum_request_seconds_total{method=\"Put\"} 0.04\n")));
}

TEST(MetricsTest, TimesRequestsByClassButNotThoseThatWaitOnPurpose) {
  Metrics metrics;
  metrics.OnAnswered(kPut);
  metrics.OnAnswered({.method = "AwaitApplied", .took = seconds(9)});
  EXPECT_THAT(
      PageOf(metrics),
      AllOf(HasSubstr("\nkvorum_request_duration_seconds_count{class=\"write\"} 1\n"),
            HasSubstr("\nkvorum_request_duration_seconds_bucket{class=\"write\",le=\"0.01\"} 0\n"),
            HasSubstr("\nkvorum_request_duration_seconds_bucket{class=\"write\",le=\"0.025\"} 1\n"),
            HasSubstr("\nkvorum_request_duration_seconds_count{class=\"read\"} 0\n"),
            HasSubstr("\nkvorum_request_seconds_total{method=\"AwaitApplied\"} 9\n")));
}

TEST(MetricsTest, CountsElectionsAndTimesThoseThatItSees) {
  Metrics metrics;
  const auto at = [](int64_t ms) { return TimePoint(milliseconds(ms)); };
  metrics.NoteLeadership(at(0), {.epoch = Epoch(3)});
  metrics.NoteLeadership(at(10), {.epoch = Epoch(3), .leader_id = NodeId(1)});
  EXPECT_THAT(PageOf(metrics), AllOf(HasSubstr("\nkvorum_leader_changes_total 0\n"),
                                     HasSubstr("\nkvorum_election_duration_seconds_count 0\n")))
      << "who begins finds a leader";
  metrics.NoteLeadership(at(100), {.epoch = Epoch(4)});
  metrics.NoteLeadership(at(130), {.epoch = Epoch(5)});
  metrics.NoteLeadership(at(150), {.epoch = Epoch(5), .leader_id = NodeId(1)});
  EXPECT_THAT(PageOf(metrics), AllOf(HasSubstr("\nkvorum_leader_changes_total 1\n"),
                                     HasSubstr("\nkvorum_election_duration_seconds_sum 0.05\n")));
}

}  // namespace
}  // namespace kvorum
