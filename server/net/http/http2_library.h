#pragma once

#include <dlfcn.h>
#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/base/check.h"
#include "server/net/http/limits.h"

// Adapts nghttp2's C interface for the server's and the client's sessions.
namespace kvorum::http {

inline constexpr size_t kFrameHeaderBytes = 9;

inline std::string_view TextOf(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

// nghttp2 copies the field, and converts its name to lower case.
inline nghttp2_nv FieldOf(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Returns the options that both sides start from. From 1.71, nghttp2 ends a connection that reads
// while 5,000 frames are queued, which one turn's responses can exceed. The sessions have their own
// limits. The function is looked up at run time, because the library can be newer than its headers.
inline nghttp2_option* NewCommonOptions() {
  nghttp2_option* options = nullptr;
  KVORUM_CHECK(nghttp2_option_new(&options) == 0, "nghttp2 is out of memory");
  if (void* set_limit = ::dlsym(RTLD_DEFAULT, "nghttp2_option_set_max_outbound_queue_size")) {
    reinterpret_cast<void (*)(nghttp2_option*, size_t)>(set_limit)(options, SIZE_MAX);
  }
  return options;
}

// Turns a member function into a callback of nghttp2, whose last argument is the object.
template <auto kMember>
struct Callback;
template <typename Object, typename... Arguments, int (Object::*kMember)(Arguments...)>
struct Callback<kMember> {
  static int Run(nghttp2_session* /*h2*/, Arguments... arguments, void* self) {
    return (static_cast<Object*>(self)->*kMember)(arguments...);
  }
};

// These return nghttp2's error, or null.
inline const char* ReceiveFrames(nghttp2_session* h2, std::string_view bytes) {
  const auto result =
      nghttp2_session_mem_recv(h2, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  return result < 0 ? nghttp2_strerror(static_cast<int>(result)) : nullptr;
}

// Stops once `out` has about kMaxUnsentBytes.
inline const char* ProduceFrames(nghttp2_session* h2, std::string& out) {
  while (out.size() < kMaxUnsentBytes) {
    const uint8_t* data = nullptr;
    const auto size = nghttp2_session_mem_send(h2, &data);
    if (size <= 0) {
      return size < 0 ? nghttp2_strerror(static_cast<int>(size)) : nullptr;
    }
    out += TextOf(data, static_cast<size_t>(size));
  }
  return nullptr;
}

}  // namespace kvorum::http
