#include "server/admin/page.h"

#include <google/protobuf/util/json_util.h>
#include <strings.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "server/admin/page_files.h"
#include "server/base/errors.h"
#include "server/net/host_lookup.h"

namespace kvorum {
namespace {

constexpr size_t kMaxJsonBytes = 200'000;

// The browser runs and loads what comes from here and nothing else, and shows it in no other page.
constexpr std::string_view kHeaders =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Cache-Control: no-store\r\n";

// "[::1]:7402" -> "::1"
std::string_view WithoutPort(std::string_view host) {
  if (host.starts_with('[')) {
    return host.substr(1, std::min(host.find(']'), host.size()) - 1);
  }
  return host.substr(0, host.rfind(':'));
}

bool IsSameHost(std::string_view a, std::string_view b) {
  return a.size() == b.size() && ::strncasecmp(a.data(), b.data(), a.size()) == 0;
}

bool IsThisServer(std::string_view host, const std::vector<std::string>& names) {
  host = WithoutPort(host);
  return IsSameHost(host, "localhost") || rpc::ParseNumeric(std::string(host), 0).has_value() ||
         std::any_of(names.begin(), names.end(),
                     [host](const std::string& name) { return IsSameHost(host, name); });
}

template <typename T>
void Halve(google::protobuf::RepeatedPtrField<T>& list) {
  list.DeleteSubrange(list.size() / 2, list.size() - list.size() / 2);
}

std::string ToJson(const v1::GetOverviewResponse& overview) {
  std::string json;
  const auto status = google::protobuf::util::MessageToJsonString(overview, &json);
  return status.ok() ? json : "{}";
}

HttpEndpoint::Answer AnswerOverview(const absl::StatusOr<v1::GetOverviewResponse>& overview) {
  if (!overview.ok()) {
    return {.status = 503, .body = MessageOf(overview.status()) + "\n", .headers = kHeaders};
  }
  return {.content_type = "application/json", .body = OverviewJson(*overview), .headers = kHeaders};
}

}  // namespace

std::string OverviewJson(v1::GetOverviewResponse overview) {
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

void AddPage(std::function<absl::StatusOr<v1::GetOverviewResponse>()> source,
             std::vector<std::string> names, HttpEndpoint::Pages& pages) {
  const auto add = [&](const std::string& path, std::function<HttpEndpoint::Answer()> answer) {
    pages[path] = [names, answer = std::move(answer)](const HttpEndpoint::Request& request) {
      return IsThisServer(request.host, names)
                 ? answer()
                 : HttpEndpoint::Answer{.status = 421,
                                        .body =
                                            "this controller is not known by that name: use "
                                            "its address, or set client-advertised\n"};
    };
  };
  const auto add_file = [&](const std::string& path, std::string_view type, std::string_view file) {
    add(path, [type, file] {
      return HttpEndpoint::Answer{
          .content_type = std::string(type), .body = std::string(file), .headers = kHeaders};
    });
  };
  add_file("/", "text/html; charset=utf-8", kPageHtml);
  add_file("/page.js", "text/javascript; charset=utf-8", kPageScript);
  add_file("/page.css", "text/css; charset=utf-8", kPageStyle);
  add("/api/overview", [source = std::move(source)] { return AnswerOverview(source()); });
}

}  // namespace kvorum
