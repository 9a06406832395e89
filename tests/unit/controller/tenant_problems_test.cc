// The tenants' part of the health report, from the image to its texts.

#include "server/controller/tenants/tenant_problems.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/common/health/data_plane_health.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class TenantProblemsTest : public TenantWorld {
 protected:
  v1::HealthReport Assess() const {
    v1::DataPlaneStatus status;
    controller::DescribeTenantProblems(world_.image().tenants(), /*generation=*/0,
                                       Now{.wall_ms = wall_ms_}, {}, status);
    v1::HealthReport report;
    health::AssessDataPlane(status, report);
    return report;
  }

  // Returns the state of the data plane, and the severity and the kind of each problem.
  std::string Findings() const {
    const v1::HealthReport report = Assess();
    std::string text = report.data_plane().state();
    for (const v1::HealthReport::Problem& problem : report.problems()) {
      text += ", " + problem.severity() + " " + problem.kind();
      EXPECT_THAT(problem.text(), ::testing::HasSubstr("enant app "));
      EXPECT_THAT(problem.fix(), ::testing::HasSubstr("kvorumctl tenant"));
    }
    return text;
  }
};

TEST_F(TenantProblemsTest, KeysAndLeasesAreReportedFromEightyPercent) {
  Limit(100'000, 0, 5);
  ASSERT_EQ(Put("a", std::string(79'000, 'v')), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(Findings(), "healthy");
  ASSERT_EQ(Put("b", std::string(1'000, 'v')), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(Findings(), "degraded, warning tenant_filling");
  ASSERT_EQ(Put("c", std::string(15'000, 'v')), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(Findings(), "degraded, critical tenant_full");
  ASSERT_EQ(Delete("a"), v1::TENANT_ERROR_NONE);
  for (int id = 1; id <= 4; ++id) {
    EXPECT_EQ(Findings(), "healthy");
    ASSERT_EQ(GrantLease(id), v1::TENANT_ERROR_NONE);
  }
  EXPECT_EQ(Findings(), "degraded, warning tenant_leases_filling");
}

TEST_F(TenantProblemsTest, ATenantServesOnlyWithAListener) {
  EXPECT_EQ(Assess().data_plane().summary(), "0 of 1 tenant is serving.");
  v1::MetadataRecord member;
  member.mutable_etcd_member()->set_node_id(1);
  member.mutable_etcd_member()->set_url("http://one:2379");
  world_.Apply({member});
  EXPECT_EQ(Assess().data_plane().summary(), "1 of 1 tenant is serving.");
}

TEST_F(TenantProblemsTest, AFullHistoryIsAProblemOnlyWhileItIsShort) {
  Limit(0, 1'000);
  wall_ms_ = 1;
  for (int i = 0; i < 5; ++i) {
    ASSERT_EQ(Put("a", ""), v1::TENANT_ERROR_NONE);
  }
  EXPECT_EQ(Findings(), "healthy");
  TrimTo(4);
  EXPECT_EQ(Findings(), "degraded, warning tenant_history_short");
  wall_ms_ += 300'000;
  EXPECT_EQ(Findings(), "healthy");
}

TEST_F(TenantProblemsTest, AnUnfinishedImportIsCritical) {
  v1::ImportTenantRequest step;
  step.set_name("app");
  step.set_import_id(1);
  step.mutable_begin()->set_revision(9);
  ASSERT_TRUE(world_.Run(step).ok());
  EXPECT_EQ(Findings(), "degraded, critical tenant_importing");
  EXPECT_THAT(Assess().data_plane().summary(), ::testing::StartsWith("0 of 1 tenant"));
  step.mutable_finish();
  ASSERT_TRUE(world_.Run(step).ok());
  EXPECT_EQ(Findings(), "healthy");
}

}  // namespace
}  // namespace kvorum::tenants
