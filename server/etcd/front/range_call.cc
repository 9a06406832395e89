#include <memory>
#include <string>
#include <utility>

#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/range_scan.h"
#include "server/etcd/front/request_form.h"
#include "server/etcd/front/scan_call.h"

namespace kvorum::etcd {
namespace {

class RangeReply final : public Scan {
 public:
  RangeReply(const etcdserverpb::RangeRequest& request, tenants::Revision revision)
      : range_(request, {request.key(), request.range_end()}, tenants::Place::After(revision)) {
    first_place = range_.place();
    error_if_trimmed = request.revision() > 0 ? Error::kCompacted : Error::kTimeout;
  }

  bool Step(const tenants::Keyspace& keyspace, Work& budget) override {
    if (!range_.Step(keyspace, budget)) {
      return false;
    }
    range_.MoveKeysTo(etcdserverpb::RangeResponse::kKvsFieldNumber, response);
    response.text() += late_header;
    range_.AppendTail(response.text());
    return true;
  }

  size_t held_bytes() const override { return range_.held_bytes(); }

  std::string late_header;  // a stream has its header in the last chunk

 private:
  RangeScan range_;
};

class RangeCall final : public ScanCall {
 public:
  using ScanCall::ScanCall;

 private:
  absl::Status Handle(std::string_view message) override {
    KVORUM_RETURN_IF_ERROR(Parse(message, request_));
    NoteKey(request_.key());
    KVORUM_RETURN_IF_ERROR(CheckForm(request_));
    if (method() == Method::kRangeStream) {
      if (request_.sort_order() != etcdserverpb::RangeRequest::NONE &&
          (request_.sort_order() != etcdserverpb::RangeRequest::ASCEND ||
           request_.sort_target() != etcdserverpb::RangeRequest::KEY)) {
        return ToStatus(Error::kRangeStreamSortOrder);
      }
      if (HasRevisionFilter(request_)) {
        return ToStatus(Error::kRangeStreamFilters);
      }
    }
    KVORUM_MUTANT(RangeWithoutBarrier, request_.set_serializable(true));
    if (request_.serializable()) {
      BeginResponse();
    } else {
      WhenCurrent([this] { BeginResponse(); });
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::unique_ptr<Scan>> MakeScan(Work& /*budget*/) override {
    const tenants::Revision newest = keyspace().revision();
    const tenants::Revision read =
        request_.revision() > 0 ? tenants::Revision(request_.revision()) : newest;
    KVORUM_RETURN_IF_ERROR(CheckRead(tenants::KeyRange{request_.key(), request_.range_end()}));
    KVORUM_RETURN_IF_ERROR(ToStatus(tenants::CheckRevision(keyspace(), read)));
    auto scan = std::make_unique<RangeReply>(request_, read);
    context().member.AppendHeader(
        grant().tenant, newest,
        method() == Method::kRange ? scan->response.text() : scan->late_header);
    return scan;
  }

  void SendPart(ResponseParts& response, bool is_first) override {
    // As in etcd, so that a client's tests see several chunks with little data.
    constexpr size_t kFirstChunkKeys = 10;
    if (method() == Method::kRange) {
      ScanCall::SendPart(response, is_first);
      return;
    }
    std::string message;
    wire::AppendBytes(
        etcdserverpb::RangeStreamResponse::kRangeResponseFieldNumber,
        response.Take(ResponseParts::kPartBytes, is_first ? kFirstChunkKeys : SIZE_MAX), message);
    sink().Send(std::move(message));
  }

  etcdserverpb::RangeRequest request_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeRangeCall(FrontCall::Start start) {
  return std::make_shared<RangeCall>(std::move(start));
}

}  // namespace kvorum::etcd
