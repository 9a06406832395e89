// A preload library that shifts the wall clock by the number of seconds in the file that
// KVORUM_CLOCK_STEP names. The file is reread continually. Timed waits on the wall clock end when
// the shifted clock reaches their deadline, as they do in the kernel when the clock is set.

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr int64_t kSecond = 1'000'000'000;
constexpr int64_t kSlice = 20'000'000;  // interval for polling the file and the clock

template <typename Function>
Function Next(Function /*own*/, const char* name) {
  return reinterpret_cast<Function>(dlsym(RTLD_NEXT, name));
}

int64_t ToNanos(const timespec& time) { return time.tv_sec * kSecond + time.tv_nsec; }
timespec ToTimespec(int64_t nanos) { return {nanos / kSecond, nanos % kSecond}; }

int64_t True(clockid_t clock) {
  static const auto next = Next(&clock_gettime, "clock_gettime");
  timespec time{};
  next(clock, &time);
  return ToNanos(time);
}

int64_t Step() {
  static std::atomic<int64_t> step{0};
  static std::atomic<int64_t> read_at{0};
  const int64_t now = True(CLOCK_MONOTONIC);
  if (now - read_at.load() > kSlice) {
    read_at.store(now);
    const char* const path = std::getenv("KVORUM_CLOCK_STEP");
    const int fd = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    char text[32] = {};
    if (fd >= 0 && read(fd, text, sizeof(text) - 1) > 0) {
      step.store(std::atoll(text) * kSecond);
    }
    if (fd >= 0) {
      close(fd);
    }
  }
  return step.load();
}

int64_t Shown() { return True(CLOCK_REALTIME) + Step(); }

// Waits in slices and returns true if the shifted clock reaches `end`. `wait` takes a deadline on
// the real clock and returns whether it timed out.
template <typename Wait>
bool TimesOut(const timespec& end, const Wait& wait) {
  while (true) {
    const int64_t left = ToNanos(end) - Shown();
    if (left <= 0) {
      return true;
    }
    const timespec slice = ToTimespec(True(CLOCK_REALTIME) + std::min(left, kSlice));
    if (!wait(slice)) {
      return false;
    }
  }
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  *time = ToTimespec(True(clock) + (is_wall ? Step() : 0));
  return 0;
}

int gettimeofday(timeval* time, void* /*zone*/) noexcept {
  const int64_t now = Shown();
  *time = {now / kSecond, now % kSecond / 1000};
  return 0;
}

time_t time(time_t* out) noexcept {
  const time_t now = Shown() / kSecond;
  if (out != nullptr) {
    *out = now;
  }
  return now;
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* end) {
  static const auto next = Next(&pthread_cond_timedwait, "pthread_cond_timedwait");
  int result = ETIMEDOUT;
  TimesOut(*end, [&](const timespec& slice) {
    result = next(condition, mutex, &slice);
    return result == ETIMEDOUT;
  });
  return result;
}

// Abseil makes futex system calls directly.
long syscall(long number, ...) noexcept {
  static const auto next = Next(&syscall, "syscall");
  va_list list;
  va_start(list, number);
  long a[6];
  for (long& argument : a) {
    argument = va_arg(list, long);
  }
  va_end(list);
  const auto* const end = reinterpret_cast<const timespec*>(a[3]);
  const bool waits_by_wall_clock = number == SYS_futex && (a[1] & FUTEX_CLOCK_REALTIME) != 0 &&
                                   (a[1] & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && end != nullptr;
  if (!waits_by_wall_clock) {
    return next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
  }
  long result = 0;
  const bool timed_out = TimesOut(*end, [&](const timespec& slice) {
    result = next(number, a[0], a[1], a[2], &slice, a[4], a[5]);
    return result < 0 && errno == ETIMEDOUT;
  });
  if (timed_out) {
    errno = ETIMEDOUT;
    return -1;
  }
  return result;
}

}  // extern "C"
