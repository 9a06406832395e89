// The Lock and Election services. They use the keys of etcd's client-side recipes, so that both
// kinds of client exclude each other: a contender writes NAME/LEASE, and the oldest key holds.

#include <fmt/format.h>

#include <functional>
#include <string>
#include <utility>

#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/inner_call.h"

namespace kvorum::etcd {
namespace {

namespace rpc = etcdserverpb;

// Returns a request for the oldest or the newest key under `name`.
rpc::RangeRequest FirstContender(const std::string& name, rpc::RangeRequest::SortOrder order) {
  rpc::RangeRequest range;
  range.set_key(name + '/');
  range.set_range_end(name + static_cast<char>('/' + 1));
  range.set_sort_target(rpc::RangeRequest::CREATE);
  range.set_sort_order(order);
  range.set_limit(1);
  return range;
}

rpc::TxnRequest IfCreatedAt(const std::string& key, tenants::Revision revision) {
  rpc::TxnRequest txn;
  rpc::Compare& compare = *txn.add_compare();
  compare.set_key(key);
  compare.set_target(rpc::Compare::CREATE);
  compare.set_create_revision(revision.value());
  return txn;
}

rpc::TxnRequest PutIfCreatedAt(const v3electionpb::LeaderKey& own, const std::string& value) {
  rpc::TxnRequest txn = IfCreatedAt(own.key(), tenants::Revision(own.rev()));
  rpc::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(own.key());
  put.set_value(value);
  put.set_lease(own.lease());
  return txn;
}

rpc::TxnRequest DeleteIfCreatedAt(const v3electionpb::LeaderKey& own) {
  rpc::TxnRequest txn = IfCreatedAt(own.key(), tenants::Revision(own.rev()));
  txn.add_success()->mutable_request_delete_range()->set_key(own.key());
  return txn;
}

// Deletes the key of a contender that has given up. Its client may have repeated the call on
// another member long before this runs. So the key stays if it holds the lock, or if it was written
// after `written`, which a repetition does while it waits.
rpc::TxnRequest Withdraw(const v3electionpb::LeaderKey& own, tenants::Revision written) {
  rpc::TxnRequest txn;
  rpc::Compare& none_older = *txn.add_compare();
  none_older.set_key(own.name() + '/');
  none_older.set_range_end(own.name() + static_cast<char>('/' + 1));
  none_older.set_target(rpc::Compare::CREATE);
  none_older.set_result(rpc::Compare::GREATER);
  none_older.set_create_revision(own.rev() - 1);
  rpc::TxnRequest& deletion = *txn.add_failure()->mutable_request_txn() = DeleteIfCreatedAt(own);
  rpc::Compare& unchanged = *deletion.add_compare();
  unchanged.set_key(own.key());
  unchanged.set_target(rpc::Compare::MOD);
  unchanged.set_mod_revision(written.value());
  return txn;
}

class LockCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;

 private:
  static constexpr int64_t kDefaultLeaseSeconds = 60;

  absl::Status Handle(std::string_view message) override {
    if (method() == Method::kLock || method() == Method::kCampaign) {
      v3electionpb::CampaignRequest request;  // a LockRequest has its first two fields
      KVORUM_RETURN_IF_ERROR(Parse(message, request));
      own_.set_name(request.name());
      value_ = method() == Method::kLock ? "" : request.value();
      Contend(tenants::LeaseId(request.lease()));
    } else if (method() == Method::kLeader || method() == Method::kObserve) {
      v3electionpb::LeaderRequest request;
      KVORUM_RETURN_IF_ERROR(Parse(message, request));
      own_.set_name(request.name());
      FindLeader();
    } else if (method() == Method::kUnlock) {
      v3lockpb::UnlockRequest request;
      KVORUM_RETURN_IF_ERROR(Parse(message, request));
      rpc::DeleteRangeRequest deletion;
      deletion.set_key(request.key());
      Ask<rpc::DeleteRangeResponse>(Method::kDeleteRange, deletion,
                                    [this](const auto& done) { ReplyHeader(done.header()); });
    } else {
      return ProclaimOrResign(message);
    }
    return absl::OkStatus();
  }

  // A contender that gives up must not block the others. If this member fails the call or stops,
  // the client continues with the same key elsewhere.
  void OnEnded() override {
    CancelWatch();
    if (written_ != tenants::kNoRevision && was_cancelled() && !context().member.is_stopping) {
      InnerCall::Start(context(), grant(), Method::kTxn,
                       Withdraw(own_, std::exchange(written_, tenants::kNoRevision)),
                       [](const auto&) {});
    }
  }

