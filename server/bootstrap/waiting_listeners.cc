#include "server/bootstrap/waiting_listeners.h"

#include <chrono>
#include <utility>

#include "server/admin/cluster_overview.h"
#include "server/admin/diagnosis.h"
#include "server/admin/page.h"
#include "server/admin/scrape.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/self_description.h"
#include "server/security/access_policy.h"

namespace kvorum {
namespace {

constexpr Duration kAnswerGrace = std::chrono::milliseconds(2000);

}  // namespace

absl::Status WaitingListeners::Start(const ServerConfig& config,
                                     ConnectionAcceptor::Handler kafka) {
  const auto scrape = [this] {
    MetricSnapshot page;
    metrics_.AddTo(page);
    return AnswerScrapeOfWaiting(*security_, host_.Describe(), std::move(page));
  };
  server_ = std::make_unique<rpc::WaitingServer>(
      host_, health_, security_, SuperUserCheckOf(config.security, refusals_),
      [this, config, scrape] { return Diagnose(config, host_.Describe(), scrape().body); });
  KVORUM_RETURN_IF_ERROR(server_->Start(ListenersOf(config, std::move(kafka))));
  if (!config.http_listener.has_value()) {
    return absl::OkStatus();
  }
  HttpEndpoint::Pages pages = {
      {"/livez", [](const auto&) { return HttpEndpoint::Answer{.body = "ok\n"}; }},
      {"/readyz",
       [this](const auto&) {
         return HttpEndpoint::Answer{.status = 503, .body = MessageOf(host_.Refusal()) + "\n"};
       }},
      {"/metrics", [scrape](const auto&) { return scrape(); }}};
  pages["/voterz"] = pages["/readyz"];
  pages["/stopz"] = pages["/livez"];
  if (HasHttpPage(config)) {
    AddPage(
        [this] {
          v1::GetOverviewResponse overview;
          overview.set_asked_node_id(host_.Describe().self().node_id());
          overview.set_waiting(MessageOf(host_.Refusal()));
          *overview.mutable_health() = HealthOf(overview);
          return overview;
        },
        NamesOf(config), pages);
  }
  KVORUM_ASSIGN_OR_RETURN(http_,
                          HttpEndpoint::Start(config.http_listener->ToString(), std::move(pages)));
  return absl::OkStatus();
}

void WaitingListeners::Stop() {
  http_.reset();
  if (server_ != nullptr) {
    std::exchange(server_, nullptr)->Shutdown(kAnswerGrace);
  }
}

}  // namespace kvorum
