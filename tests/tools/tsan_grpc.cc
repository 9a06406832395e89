// Gives ThreadSanitizer the happens-before relations inside gRPC, whose Debian package is not
// instrumented. An operation starts before its completion is observed, and a mutex is unlocked
// before it is next locked. The test preset `tsan` preloads this library.
#include <dlfcn.h>
#include <errno.h>
#include <grpc/grpc.h>
#include <grpc/slice.h>
#include <grpc/support/sync.h>
#include <grpcpp/support/server_callback.h>

#include <cstddef>
#include <memory>
#include <string_view>

#include "absl/synchronization/mutex.h"

extern "C" {

// Null in programs without the sanitizer, which get this library too.
[[gnu::weak]] void __tsan_acquire(void* address);
[[gnu::weak]] void __tsan_release(void* address);

}  // extern "C"

namespace {

// True if both ends of a connection are in this process, so that a send happens before its receipt.
// In a controller, this relation would order threads that are not synchronized.
const bool kHasBothEnds = std::string_view(program_invocation_short_name).ends_with("_test");
char connection;
char ended_calls;

void Release(void* address) {
  if (__tsan_release != nullptr) {
    __tsan_release(address);
  }
}

void Acquire(void* address) {
  if (__tsan_acquire != nullptr) {
    __tsan_acquire(address);
  }
}

void Begin(void* tag) {
  Release(tag);
  if (kHasBothEnds) {
    Release(&connection);
  }
}

grpc_event End(const grpc_event& event) {
  if (event.type == GRPC_OP_COMPLETE) {
    Acquire(event.tag);
    if (kHasBothEnds) {
      Acquire(&connection);
    }
  }
  return event;
}

// Returns the library's original function.
template <typename Function>
Function* Next(Function* /*of this type*/, const char* name) {
  void* found = dlsym(RTLD_NEXT, name);
  // Python loads gRPC with symbols that are visible only to its extension module.
  for (const char* library :
       {"libgrpc.so.29", "libgpr.so.29", "libabsl_synchronization.so.20220623"}) {
    if (found == nullptr) {
      if (void* const loaded = dlopen(library, RTLD_LAZY | RTLD_NOLOAD)) {
        found = dlsym(loaded, name);
      }
    }
  }
  return reinterpret_cast<Function*>(found);
}

}  // namespace

extern "C" {

grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t count, void* tag,
                                      void* reserved) {
  static auto* const next = Next(&grpc_call_start_batch, "grpc_call_start_batch");
  Begin(tag);
  return next(call, ops, count, tag, reserved);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline,
                                      void* reserved) {
  static auto* const next = Next(&grpc_completion_queue_next, "grpc_completion_queue_next");
  return End(next(queue, deadline, reserved));
}

grpc_event grpc_completion_queue_pluck(grpc_completion_queue* queue, void* tag,
                                       gpr_timespec deadline, void* reserved) {
  static auto* const next = Next(&grpc_completion_queue_pluck, "grpc_completion_queue_pluck");
  return End(next(queue, tag, deadline, reserved));
}

// A server is destroyed only after all its calls.
void grpc_call_unref(grpc_call* call) {
  static auto* const next = Next(&grpc_call_unref, "grpc_call_unref");
  Release(&ended_calls);
  next(call);
}

void grpc_server_destroy(grpc_server* server) {
  static auto* const next = Next(&grpc_server_destroy, "grpc_server_destroy");
  next(server);
  Acquire(&ended_calls);
}

// A slice is created before its data is freed. The library counts the references to it, and the
// thread that drops the last one may have synchronized with the creator only through that counter.
grpc_slice grpc_slice_new_with_user_data(void* bytes, size_t size, void (*destroy)(void*),
                                         void* user_data) {
  static auto* const next = Next(&grpc_slice_new_with_user_data, "grpc_slice_new_with_user_data");
  struct Owner {
    void (*destroy)(void*);
    void* user_data;
  };
  auto* const owner = new Owner{destroy, user_data};
  Release(owner);
  const auto acquire_and_destroy = [](void* data) {
    Acquire(data);
    const std::unique_ptr<Owner> released(static_cast<Owner*>(data));
    released->destroy(released->user_data);
  };
  return next(bytes, size, acquire_and_destroy, owner);
}

void gpr_mu_lock(gpr_mu* mutex) {
  static auto* const next = Next(&gpr_mu_lock, "gpr_mu_lock");
  next(mutex);
  Acquire(mutex);
}

int gpr_mu_trylock(gpr_mu* mutex) {
  static auto* const next = Next(&gpr_mu_trylock, "gpr_mu_trylock");
  const int is_locked = next(mutex);
  if (is_locked != 0) {
    Acquire(mutex);
  }
  return is_locked;
}

void gpr_mu_unlock(gpr_mu* mutex) {
  static auto* const next = Next(&gpr_mu_unlock, "gpr_mu_unlock");
  Release(mutex);
  next(mutex);
}

int gpr_cv_wait(gpr_cv* condition, gpr_mu* mutex, gpr_timespec deadline) {
  static auto* const next = Next(&gpr_cv_wait, "gpr_cv_wait");
  Release(mutex);
  const int is_over = next(condition, mutex, deadline);
  Acquire(mutex);
  return is_over;
}

}  // extern "C"

// A call is done when all its callbacks have decremented its counter. The sanitizer cannot see the
// decrements inside the library.
void grpc::internal::ServerCallbackCall::ScheduleOnDone(bool inline_ondone) {
  static auto* const next = Next<void(ServerCallbackCall*, bool)>(
      nullptr, "_ZN4grpc8internal18ServerCallbackCall14ScheduleOnDoneEb");
  Acquire(&callbacks_outstanding_);
  next(this, inline_ondone);
}

// gRPC's headers use this mutex, so both our code and the library lock it.
namespace absl {
ABSL_NAMESPACE_BEGIN

void Mutex::Lock() {
  static auto* const next = Next<void(Mutex*)>(nullptr, "_ZN4absl7debian35Mutex4LockEv");
  next(this);
  Acquire(this);
}

bool Mutex::TryLock() {
  static auto* const next = Next<bool(Mutex*)>(nullptr, "_ZN4absl7debian35Mutex7TryLockEv");
  const bool is_locked = next(this);
  if (is_locked) {
    Acquire(this);
  }
  return is_locked;
}

void Mutex::Unlock() {
  static auto* const next = Next<void(Mutex*)>(nullptr, "_ZN4absl7debian35Mutex6UnlockEv");
  Release(this);
  next(this);
}

ABSL_NAMESPACE_END
}  // namespace absl
