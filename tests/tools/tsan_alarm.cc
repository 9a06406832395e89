// ThreadSanitizer defers a signal handler until its thread calls an intercepted function, which a
// thread that is stuck in gRPC never does. This installs handlers for SIGALRM directly with libc,
// so that the time limit on a controller's shutdown also applies under the sanitizer.
#include <dlfcn.h>

#include <csignal>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" sighandler_t signal(int number, sighandler_t handler) noexcept {
  // glibc exports the same function as ssignal, which the sanitizer does not intercept.
  static const auto next = reinterpret_cast<decltype(&signal)>(dlsym(RTLD_NEXT, "signal"));
  return number == SIGALRM ? ssignal(number, handler) : next(number, handler);
}
