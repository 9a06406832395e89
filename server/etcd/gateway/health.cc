#include "server/etcd/gateway/health.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "grpc/health/v1/health.pb.h"
#include "server/base/errors.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/gateway/grpc_exchange.h"
#include "server/etcd/gateway/json_writer.h"

namespace kvorum::etcd {
namespace {

using grpc::health::v1::HealthCheckResponse;

constexpr std::string_view kLinearizableCheck = "linearizable_read";
constexpr size_t kMaxHealthRequestBytes = 1024;

// One call of Method::kHealth. The destructor cancels it.
class HealthProbe final : private CallSink {
 public:
  // Must not destroy the probe. It can be called inside the constructor.
  using Done = std::function<void(const absl::Status&)>;

  HealthProbe(Service& service, std::string address, Done done) : done_(std::move(done)) {
    call_ = service.Open({.method = Method::kHealth, .address = std::move(address)}, *this);
    if (!is_done_) {
      call_->OnMessageStart(0);
    }
    if (!is_done_) {
      call_->OnMessage("");
    }
  }
  ~HealthProbe() override {
    if (!std::exchange(is_done_, true)) {
      call_->OnCancel();
    }
  }
  HealthProbe(const HealthProbe&) = delete;
  HealthProbe& operator=(const HealthProbe&) = delete;

  bool is_done() const { return is_done_; }

 private:
  void Send(std::string /*message*/) override {}
  void BeginMessage(size_t /*size*/) override {}
  void SendPart(std::string /*part*/) override {}
  bool IsWritable() const override { return true; }
  void Finish(const absl::Status& status) override {
    if (!std::exchange(is_done_, true)) {
      done_(status);
    }
  }

  const Done done_;
  bool is_done_ = false;
  std::shared_ptr<Call> call_;
};

class ProbedPage final : public http::Exchange {
 public:
  ProbedPage(Service& service, std::string address, HealthProbe::Done done)
      : probe_(service, std::move(address), std::move(done)) {}

 private:
  HealthProbe probe_;
};

// Answers Check once. For Watch, it probes again with each tick and reports the changes.
class GrpcHealthCall final : public Call {
 public:
  GrpcHealthCall(Service& service, std::string address, bool is_watch, CallSink& sink)
      : service_(service), address_(std::move(address)), is_watch_(is_watch), sink_(sink) {}

  void Tick() {
    if (probe_.has_value() && probe_->is_done() && sink_.IsWritable()) {
      Probe();
    }
  }

  void OnMessageStart(size_t /*size*/) override {}
  void OnMessage(std::string_view message) override {
    grpc::health::v1::HealthCheckRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      sink_.Finish(absl::InternalError("grpc: the request is not a valid HealthCheckRequest"));
    } else if (request.service().empty()) {
      Probe();
    } else if (is_watch_) {
      Report(HealthCheckResponse::SERVICE_UNKNOWN);
    } else {
      sink_.Finish(absl::NotFoundError("unknown service"));
    }
  }
  void OnHalfClose() override {}
  void OnWritable() override {}
  void OnCancel() override { probe_.reset(); }

 private:
  void Probe() {
    probe_.emplace(service_, address_, [this](const absl::Status& status) {
      Report(status.ok() ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING);
    });
  }

  void Report(HealthCheckResponse::ServingStatus status) {
    if (response_.status() != status) {
      response_.set_status(status);
      sink_.Send(response_.SerializeAsString());
    }
    if (!is_watch_) {
      sink_.Finish(absl::OkStatus());
    }
  }

  Service& service_;
  const std::string address_;
  const bool is_watch_;
  CallSink& sink_;
  HealthCheckResponse response_;  // the last one sent
  std::optional<HealthProbe> probe_;
};

class GrpcHealthExchange final : public GrpcExchange {
 public:
  GrpcHealthExchange(Service& service, const Route& route, const http::Request& request,
                     http::Response& response, Budget::Lease lease)
      : GrpcExchange(route, request, response, kMaxHealthRequestBytes),
        lease_(std::move(lease)),
        health_(std::make_shared<GrpcHealthCall>(service, request.peer().address,
                                                 route.streams_responses, *this)) {
    Start(health_);
  }

  void OnTick(TimePoint /*now*/) override { health_->Tick(); }

