// conda-forge's jemalloc replaces free but does not export aligned_alloc. Without this definition,
// Asio would allocate from the C library and free into jemalloc, which crashes.
#include <algorithm>
#include <cerrno>
#include <cstdlib>

// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" void* aligned_alloc(size_t alignment, size_t size) noexcept {
  void* memory = nullptr;
  if (const int error = posix_memalign(&memory, std::max(alignment, sizeof(void*)), size)) {
    errno = error;
    return nullptr;
  }
  return memory;
}
