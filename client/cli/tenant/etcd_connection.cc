#include "client/cli/tenant/etcd_connection.h"

#include <fmt/format.h>
#include <grpcpp/create_channel.h>

#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "etcd/rpc.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

constexpr uint64_t kFenceMemberId = 0x6b766f72756d;  // "kvorum"

etcdserverpb::WatchRequest WatchOfAllEtcdKeys(int64_t start_revision) {
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(std::string(1, '\0'));
  request.mutable_create_request()->set_range_end(std::string(1, '\0'));
  request.mutable_create_request()->set_start_revision(start_revision);
  return request;
}

}  // namespace

EtcdConnection::EtcdConnection(std::string address,
                               const std::shared_ptr<grpc::ChannelCredentials>& credentials)
    : address_(std::move(address)) {
  grpc::ChannelArguments arguments;
  // A shared connection would still lead to the old server after the address has moved.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_MAX_RECEIVE_MESSAGE_LENGTH, -1);
  channel_ = grpc::CreateCustomChannel("dns:///" + address_, credentials, arguments);
}

void EtcdConnection::Prepare(grpc::ClientContext& call, std::optional<Timeout> timeout) const {
  if (timeout.has_value()) {
    call.set_deadline(std::chrono::system_clock::now() + *timeout);
  }
  if (!token_.empty()) {
    call.AddMetadata("token", token_);
  }
}

absl::Status EtcdConnection::Explain(const grpc::Status& status) const {
  if (status.ok()) {
    return absl::OkStatus();
  }
  const std::string message = status.error_message();
  const bool needs_root = status.error_code() == grpc::StatusCode::PERMISSION_DENIED ||
                          absl::StrContains(message, "user name is empty") ||
                          absl::StrContains(message, "permission denied");
  return {
      static_cast<absl::StatusCode>(status.error_code()),
      fmt::format(
          "etcd at {}: {}{}", address_, message,
          needs_root ? ". Give a user with the role root, with --from-user and --from-password-file"
                     : "")};
}

template <typename Stub, typename Request, typename Response>
absl::StatusOr<Response> EtcdConnection::Call(grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                                           const Request&,
                                                                           Response*),
                                              const Request& request, Timeout timeout) const {
  grpc::ClientContext call;
  Prepare(call, timeout);
  Stub stub(channel_);
  Response response;
  if (const grpc::Status status = (stub.*method)(&call, request, &response); !status.ok()) {
    return Explain(status);
  }
  return response;
}

// Even a denied watch is answered with a header, unlike any other call.
absl::StatusOr<EtcdConnection::Identity> EtcdConnection::Identify(Timeout timeout) const {
  grpc::ClientContext call;
  Prepare(call, timeout);
  etcdserverpb::Watch::Stub stub(channel_);
  const auto stream = stub.Watch(&call);
  etcdserverpb::WatchResponse response;
  const bool has_answer = stream->Write(WatchOfAllEtcdKeys(0)) && stream->Read(&response);
  if (has_answer) {
    call.TryCancel();
  }
  const grpc::Status status = stream->Finish();
  if (!has_answer) {
    return Explain(status.ok() ? grpc::Status(grpc::StatusCode::UNAVAILABLE, "no answer") : status);
  }
  return Identity{response.header().cluster_id(), response.header().member_id(),
                  response.header().revision()};
}

absl::Status EtcdConnection::LogIn(const EtcdLogin& login, Timeout timeout) {
  token_.clear();
  if (login.user.empty()) {
    return absl::OkStatus();
  }
  etcdserverpb::AuthenticateRequest request;
  request.set_name(login.user);
  request.set_password(login.password);
  const auto response = Call(&etcdserverpb::Auth::Stub::Authenticate, request, timeout);
  if (response.ok()) {
    token_ = response->token();
  }
  const bool is_off =
      absl::StrContains(response.status().message(), "authentication is not enabled");
  return is_off ? absl::OkStatus() : response.status();
}

