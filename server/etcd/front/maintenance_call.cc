#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"

namespace kvorum::etcd {
namespace {

class MaintenanceCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;

 private:
  absl::Status Handle(std::string_view message) override {
    switch (method()) {
      case Method::kCompact:
        return Compact(message);
      case Method::kMemberList:
        return ListMembers(message);
      case Method::kStatus:
        ReportStatus();
        break;
      case Method::kAlarm:
        return Alarm(message);
      case Method::kAuthStatus:
        WhenCurrent([this] { ReportAuthStatus(); });
        break;
      case Method::kHealth:
        WhenCurrent([this] { Reply(std::string()); });
        break;
      default:
        KVORUM_RETURN_IF_ERROR(CheckMaintainer());
        ReplyWithHeader(etcdserverpb::DefragmentResponse());
        break;
    }
    return absl::OkStatus();
  }

  absl::Status CheckMaintainer() const {
    return user().can_maintain() ? absl::OkStatus() : ToStatus(Error::kPermissionDenied);
  }

  // A caller without a login learns no revision.
  etcdserverpb::ResponseHeader Header() const {
    if (grant().tenant != kNoTenant) {
      return CurrentHeader();
    }
    const tenants::Tenant* owner = context().access.OwnerOfPort(grant().port);
    return context().member.MakeHeader(owner == nullptr ? kNoTenant : owner->id(),
                                       tenants::kNoRevision);
  }

  template <typename Response>
  void ReplyWithHeader(Response response) {
    *response.mutable_header() = Header();
    Reply(response);
  }

  absl::Status Compact(std::string_view message) {
    etcdserverpb::CompactionRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    v1::TenantWrite write;
    write.set_compact_revision(request.revision());
    return WriteAndReply(std::move(write), etcdserverpb::CompactionResponse());
  }

  bool IsVoter(NodeId node) const { return std::ranges::count(context().member.voters, node) > 0; }

  absl::Status ListMembers(std::string_view message) {
    etcdserverpb::MemberListRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    if (request.linearizable()) {
      WhenCurrent([this] { ReportMembers(); });
    } else {
      ReportMembers();
    }
    return absl::OkStatus();
  }

  // Returns the URL of the call's port on `node`, or an empty string if it has none.
  std::string UrlOf(NodeId node) const {
    const Member& member = context().member;
    const EtcdMember self{member.config.url, member.config.port_offset};
    const EtcdMember* found =
        node == member.config.node_id ? &self : member.view.tenants->members.Find(node.value());
    return found == nullptr ? "" : found->UrlOfPort(grant().port);
  }

  void ReportMembers() {
    const Member& member = context().member;
    const NodeId self = member.config.node_id;
    std::vector<NodeId> nodes = member.voters;
    if (!IsVoter(self)) {
      nodes.push_back(self);
    }
    std::vector<std::string> advertised;
    if (const tenants::Tenant* owner = context().access.OwnerOfPort(grant().port)) {
      advertised.assign(owner->settings->advertised_urls().begin(),
                        owner->settings->advertised_urls().end());
    }
    etcdserverpb::MemberListResponse response;
    for (const NodeId node : nodes) {
      etcdserverpb::Member& listed = *response.add_members();
      listed.set_id(member.IdOf(node));
      listed.set_name(fmt::format("kvorum-{}", node));
      listed.set_islearner(!IsVoter(node));
      if (std::string url = UrlOf(node); !url.empty() && advertised.empty()) {
        listed.add_clienturls(std::move(url));
      }
    }
    // Every member gets a URL, and every URL is listed.
    for (size_t i = 0; !advertised.empty() && i < std::max(nodes.size(), advertised.size()); ++i) {
      response.mutable_members(static_cast<int>(i % nodes.size()))
          ->add_clienturls(advertised[i % advertised.size()]);
    }
    ReplyWithHeader(std::move(response));
  }

  bool IsTenantFull() const { return grant().tenant != kNoTenant && tenant().is_full(); }

  void ReportStatus() {
    const Member& member = context().member;
    const Offset applied = member.view.provenance.end_offset;
    etcdserverpb::StatusResponse response;
    response.set_version(kServedVersion);
    response.set_storageversion(kServedVersion);
    // etcd's database is never empty, and clients' tests rely on that.
    response.set_dbsize(1);
    if (grant().tenant != kNoTenant) {
      // The history never refuses a write, so monitors of the quota must not see it.
      response.set_dbsize(std::max<int64_t>(keyspace().bytes(), 1));
      response.set_dbsizequota(tenant().settings->max_bytes());
    }
    if (IsTenantFull()) {
      response.add_errors(
          fmt::format("memberID:{} alarm:NOSPACE", member.IdOf(member.config.node_id)));
    }
    response.set_dbsizeinuse(response.dbsize());
    response.set_raftindex(std::max(applied, member.leader.high_watermark).value());
    response.set_raftappliedindex(applied.value());
    response.set_raftterm(Header().raft_term());
    response.set_islearner(!IsVoter(member.config.node_id));
    response.mutable_downgradeinfo();
    if (member.leader.leader_id.has_value()) {
      response.set_leader(member.IdOf(*member.leader.leader_id));
    } else {
      response.add_errors(std::string(ToText(Error::kNoLeader)));
    }
    ReplyWithHeader(std::move(response));
  }

  absl::Status Alarm(std::string_view message) {
    etcdserverpb::AlarmRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    if (request.action() != etcdserverpb::AlarmRequest::GET) {
      KVORUM_RETURN_IF_ERROR(CheckMaintainer());
    }
    if (request.action() == etcdserverpb::AlarmRequest::ACTIVATE) {
      return absl::UnimplementedError(
          "kvorum: an alarm cannot be raised; to stop writes, run `kvorumctl tenant bind "
          "--read-only`");
    }
    // The alarm follows the tenant's size, so disarming it changes nothing.
    const bool lists = request.action() == etcdserverpb::AlarmRequest::GET &&
                       request.alarm() != etcdserverpb::CORRUPT;
    WhenCurrent([this, lists] {
      etcdserverpb::AlarmResponse response;
      if (lists && IsTenantFull()) {
        etcdserverpb::AlarmMember& alarm = *response.add_alarms();
        alarm.set_memberid(context().member.IdOf(context().member.config.node_id));
        alarm.set_alarm(etcdserverpb::NOSPACE);
      }
      ReplyWithHeader(std::move(response));
    });
    return absl::OkStatus();
  }

  void ReportAuthStatus() {
    etcdserverpb::AuthStatusResponse response;
    const tenants::Tenant* owner = context().access.OwnerOfPort(grant().port);
    response.set_enabled(context().access.IsAuthenticationOn(grant().port));
    response.set_authrevision(1 + (owner == nullptr ? 0 : owner->settings->auth_changes()));
    ReplyWithHeader(std::move(response));
  }
};

}  // namespace

std::shared_ptr<FrontCall> MakeMaintenanceCall(FrontCall::Start start) {
  return std::make_shared<MaintenanceCall>(std::move(start));
}

}  // namespace kvorum::etcd
