#include <optional>
#include <string>
#include <utility>

#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/range_scan.h"
#include "server/etcd/front/request_form.h"
#include "server/metadata/tenants/range_reader.h"
#include "server/metadata/tenants/tenant_writes.h"

namespace kvorum::etcd {
namespace {

// Finds the keys of a range, and then copies them as the client reads them.
class RangeCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;

  void Step(int64_t& budget) override {
    if (!scan_.has_value() || FailIfTrimmed()) {
      return;
    }
    if (!is_scanned_) {
      is_scanned_ = scan_->Step(keyspace(), budget);
      if (is_scanned_ && method() == Method::kRange && scan_->bytes() <= kPartBytes) {
        ReplyAtOnce(budget);
        return;
      }
      const size_t held = scan_->keys().capacity() * sizeof(tenants::KeyVersion) + kBufferedBytes;
      if (const absl::Status status = Charge({1, held}); !status.ok()) {
        Finish(status);
        return;
      }
      if (is_scanned_ && method() == Method::kRange) {
        BeginParts();
      }
    }
    while (is_scanned_ && !has_ended() && budget > 0 && sink().IsWritable()) {
      SendNextPart(budget);
    }
    if (!has_ended() && (!is_scanned_ || sink().IsWritable())) {
      Schedule();
    }
  }

  void OnTick(TimePoint now) override {
    FrontCall::OnTick(now);
    if (scan_.has_value()) {
      FailIfTrimmed();
    }
  }

 private:
  static constexpr size_t kPartBytes = size_t{64} << 10;
  static constexpr size_t kBufferedBytes = size_t{256} << 10;  // by the sink
  // As in etcd, so that a client's tests see several chunks with little data.
  static constexpr size_t kFirstChunkKeys = 10;

  absl::Status Handle(std::string_view message) override {
    KVORUM_RETURN_IF_ERROR(Parse(message, request_));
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
      Begin();
    } else {
      WhenCurrent([this] { Begin(); });
    }
    return absl::OkStatus();
  }

  void OnEnded() override { scan_.reset(); }

  void Begin() {
    revision_ = keyspace().revision();
    const tenants::Revision read = request_.revision() > 0 ? request_.revision() : revision_;
    if (const absl::Status status = ToStatus(tenants::CheckRevision(keyspace(), read));
        !status.ok()) {
      Finish(status);
      return;
    }
    scan_.emplace(request_, tenants::KeyRange{request_.key(), request_.range_end()},
                  tenants::Place::After(read));
    Schedule();
  }

  // A slow reader must not keep versions that the history has dropped. REQUIRES: there is a scan.
  bool FailIfTrimmed() {
    if (tenants::CanReadAt(keyspace(), scan_->place())) {
      return false;
    }
    Finish(ToStatus(request_.revision() > 0 ? Error::kCompacted : Error::kTimeout));
    return true;
  }

  void AppendKeys(size_t max_bytes, int64_t& budget, std::string& out) {
    const std::vector<tenants::KeyVersion>& keys = scan_->keys();
    const bool is_first_chunk = method() == Method::kRangeStream && next_ == 0;
    const size_t end = is_first_chunk ? std::min(keys.size(), kFirstChunkKeys) : keys.size();
    for (; next_ < end && out.size() < max_bytes; ++next_) {
      wire::AppendKey(etcdserverpb::RangeResponse::kKvsFieldNumber, keys[next_], scan_->detail(),
                      out);
    }
    budget -= static_cast<int64_t>(out.size()) / Scheduler::kBytesPerUnit;
  }

  void ReplyAtOnce(int64_t& budget) {
    constexpr size_t kHeaderAndTailBytes = 64;
    std::string response;
    response.reserve(scan_->bytes() + kHeaderAndTailBytes);
    context().member.AppendHeader(grant().tenant, revision_, response);
    AppendKeys(SIZE_MAX, budget, response);
    scan_->AppendTail(response);
    scan_.reset();
    Reply(std::move(response));
  }

  void BeginParts() {
    std::string header;
    std::string tail;
    context().member.AppendHeader(grant().tenant, revision_, header);
    scan_->AppendTail(tail);
    sink().BeginMessage(header.size() + scan_->bytes() + tail.size());
    sink().SendPart(std::move(header));
  }

  void SendNextPart(int64_t& budget) {
    std::string part;
    part.reserve(std::min(scan_->bytes(), kPartBytes + kPartBytes / 8));
    AppendKeys(kPartBytes, budget, part);
    const bool is_last = next_ == scan_->keys().size();
    if (method() == Method::kRangeStream) {
      if (is_last) {
        context().member.AppendHeader(grant().tenant, revision_, part);
        scan_->AppendTail(part);
      }
      std::string message;
      wire::AppendBytes(etcdserverpb::RangeStreamResponse::kRangeResponseFieldNumber, part,
                        message);
      sink().Send(std::move(message));
    } else {
      sink().SendPart(std::move(part));
      if (std::string tail; is_last) {
        scan_->AppendTail(tail);
        sink().SendPart(std::move(tail));
      }
    }
    if (is_last) {
      Finish(absl::OkStatus());
    }
  }

  etcdserverpb::RangeRequest request_;
  tenants::Revision revision_ = 0;  // of the header
  std::optional<RangeScan> scan_;   // absent before the read begins, and after the call has ended
  bool is_scanned_ = false;
  size_t next_ = 0;  // the first key that is not sent
};

}  // namespace

std::shared_ptr<FrontCall> MakeRangeCall(FrontCall::Start start) {
  return std::make_shared<RangeCall>(std::move(start));
}

}  // namespace kvorum::etcd