absl::StatusOr<uint64_t> EtcdConnection::FindLeader(Timeout timeout) const {
  const auto response =
      Call(&etcdserverpb::Maintenance::Stub::Status, etcdserverpb::StatusRequest(), timeout);
  if (!response.ok()) {
    return response.status();
  }
  return response->leader();
}

absl::StatusOr<EtcdConnection::Members> EtcdConnection::ListMembers(Timeout timeout) const {
  const auto response =
      Call(&etcdserverpb::Cluster::Stub::MemberList, etcdserverpb::MemberListRequest(), timeout);
  if (!response.ok()) {
    return response.status();
  }
  Members members;
  for (const etcdserverpb::Member& member : response->members()) {
    members.is_kvorum = members.is_kvorum || member.peerurls().empty();
    for (const std::string& url : member.clienturls()) {
      if (url.starts_with("http://") || url.starts_with("https://")) {
        members.addresses.push_back(url.substr(url.find("//") + 2));
      }
    }
  }
  return members;
}

absl::StatusOr<int64_t> EtcdConnection::ReadRevision(Timeout timeout) const {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_count_only(true);
  const auto response = Call(&etcdserverpb::KV::Stub::Range, request, timeout);
  if (!response.ok()) {
    return response.status();
  }
  return response->header().revision();
}

absl::StatusOr<std::string> EtcdConnection::Download(
    Timeout timeout, const std::function<bool()>& is_cancelled) const {
  grpc::ClientContext call;
  Prepare(call, timeout);
  etcdserverpb::Maintenance::Stub stub(channel_);
  const auto stream = stub.Snapshot(&call, etcdserverpb::SnapshotRequest());
  std::string file;
  for (etcdserverpb::SnapshotResponse part; stream->Read(&part);) {
    constexpr uint64_t kMaxReservedBytes = uint64_t{16} << 30;
    constexpr size_t kChecksumBytes = 32;
    if (file.empty() && part.remaining_bytes() < kMaxReservedBytes) {
      file.reserve(part.blob().size() + part.remaining_bytes() + kChecksumBytes);
    }
    file += part.blob();
    if (is_cancelled()) {
      call.TryCancel();
    }
  }
  if (const grpc::Status status = stream->Finish(); !status.ok()) {
    return Explain(status);
  }
  return file;
}

absl::Status EtcdConnection::SetFence(bool is_raised, Timeout timeout) const {
  etcdserverpb::AlarmRequest request;
  request.set_action(is_raised ? etcdserverpb::AlarmRequest::ACTIVATE
                               : etcdserverpb::AlarmRequest::DEACTIVATE);
  request.set_memberid(kFenceMemberId);
  request.set_alarm(etcdserverpb::CORRUPT);
  return Call(&etcdserverpb::Maintenance::Stub::Alarm, request, timeout).status();
}

absl::StatusOr<EtcdConnection::Fences> EtcdConnection::ListFences(Timeout timeout) const {
  const auto response =
      Call(&etcdserverpb::Maintenance::Stub::Alarm, etcdserverpb::AlarmRequest(), timeout);
  if (!response.ok()) {
    return response.status();
  }
  Fences fences;
  for (const etcdserverpb::AlarmMember& alarm : response->alarms()) {
    if (alarm.alarm() == etcdserverpb::CORRUPT) {
      (alarm.memberid() == kFenceMemberId ? fences.has_ours : fences.has_other) = true;
    }
  }
  return fences;
}

bool EtcdConnection::AwaitChange(int64_t revision, grpc::ClientContext& call) const {
  Prepare(call, std::nullopt);
  etcdserverpb::Watch::Stub stub(channel_);
  const auto stream = stub.Watch(&call);
  bool has_changed = false;
  etcdserverpb::WatchResponse response;
  for (bool is_open = stream->Write(WatchOfAllEtcdKeys(revision + 1)); is_open && !has_changed;) {
    is_open = stream->Read(&response);
    has_changed =
        is_open && (!response.events().empty() || response.header().revision() > revision);
  }
  call.TryCancel();
  std::ignore = stream->Finish();
  return has_changed;
}

}  // namespace kvorum::client::cli