  // etcd's services are clients too, so they report an inner error with its text but as UNKNOWN.
  void Fail(const absl::Status& inner) {
    Finish(absl::IsUnavailable(inner) || absl::IsUnauthenticated(inner)
               ? inner
               : absl::UnknownError(inner.message()));
  }

  // Makes an inner call. `then` gets each response while this call has not ended.
  template <typename Response>
  std::shared_ptr<InnerCall> Ask(Method inner, const google::protobuf::MessageLite& request,
                                 std::function<void(const Response&)> then,
                                 bool outlives_call = false) {
    return InnerCall::Start(
        context(), grant(), inner, request,
        [this, self = shared_from_this(), then = std::move(then),
         outlives_call](const auto& result) {
          if (Response response; !result.ok()) {
            Fail(result.status());
          } else if ((outlives_call || !has_ended()) && response.ParseFromString(*result)) {
            then(response);
          }
        });
  }

  // The responses of Unlock, Proclaim and Resign have only a header.
  void ReplyHeader(const rpc::ResponseHeader& header) {
    v3lockpb::UnlockResponse response;
    *response.mutable_header() = header;
    Reply(response);
  }

  absl::Status ProclaimOrResign(std::string_view message) {
    v3electionpb::ProclaimRequest request;  // a ResignRequest has its first field
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    if (!request.has_leader()) {
      return ToStatus(Error::kMissingLeaderKey);
    }
    const bool resigns = method() == Method::kResign;
    Ask<rpc::TxnResponse>(Method::kTxn,
                          resigns ? DeleteIfCreatedAt(request.leader())
                                  : PutIfCreatedAt(request.leader(), request.value()),
                          [this, resigns](const rpc::TxnResponse& done) {
                            if (resigns || done.succeeded()) {
                              ReplyHeader(done.header());
                            } else {
                              Finish(ToStatus(Error::kElectionNotLeader));
                            }
                          });
    return absl::OkStatus();
  }

  // --- Lock and Campaign ---

  void Contend(tenants::LeaseId lease) {
    if (lease != tenants::kNoLease) {
      WriteOwnKey(lease);
      return;
    }
    rpc::LeaseGrantRequest request;
    request.set_ttl(kDefaultLeaseSeconds);
    Ask<rpc::LeaseGrantResponse>(Method::kLeaseGrant, request, [this](const auto& granted) {
      WriteOwnKey(tenants::LeaseId(granted.id()));
    });
  }

  void WriteOwnKey(tenants::LeaseId lease) {
    own_.set_lease(lease.value());
    own_.set_key(fmt::format("{}/{:x}", own_.name(), lease));
    rpc::TxnRequest txn = PutIfCreatedAt(own_, value_);
    txn.add_failure()->mutable_request_range()->set_key(own_.key());
    Ask<rpc::TxnResponse>(
        Method::kTxn, txn, [this](const auto& done) { OnOwnKey(done); }, /*outlives_call=*/true);
  }

  void OnOwnKey(const rpc::TxnResponse& done) {
    const mvccpb::KeyValue* existing =
        done.succeeded() ? nullptr : &done.responses(0).response_range().kvs(0);
    header_ = done.header();
    own_.set_rev(existing == nullptr ? header_.revision() : existing->create_revision());
    written_ = tenants::Revision(existing == nullptr ? header_.revision() : 0);
    if (has_ended()) {
      OnEnded();
    } else if (existing != nullptr && method() == Method::kCampaign &&
               existing->value() != value_) {
      RewriteOwnKey();
    } else {
      AwaitOlderKeys();
    }
  }

  void RewriteOwnKey() {
    Ask<rpc::TxnResponse>(
        Method::kTxn, PutIfCreatedAt(own_, value_),
        [this](const rpc::TxnResponse& done) {
          written_ = tenants::Revision(done.succeeded() ? done.header().revision() : 0);
          has_ended() ? OnEnded() : AwaitOlderKeys();
        },
        /*outlives_call=*/true);
  }

  // Waits for the next older key to go, so that a release wakes only one contender.
  void AwaitOlderKeys() {
    rpc::TxnRequest txn = IfCreatedAt(own_.key(), tenants::Revision(own_.rev()));
    rpc::RangeRequest& older = *txn.add_success()->mutable_request_range() =
        FirstContender(own_.name(), rpc::RangeRequest::DESCEND);
    older.set_max_create_revision(own_.rev() - 1);
    older.set_keys_only(true);
    Ask<rpc::TxnResponse>(Method::kTxn, txn, [this](const rpc::TxnResponse& read) {
      if (!read.succeeded()) {
        Finish(ToStatus(Error::kLockSessionExpired));
      } else if (const auto& found = read.responses(0).response_range(); found.kvs().empty()) {
        Win(read.header());
      } else if (written_ == tenants::kNoRevision) {
        RewriteOwnKey();
      } else {
        AwaitDeletion(found.kvs(0).key(), tenants::Revision(read.header().revision() + 1));
      }
    });
  }

