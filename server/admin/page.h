#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/observability/http_endpoint.h"

namespace kvorum {

// Adds the web UI's static files and /api/overview, which returns the result of `source`, to
// `pages`. The Host header must be localhost, an IP address or one of `names`. Otherwise another
// web site could read a loopback listener through DNS rebinding.
void AddPage(std::function<absl::StatusOr<v1::GetOverviewResponse>()> source,
             std::vector<std::string> names, HttpEndpoint::Pages& pages);

// Returns the JSON response to a URL query string.
using JsonSource = std::function<absl::StatusOr<std::string>(std::string_view query)>;

// Returns a route with the same Host check and response headers. It reports InvalidArgument as
// HTTP status 400, NotFound as 404 and any other error as 503.
HttpEndpoint::Page JsonPage(std::vector<std::string> names, JsonSource source);

// Returns at most 200 KB of JSON, truncating lists if necessary.
std::string OverviewJson(v1::GetOverviewResponse overview);

}  // namespace kvorum
