#pragma once

#include "kvorum/v1/cluster.pb.h"
#include "server/observability/http_endpoint.h"
#include "server/observability/metric_snapshot.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Returns the /metrics response, which is `page` plus the metrics that every kvorumd exports even
// while it waits to join: release, identity, certificates and process statistics. Thread-safe.
HttpEndpoint::Answer AnswerScrape(const rpc::Security& security,
                                  const v1::DescribeNodeResponse& self, MetricSnapshot page);

// Returns the /metrics response of a waiting controller, including the reason for the wait.
HttpEndpoint::Answer AnswerScrapeOfWaiting(const rpc::Security& security,
                                           const v1::DescribeNodeResponse& self,
                                           MetricSnapshot page);

}  // namespace kvorum
