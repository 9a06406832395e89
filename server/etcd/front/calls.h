#pragma once

#include <memory>

#include "server/etcd/front/front_call.h"

// Each of these is implemented in the file of its name.
namespace kvorum::etcd {

// Range and RangeStream.
std::shared_ptr<FrontCall> MakeRangeCall(FrontCall::Start start);
// Put, DeleteRange and Txn.
std::shared_ptr<FrontCall> MakeTxnCall(FrontCall::Start start);
std::shared_ptr<FrontCall> MakeWatchCall(FrontCall::Start start);
// All methods of the Lease service.
std::shared_ptr<FrontCall> MakeLeaseCall(FrontCall::Start start);
// All methods of the Lock and Election services.
std::shared_ptr<FrontCall> MakeLockCall(FrontCall::Start start);
// Compact, MemberList, Alarm, Status, Defragment, AuthStatus and the health check.
std::shared_ptr<FrontCall> MakeMaintenanceCall(FrontCall::Start start);
std::shared_ptr<FrontCall> MakeSnapshotCall(FrontCall::Start start);
// Authenticate.
std::shared_ptr<FrontCall> MakeLoginCall(FrontCall::Start start);
// The other methods of the Auth service, except AuthStatus.
std::shared_ptr<FrontCall> MakeAuthCall(FrontCall::Start start);
// Any call that this member's image would deny. It is decided again on a current image, because
// this member may not have applied the binding yet.
std::shared_ptr<FrontCall> MakeDeferredCall(FrontCall::Start start);

}  // namespace kvorum::etcd
