#include "server/rpc/cluster/switch_peers.h"

#include <fmt/format.h>
#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include <chrono>

#include "kvorum/v1/cluster.grpc.pb.h"
#include "server/base/status_macros.h"
#include "server/rpc/cluster/port_owner.h"
#include "server/rpc/peer/peer_target.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

using MoveStub = v1::ClusterService::Stub;

constexpr Duration kMoveStatusTimeout = std::chrono::seconds(2);
constexpr Duration kMoveDownloadTimeout = std::chrono::seconds(10);  // of each part
constexpr Duration kMovePollInterval = std::chrono::milliseconds(25);
constexpr Duration kMoveRetryInterval = std::chrono::milliseconds(400);
constexpr Duration kMoveSlowInterval = std::chrono::seconds(1);
constexpr Duration kMoveLookupInterval = std::chrono::seconds(3);
constexpr int64_t kMaxMoveFileBytes = int64_t{2} << 30;

absl::StatusOr<std::unique_ptr<MoveStub>> OpenMoveStub(const raft::PeerAddress& address,
                                                       const SocketAddresses& found,
                                                       const Security& security) {
  if (found.empty()) {
    return absl::UnavailableError("its host name has no address");
  }
  for (const SocketAddress& one : found) {
    if (FindPortOwner(one, security.has_tls()) == PortOwner::kOther) {
      return v1::ClusterService::NewStub(OpenPeerChannel(address, one, security));
    }
  }
  return absl::UnavailableError("it is down, or runs KRaft");
}

absl::StatusOr<v1::DescribeMoveResponse> CallDescribeMove(MoveStub& stub,
                                                          const v1::DescribeMoveRequest& request,
                                                          Duration timeout, Security& security) {
  grpc::ClientContext context;
  context.set_deadline(gpr_time_from_nanos(timeout.count(), GPR_TIMESPAN));
  v1::DescribeMoveResponse response;
  if (const grpc::Status status = stub.DescribeMove(&context, request, &response); !status.ok()) {
    return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
  }
  KVORUM_RETURN_IF_ERROR(security.CheckAnswerer(context, NodeId(-1)));
  return response;
}

absl::StatusOr<v1::MoveStatus> CallForStatus(MoveStub& stub, Security& security) {
  KVORUM_ASSIGN_OR_RETURN(const v1::DescribeMoveResponse response,
                          CallDescribeMove(stub, {}, kMoveStatusTimeout, security));
  return response.status();
}

absl::StatusOr<std::string> CallForFile(MoveStub& stub, const v1::MoveFile& file,
                                        Security& security) {
  std::string bytes;
  v1::DescribeMoveRequest request;
  request.set_digest(file.digest());
  while (request.offset() < file.size_bytes()) {
    KVORUM_ASSIGN_OR_RETURN(const v1::DescribeMoveResponse response,
                            CallDescribeMove(stub, request, kMoveDownloadTimeout, security));
    if (response.data().empty()) {
      return absl::DataLossError("the peer's file is incomplete");
    }
    bytes += response.data();
    request.set_offset(static_cast<int64_t>(bytes.size()));
  }
  return bytes;
}

}  // namespace

absl::StatusOr<v1::MoveStatus> AskForMoveStatus(const raft::PeerAddress& address,
                                                const SocketAddresses& found, Security& security) {
  KVORUM_ASSIGN_OR_RETURN(const auto stub, OpenMoveStub(address, found, security));
  return CallForStatus(*stub, security);
}

absl::StatusOr<std::string> DownloadMoveFile(const raft::PeerAddress& address,
                                             const v1::MoveFile& file, Security& security) {
  if (file.size_bytes() > kMaxMoveFileBytes) {
    return absl::OutOfRangeError("the metadata is larger than 2 GiB");
  }
  absl::StatusOr<std::string> bytes = absl::UnavailableError("its host name has no address");
  for (const SocketAddress& one : ResolveWithin(address.host, address.port, kMoveStatusTimeout)) {
    if (!bytes.ok()) {
      const auto stub = OpenMoveStub(address, {one}, security);
      bytes = stub.ok() ? CallForFile(**stub, file, security) : stub.status();
    }
  }
  return bytes;
}

SwitchPeers::~SwitchPeers() {
  std::map<Key, std::thread> threads;
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
    threads.swap(threads_);
  }
  wake_.NotifyAll();
  for (auto& [key, thread] : threads) {
    thread.join();
  }
}

void SwitchPeers::Watch(const raft::PeerAddress& address) {
  const MutexLock lock(mutex_);
  const Key key(address.host, address.port);
  if (!threads_.contains(key) && threads_.size() < kMaxAddresses) {
    threads_.emplace(key, [this, address] { Poll(address); });
  }
}

void SwitchPeers::SetPace(Pace pace) {
  const MutexLock lock(mutex_);
  if (std::exchange(pace_, pace) != pace) {
    if (pace == Pace::kPaused) {
      answers_.clear();
    }
    wake_.NotifyAll();
  }
}

std::vector<SwitchPeers::Answer> SwitchPeers::Answers() const {
  const MutexLock lock(mutex_);
  std::vector<Answer> answers;
  answers.reserve(answers_.size());
  for (const auto& [key, of_name] : answers_) {
    answers.insert(answers.end(), of_name.begin(), of_name.end());
  }
  return answers;
}

bool SwitchPeers::HasAskedAll() const {
  const MutexLock lock(mutex_);
  return answers_.size() == threads_.size();
}

bool SwitchPeers::Wait(Duration delay) {
  const auto start = std::chrono::steady_clock::now();
  const MutexLock lock(mutex_);
  while (!is_stopping_ &&
         wake_.WaitUntil(mutex_, start + (pace_ == Pace::kSlow ? kMoveSlowInterval : delay))) {
  }
  while (!is_stopping_ && pace_ == Pace::kPaused) {
    wake_.Wait(mutex_);
  }
  return !is_stopping_;
}

// A name can stand for several controllers, including this one, so each of its addresses is asked.
void SwitchPeers::Poll(const raft::PeerAddress& address) {
  std::vector<std::unique_ptr<MoveStub>> stubs;
  TimePoint next_lookup{};
  for (Duration delay{}; Wait(delay);) {
    absl::Status failure = absl::UnavailableError("its host name has no address");
    if (stubs.empty() || ReadSteadyTime() >= next_lookup) {
      stubs.clear();
      for (const SocketAddress& one :
           ResolveWithin(address.host, address.port, kMoveStatusTimeout)) {
        if (auto stub = OpenMoveStub(address, {one}, *security_); stub.ok()) {
          stubs.push_back(*std::move(stub));
        } else {
          failure = stub.status();
        }
      }
      next_lookup = kNever;
    }
    std::vector<Answer> answers;
    std::erase_if(stubs, [&](const std::unique_ptr<MoveStub>& stub) {
      absl::StatusOr<v1::MoveStatus> status = CallForStatus(*stub, *security_);
      if (!status.ok()) {
        failure = status.status();
        return true;
      }
      answers.push_back({address, std::move(status)});
      return false;
    });
    next_lookup = std::min(next_lookup, ReadSteadyTime() + kMoveLookupInterval);
    delay = answers.empty() ? kMoveRetryInterval : kMovePollInterval;
    if (answers.empty()) {
      answers.push_back({address, failure});
    }
    const MutexLock lock(mutex_);
    if (pace_ != Pace::kPaused) {
      answers_.insert_or_assign(Key(address.host, address.port), std::move(answers));
    }
  }
}

}  // namespace kvorum::rpc
