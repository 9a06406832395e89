#include "server/admin/page.h"

#include <google/protobuf/util/json_util.h>
#include <strings.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "client/common/text/address_text.h"
#include "server/admin/page_files.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/net/host_lookup.h"

namespace kvorum {
namespace {

constexpr size_t kMaxJsonBytes = 200'000;

// The browser may load resources only from this server, and must not show the UI in a frame.
constexpr http::Header kHeaders[] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
     "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Referrer-Policy", "no-referrer"},
    {"Cache-Control", "no-store"}};

bool IsSameHost(std::string_view a, std::string_view b) {
  return a.size() == b.size() && ::strncasecmp(a.data(), b.data(), a.size()) == 0;
}

bool IsThisServer(std::string_view host, const std::vector<std::string>& names) {
  host = SplitHostPort(host).host;
  return IsSameHost(host, "localhost") || ParseNumeric(std::string(host), 0).has_value() ||
         std::any_of(names.begin(), names.end(),
                     [host](const std::string& name) { return IsSameHost(host, name); });
}

template <typename T>
void Halve(google::protobuf::RepeatedPtrField<T>& list) {
  list.DeleteSubrange(list.size() / 2, list.size() - list.size() / 2);
}

// Returns an empty string if the conversion fails.
std::string ToJson(const v1::GetOverviewResponse& overview) {
  std::string json;
  const auto status = google::protobuf::util::MessageToJsonString(overview, &json);
  return status.ok() ? json : "";
}

// Wraps `page` so that it refuses requests whose Host header does not name this server.
HttpEndpoint::Page CheckHost(std::vector<std::string> names, HttpEndpoint::Page page) {
  return [names = std::move(names), page = std::move(page)](const HttpEndpoint::Request& request) {
    if (IsThisServer(request.host, names)) {
      return page(request);
    }
    return HttpEndpoint::Answer{.status = 421,
                                .body =
                                    "This controller does not have that host name. Use its IP "
                                    "address, or set client-advertised.\n"};
  };
}

std::string ContentTypeOf(std::string_view file_name) {
  if (file_name.ends_with(".js")) {
    return "text/javascript; charset=utf-8";
  }
  return file_name.ends_with(".css") ? "text/css; charset=utf-8" : "text/html; charset=utf-8";
}

int HttpStatusOf(const absl::Status& error) {
  if (absl::IsInvalidArgument(error)) {
    return 400;
  }
  return absl::IsNotFound(error) ? 404 : 503;
}

}  // namespace

std::string OverviewJson(v1::GetOverviewResponse overview) {
  for (v1::GetOverviewResponse::Controller& controller : *overview.mutable_controllers()) {
    controller.clear_traffic();  // the views of tenants add it up
  }
  std::string json = ToJson(overview);
  while (json.size() > kMaxJsonBytes) {
    Halve(*overview.mutable_brokers());
    Halve(*overview.mutable_partitions());
    Halve(*overview.mutable_commits());
    Halve(*overview.mutable_quorum()->mutable_observers());
    overview.set_has_more_commits(true);
    std::string shorter = ToJson(overview);
    if (shorter.size() == json.size()) {
      break;  // nothing is left to cut
    }
    json = std::move(shorter);
  }
  return json;
}

HttpEndpoint::Page JsonPage(std::vector<std::string> names, JsonSource source) {
  return CheckHost(
      std::move(names),
      [source = std::move(source)](const HttpEndpoint::Request& request) -> HttpEndpoint::Answer {
        absl::StatusOr<std::string> json = source(request.query);
        if (!json.ok()) {
          return {.status = HttpStatusOf(json.status()),
                  .body = MessageOf(json.status()) + "\n",
                  .headers = kHeaders};
        }
        return {.content_type = "application/json", .body = *std::move(json), .headers = kHeaders};
      });
}

void AddPage(std::function<absl::StatusOr<v1::GetOverviewResponse>()> source,
             std::vector<std::string> names, HttpEndpoint::Pages& pages) {
  for (const PageFile& file : PageFiles()) {
    const std::string path = file.name == "index.html" ? "/" : "/" + std::string(file.name);
    pages[path] = CheckHost(names, [file](const HttpEndpoint::Request&) {
      return HttpEndpoint::Answer{.content_type = ContentTypeOf(file.name),
                                  .body = std::string(file.content),
                                  .headers = kHeaders};
    });
  }
  pages["/api/overview"] =
      JsonPage(std::move(names),
               [source = std::move(source)](std::string_view) -> absl::StatusOr<std::string> {
                 KVORUM_ASSIGN_OR_RETURN(v1::GetOverviewResponse overview, source());
                 std::string json = OverviewJson(std::move(overview));
                 if (json.empty()) {
                   return absl::InternalError("The overview cannot be converted to JSON.");
                 }
                 return json;
               });
}

}  // namespace kvorum
