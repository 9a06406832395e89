#pragma once

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/net/http/byte_queue.h"
#include "server/net/http/session.h"

namespace kvorum::http {

// One request and its response in an HTTP/2 session, which owns it until nghttp2 closes the stream.
class Http2Stream final : private Response {
 public:
  // The state that the streams of one session share.
  struct Shared {
    // No stream is writable while this many bytes wait for the connection. Bytes that wait for
    // their own stream's window do not count, so that a stalled stream delays no other.
    static constexpr size_t kMaxBacklogBytes = size_t{4} << 20;
    // The approximate memory of a stream, here and in nghttp2.
    static constexpr size_t kStreamBytes = 1024;

    explicit Shared(const Session::Context& owner) : context(owner) {}

    bool has_room() const { return queued_bytes < stalled_bytes + kMaxBacklogBytes; }
    size_t unsent_bytes() const { return queued_bytes + complete_streams * kStreamBytes; }

    const Session::Context& context;
    nghttp2_session* h2 = nullptr;
    size_t queued_bytes = 0;
    size_t stalled_bytes = 0;         // the part of them that waits for a stream's window
    size_t complete_streams = 0;      // whose response is complete, but not yet sent
    std::list<Http2Stream*> waiting;  // for Resume
    std::vector<nghttp2_nv> fields;   // scratch space for outgoing headers
  };

  Http2Stream(Shared& shared, int32_t id) : shared_(shared), id_(id) {}
  // REQUIRES: Cancel was called.
  ~Http2Stream() override;
  Http2Stream(const Http2Stream&) = delete;
  Http2Stream& operator=(const Http2Stream&) = delete;

  void Open(const Request& request);
  void OnBody(std::string_view data);
  void OnEndOfBody();
  // Moves the payload of a DATA frame to `out`.
  void PopTo(std::string& out, size_t size);
  // Continues the exchange if the stream is writable, or else moves it to the back of `waiting`.
  void Resume();
  void Tick(TimePoint now);
  void Shutdown();
  // Ends the exchange, unless its response is complete.
  void Cancel();

  // The place of this stream in its session's list.
  std::list<Http2Stream>::iterator position() const { return position_; }
  void set_position(std::list<Http2Stream>::iterator position) { position_ = position; }

 private:
  enum class Stage { kOpen, kStreaming, kComplete };

  static ssize_t ReadData(nghttp2_session* h2, int32_t id, uint8_t* buffer, size_t room,
                          uint32_t* flags, nghttp2_data_source* source, void* session);

  bool is_active() const { return stage_ != Stage::kComplete && exchange_ != nullptr; }
  void SubmitHead(int status, Headers headers, bool has_body);
  void SubmitTrailers();
  void Queue(std::string data);
  void Complete();
  void Reset(uint32_t error);
  void StopWaiting();

  // Response
  void Send(int status, Headers headers, std::string body) override;
  void Begin(int status, Headers headers) override;
  void Write(std::string data) override;
  void End(Headers trailers) override;
  void Abort() override;
  bool IsWritable() override;
  void RestartBodyTimer() override;
  void StopBodyTimer() override { body_timer_.Stop(); }

  Shared& shared_;
  const int32_t id_;
  Stage stage_ = Stage::kOpen;
  bool has_whole_request_ = false;
  bool omits_body_ = false;
  bool is_deferred_ = false;  // nghttp2 waits for more data
  bool is_reset_ = false;
  bool owes_callback_ = false;  // the exchange expects OnWritable
  size_t withheld_bytes_ = 0;   // of the request, for which the client has no new window yet
  ByteQueue output_;
  std::vector<std::pair<std::string, std::string>> trailers_;
  TickTimer body_timer_;
  TickTimer send_timer_;
  std::list<Http2Stream>::iterator position_;
  std::optional<std::list<Http2Stream*>::iterator> waiting_at_;
  std::unique_ptr<Exchange> exchange_;
};

}  // namespace kvorum::http