 private:
  const Budget::Lease lease_;
  const std::shared_ptr<GrpcHealthCall> health_;
};

// Returns true if `query` has `parameter`, which is "name" or "name=value".
bool QueryHas(std::string_view query, std::string_view parameter) {
  const std::string all = fmt::format("&{}&", query);
  return all.find(fmt::format("&{}&", parameter)) != std::string::npos ||
         all.find(fmt::format("&{}=", parameter)) != std::string::npos;
}

void SendHealth(http::Response& response, const absl::Status& status) {
  if (status.ok()) {
    return SendText(response, 200, R"({"health":"true","reason":""})");
  }
  const std::string message = MessageOf(status);
  std::string text = R"({"health":"false","reason":)";
  AppendJsonString(
      message == ToText(Error::kNoLeader) ? "RAFT NO LEADER" : "RANGE ERROR:" + message, text);
  SendText(response, 503, text + "}\n");
}

// Returns the checks behind a path below /livez or /readyz, or nullopt for any other path. All but
// the linearizable read pass whenever the loop runs.
std::optional<std::vector<std::string_view>> ChecksOf(const http::Request& request) {
  const std::string_view path = request.path();
  const std::string_view root = path.substr(0, path.find('/', 1));
  std::vector<std::string_view> checks = {"serializable_read"};
  if (root == "/readyz") {
    checks.insert(checks.end(), {kLinearizableCheck, "non_learner", "data_corruption"});
  } else if (root != "/livez") {
    return std::nullopt;
  }
  std::erase_if(checks, [&](std::string_view check) {
    return path == root ? QueryHas(request.query(), fmt::format("exclude={}", check))
                        : path.substr(root.size() + 1) != check;
  });
  return path != root && checks.empty() ? std::nullopt : std::optional(checks);
}

void SendChecks(http::Response& response, const std::vector<std::string_view>& checks,
                bool is_verbose, const absl::Status& read) {
  std::string lines;
  for (const std::string_view check : checks) {
    lines += check == kLinearizableCheck && !read.ok()
                 ? fmt::format("[-]{} failed: {}\n", check, MessageOf(read))
                 : fmt::format("[+]{} ok\n", check);
  }
  read.ok() ? SendText(response, 200, (is_verbose ? lines : "") + "ok\n")
            : SendText(response, 503, lines + "\n");
}

}  // namespace

std::unique_ptr<http::Exchange> OpenStatusPage(Service& service, const http::Request& request,
                                               http::Response& response) {
  const std::string_view path = request.path();
  const std::optional<std::vector<std::string_view>> checks = ChecksOf(request);
  if (path != "/version" && path != "/health" && !checks.has_value()) {
    SendText(response, 404, "404 page not found\n");
    return nullptr;
  }
  if (request.method() != "GET") {
    constexpr http::Header kHeaders[] = {{"Allow", "GET"},
                                         {"Content-Type", "text/plain; charset=utf-8"}};
    response.Send(405, kHeaders, "Method Not Allowed\n");
    return nullptr;
  }
  if (path == "/version") {
    constexpr http::Header kHeaders[] = {{"Content-Type", "application/json"}};
    response.Send(200, kHeaders,
                  R"({"etcdserver":"3.7.0","etcdcluster":"3.7.0","storage":"3.7.0"})");
    return nullptr;
  }
  HealthProbe::Done done = [&response, checks, is_verbose = QueryHas(request.query(), "verbose")](
                               const absl::Status& read) {
    checks.has_value() ? SendChecks(response, *checks, is_verbose, read)
                       : SendHealth(response, read);
  };
  const bool needs_read = checks.has_value() ? std::ranges::count(*checks, kLinearizableCheck) > 0
                                             : !QueryHas(request.query(), "serializable=true");
  if (!needs_read) {
    done(absl::OkStatus());
    return nullptr;
  }
  return std::make_unique<ProbedPage>(service, request.peer().address, std::move(done));
}

std::unique_ptr<http::Exchange> OpenGrpcHealth(Service& service, const Route& route,
                                               const http::Request& request,
                                               http::Response& response, Budget::Lease lease) {
  return std::make_unique<GrpcHealthExchange>(service, route, request, response, std::move(lease));
}

}  // namespace kvorum::etcd
