#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/observability/http_endpoint.h"

namespace kvorum {

// Adds the page for people to `pages`: its three files and /api/overview, which answers with what
// `source` says. Browsers may only name this server as localhost, by address or as one of `names`:
// else another web site could read what is open on loopback, by a name of its own that leads there.
void AddPage(std::function<absl::StatusOr<v1::GetOverviewResponse>()> source,
             std::vector<std::string> names, HttpEndpoint::Pages& pages);

// As JSON of at most 200 KB: longer lists are cut.
std::string OverviewJson(v1::GetOverviewResponse overview);

}  // namespace kvorum
