#include "client/cpp/src/membership.h"

#include <fmt/format.h>
#include <google/protobuf/util/time_util.h>

#include <mutex>
#include <utility>

#include "client/acknowledging_listener.h"
#include "client/cpp/src/failure.h"
#include "client/metadata_watcher.h"
#include "client/random_id.h"

namespace kvorum::client {
namespace {

class FixedMembership final : public Membership {
 public:
  FixedMembership(ControllerClient& client, const BrokerSessionOptions& identity,
                  MetadataCache& cache, const NodeOptions& options)
      : id_(identity.broker_id),
        session_(client, identity, [this](int64_t epoch) { OnRegistered(epoch); }),
        listener_(cache, session_, options.on_metadata),
        watcher_(client.endpoints(),
                 {.subscriber_id = fmt::format("node {}", id_), .on_warning = options.on_warning},
                 listener_) {}

  void Start() override { session_.Start(); }
  void Stop() override {
    session_.Stop();
    watcher_.Stop();
  }
  Status status() const override {
    const BrokerSessionStatus session = session_.status();
    const WatcherStatus watcher = watcher_.status();
    return {id_, session.epoch, session.last_error.empty() && watcher.live,
            session.fatal_error + watcher.fatal_error};
  }

 private:
  void OnRegistered(int64_t epoch) {
    watcher_.SetBroker(id_, epoch);
    if (session_.status().registration_count == 1) {
      watcher_.Start();
    }
  }

  const int32_t id_;
  BrokerSession session_;
  AcknowledgingListener listener_;
  MetadataWatcher watcher_;
};

class EphemeralMembership final : public Membership {
 public:
  EphemeralMembership(ControllerClient& client, const BrokerSessionOptions& identity,
                      std::chrono::milliseconds lease, MetadataCache& cache,
                      const NodeOptions& options)
      : client_(client), cache_(cache), options_(options) {
    registration_.set_broker_id(-1);
    registration_.set_incarnation_id(RandomUuidBytes());
    registration_.mutable_endpoints()->Assign(identity.endpoints.begin(), identity.endpoints.end());
    registration_.set_rack(identity.rack);
    registration_.mutable_topics()->Assign(identity.topics.begin(), identity.topics.end());
    registration_.set_name(identity.name);
    registration_.set_capacity(options.capacity);
    *registration_.mutable_ephemeral_lease() =
        google::protobuf::util::TimeUtil::MillisecondsToDuration(lease.count());
  }

  // A repeated attempt finds a registration whose response was lost.
  std::optional<CallError> Register() override {
    const auto response = client_.RegisterBroker(registration_);
    if (!response.ok()) {
      return response.error();
    }
    registration_.set_incarnation_id(RandomUuidBytes());
    Stop();
    MetadataWatcherOptions options{.subscriber_id = registration_.name(),
                                   .on_warning = options_.on_warning};
    *options.filter.mutable_topic_names() = registration_.topics();
    options.filter.set_hosted_by_node(response->ephemeral_id());
    const std::scoped_lock lock(mutex_);
    id_ = response->ephemeral_id();
    epoch_ = response->broker_epoch();
    watcher_ = std::make_unique<MetadataWatcher>(client_.endpoints(), std::move(options), cache_);
    watcher_->Start();
    return std::nullopt;
  }

  void NoteRenewal(int64_t epoch, const CallError* error) override {
    const std::scoped_lock lock(mutex_);
    was_renewed_ = error == nullptr;
    if (error != nullptr && epoch == epoch_ && Classify(*error) == Failure::kOutdated) {
      epoch_ = -1;
    }
  }

  void Stop() override {
    if (watcher_ != nullptr) {
      watcher_->Stop();  // without the lock, because a listener may call the node
    }
  }

  Status status() const override {
    const std::scoped_lock lock(mutex_);
    const WatcherStatus watcher = watcher_ == nullptr ? WatcherStatus() : watcher_->status();
    return {id_, epoch_, was_renewed_ && watcher.live, watcher.fatal_error};
  }

 private:
  ControllerClient& client_;
  MetadataCache& cache_;
  const NodeOptions& options_;
  v1::RegisterBrokerRequest registration_;

  mutable std::mutex mutex_;  // guards all below
  int32_t id_ = -1;
  int64_t epoch_ = -1;
  bool was_renewed_ = false;
  std::unique_ptr<MetadataWatcher> watcher_;
};

}  // namespace

std::unique_ptr<Membership> Membership::Fixed(ControllerClient& client,
                                              const BrokerSessionOptions& identity,
                                              MetadataCache& cache, const NodeOptions& options) {
  return std::make_unique<FixedMembership>(client, identity, cache, options);
}

std::unique_ptr<Membership> Membership::Ephemeral(ControllerClient& client,
                                                  const BrokerSessionOptions& identity,
                                                  std::chrono::milliseconds lease,
                                                  MetadataCache& cache,
                                                  const NodeOptions& options) {
  if (options.on_metadata) {
    cache.AddListener([&options](const MetadataChanges& /*changes*/) { options.on_metadata(); });
  }
  return std::make_unique<EphemeralMembership>(client, identity, lease, cache, options);
}

}  // namespace kvorum::client
