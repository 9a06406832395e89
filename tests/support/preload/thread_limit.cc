// Preloaded into a process: it cannot start threads while the file that KVORUM_NO_THREADS names
// exists. RLIMIT_NPROC cannot do this in a test, because it does not apply to root.

#include <dlfcn.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*run)(void*), void* argument) noexcept {
  static const auto next =
      reinterpret_cast<decltype(&pthread_create)>(dlsym(RTLD_NEXT, "pthread_create"));
  const char* const marker = std::getenv("KVORUM_NO_THREADS");
  if (marker != nullptr && access(marker, F_OK) == 0) {
    return EAGAIN;
  }
  return next(thread, attributes, run, argument);
}