  void AwaitDeletion(const std::string& key, tenants::Revision from) {
    rpc::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_start_revision(from.value());
    request.mutable_create_request()->add_filters(rpc::WatchCreateRequest::NOPUT);
    watch_ = Ask<rpc::WatchResponse>(Method::kWatch, request, [this](const auto& response) {
      if (!FailIfRefused(response) && (response.canceled() || response.events_size() > 0)) {
        CancelWatch();
        AwaitOlderKeys();
      }
    });
  }

  void Win(const rpc::ResponseHeader& header) {
    if (method() == Method::kLock) {
      v3lockpb::LockResponse response;
      *response.mutable_header() = header;
      response.set_key(own_.key());
      Reply(response);
    } else {
      v3electionpb::CampaignResponse response;
      *response.mutable_header() = header_;
      *response.mutable_leader() = own_;
      Reply(response);
    }
  }

  // --- Leader and Observe ---

  void FindLeader() {
    const rpc::RangeRequest range = FirstContender(own_.name(), rpc::RangeRequest::ASCEND);
    Ask<rpc::RangeResponse>(Method::kRange, range, [this](const rpc::RangeResponse& found) {
      leader_key_.clear();
      if (!found.kvs().empty()) {
        SendLeader(found.header(), found.kvs(0));
      }
      if (method() == Method::kLeader) {
        Finish(found.kvs().empty() ? ToStatus(Error::kElectionNoLeader) : absl::OkStatus());
        return;
      }
      ObserveAfter(tenants::Revision(found.header().revision()));
    });
  }

  // Waits until the client has read the earlier leaders. The history has those that follow.
  void ObserveAfter(tenants::Revision revision) {
    observed_ = sink().IsWritable() ? tenants::kNoRevision : revision;
    if (observed_ != tenants::kNoRevision) {
      return;
    }
    const rpc::RangeRequest range = FirstContender(own_.name(), rpc::RangeRequest::ASCEND);
    rpc::WatchRequest request;
    request.mutable_create_request()->set_key(range.key());
    request.mutable_create_request()->set_range_end(range.range_end());
    request.mutable_create_request()->set_start_revision((revision + 1).value());
    request.mutable_create_request()->set_fragment(true);
    watch_ = Ask<rpc::WatchResponse>(Method::kWatch, request,
                                     [this](const auto& response) { Observe(response); });
  }

  void Step(Work& /*budget*/) override {
    if (!has_ended() && observed_ != tenants::kNoRevision) {
      ObserveAfter(observed_);
    }
  }

  void Observe(const rpc::WatchResponse& response) {
    if (FailIfRefused(response)) {
      return;
    }
    bool starts_over = response.canceled();
    for (const mvccpb::Event& event : response.events()) {
      if (starts_over || (!leader_key_.empty() && event.kv().key() != leader_key_)) {
        continue;
      }
      starts_over = event.type() == mvccpb::Event::DELETE;
      if (!starts_over) {
        rpc::ResponseHeader header = response.header();
        header.set_revision(event.kv().mod_revision());
        SendLeader(header, event.kv());
      }
    }
    if (starts_over) {
      CancelWatch();
      FindLeader();
    } else if (!response.events().empty() && !response.fragment() && !sink().IsWritable()) {
      CancelWatch();
      ObserveAfter(tenants::Revision(response.header().revision()));
    }
  }

  void SendLeader(const rpc::ResponseHeader& header, const mvccpb::KeyValue& key) {
    leader_key_ = key.key();
    v3electionpb::LeaderResponse response;
    *response.mutable_header() = header;
    *response.mutable_kv() = key;
    sink().Send(response.SerializeAsString());
  }

  bool FailIfRefused(const rpc::WatchResponse& response) {
    if (response.created() && response.canceled()) {
      Finish(absl::ResourceExhaustedError(response.cancel_reason()));
    }
    return has_ended();
  }

  void CancelWatch() {
    if (const std::shared_ptr<InnerCall> watch = std::exchange(watch_, nullptr)) {
      watch->Cancel();
    }
  }

  v3electionpb::LeaderKey own_;
  std::string value_;
  rpc::ResponseHeader header_;  // of the transaction that wrote or found the own key
  std::string leader_key_;
  std::shared_ptr<InnerCall> watch_;
  tenants::Revision written_{0};   // at which this call has last put its key, if any
  tenants::Revision observed_{0};  // at which Observe has paused for its client, if any
};

}  // namespace

std::shared_ptr<FrontCall> MakeLockCall(FrontCall::Start start) {
  return std::make_shared<LockCall>(std::move(start));
}

}  // namespace kvorum::etcd
