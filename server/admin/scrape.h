#pragma once

#include "kvorum/v1/cluster.pb.h"
#include "server/config/server_config.h"
#include "server/observability/http_endpoint.h"
#include "server/observability/metric_snapshot.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// The answer of /metrics: `page`, and what every kvorumd says beside it, whether it takes part or
// waits: its release, who it is, its certificates, its process. Any thread.
HttpEndpoint::Answer AnswerScrape(const ServerConfig& config, const rpc::Security& security,
                                  const v1::DescribeNodeResponse& self, MetricSnapshot page);

// That of a controller which waits: why it does, too.
HttpEndpoint::Answer AnswerScrapeOfWaiting(const ServerConfig& config,
                                           const rpc::Security& security,
                                           const v1::DescribeNodeResponse& self,
                                           MetricSnapshot page);

}  // namespace kvorum
