#include "server/net/http/session.h"

#include <fmt/format.h>

namespace kvorum::http {

std::unique_ptr<Session> NewSession(const Session::Context& context, std::string_view first_bytes) {
  // A client of HTTP/2 starts with this reserved method, with or without TLS.
  constexpr std::string_view kPreface = "PRI ";
  if (first_bytes.starts_with(kPreface) && context.limits.keeps_alive) {
    return NewHttp2Session(context);
  }
  return kPreface.starts_with(first_bytes) ? nullptr : NewHttp1Session(context);
}

std::string TookTooLong(std::string_view what, Duration limit) {
  return fmt::format("{} took more than {} s", what, std::chrono::duration<double>(limit).count());
}

}  // namespace kvorum::http
