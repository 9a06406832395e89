// By default, jemalloc returns memory to the system inside free, which can hold an event loop for
// 80 ms when thousands of calls end together. Its own thread does that instead, within a second.

#include <jemalloc/jemalloc.h>

#include <cstddef>
#include <cstdint>

// Free extents above oversize_threshold would still be returned at once, so that is turned off.
const char* malloc_conf =
    "background_thread:true,max_background_threads:1,dirty_decay_ms:1000,oversize_threshold:0";

namespace {

// jemalloc 5.3 creates its first arena before it applies that option.
[[gnu::constructor]] void ConfigureFirstArena() {
  size_t never = SIZE_MAX;
  mallctl("arena.0.oversize_threshold", nullptr, nullptr, &never, sizeof(never));
}

}  // namespace
