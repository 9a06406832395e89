#include "server/admin/scrape.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

#include "server/admin/security_report.h"
#include "server/observability/node_metrics.h"
#include "server/observability/process_metrics.h"

namespace kvorum {
namespace {

std::string_view DiskStateOf(const v1::DescribeNodeResponse& waiting) {
  if (waiting.birth() == v1::BIRTH_STATE_FORGOTTEN) {
    return "forgotten";
  }
  return waiting.initialized() ? "unborn" : "waiting";
}

}  // namespace

HttpEndpoint::Answer AnswerScrape(const rpc::Security& security,
                                  const v1::DescribeNodeResponse& self, MetricSnapshot page) {
  AddSecurity(security, page);
  page.Add("kvorum_build_info", 1, {{"version", KVORUM_VERSION}});
  page.Add("kvorum_node_info", 1,
           {{"cluster_id", self.cluster_id()},
            {"node_id", std::to_string(self.self().node_id())},
            {"generation", fmt::format("{:016x}", self.generation())}});
  AddProcess(page);
  return {.content_type = "text/plain; version=0.0.4", .body = page.ToText()};
}

HttpEndpoint::Answer AnswerScrapeOfWaiting(const rpc::Security& security,
                                           const v1::DescribeNodeResponse& self,
                                           MetricSnapshot page) {
  page.AddStates("kvorum_disk_state", kDiskStates, DiskStateOf(self));
  return AnswerScrape(security, self, std::move(page));
}

}  // namespace kvorum
