#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/security/tls_context.h"

// Clients that can misbehave in ways that libraries do not allow.
namespace kvorum::etcd {

// A blocking connection to a loopback port.
class TestSocket {
 public:
  explicit TestSocket(uint16_t port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const timeval patience{.tv_sec = 30, .tv_usec = 0};
    const int on = 1;
    ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    const sockaddr_in address{
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    EXPECT_EQ(::connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  }
  ~TestSocket() { ::close(fd_); }
  TestSocket(const TestSocket&) = delete;
  TestSocket& operator=(const TestSocket&) = delete;

  // Offers `protocols` in ALPN's format, and the certificate in `directory` unless that is empty.
  void StartTls(std::string_view protocols, const std::string& directory = "") {
    const std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context(SSL_CTX_new(TLS_method()));
    if (!directory.empty()) {
      SSL_CTX_use_certificate_chain_file(context.get(), (directory + "/tls.crt").c_str());
      SSL_CTX_use_PrivateKey_file(context.get(), (directory + "/tls.key").c_str(),
                                  SSL_FILETYPE_PEM);
    }
    tls_.reset(SSL_new(context.get()));
    SSL_set_alpn_protos(tls(), reinterpret_cast<const uint8_t*>(protocols.data()),
                        static_cast<unsigned>(protocols.size()));
    SSL_set_fd(tls(), fd_);
    EXPECT_EQ(SSL_connect(tls()), 1);
  }
  SSL* tls() const { return tls_.get(); }
  bool has_input() const {
    char byte = 0;
    return ::recv(fd_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
  }

  // Returns false if the server has closed the connection.
  bool Send(std::string_view bytes) {
    const int size = static_cast<int>(bytes.size());
    return size == 0 || size == (tls_ != nullptr ? SSL_write(tls(), bytes.data(), size)
                                                 : ::send(fd_, bytes.data(), size, MSG_NOSIGNAL));
  }

  // Returns the next bytes, or an empty string at the end.
  std::string Receive() {
    std::string bytes(64 << 10, '\0');
    errno = 0;
    const ssize_t size = tls_ != nullptr ? SSL_read(tls(), bytes.data(), 64 << 10)
                                         : ::recv(fd_, bytes.data(), bytes.size(), 0);
    EXPECT_FALSE(size <= 0 && errno == EAGAIN) << "the server neither answers nor closes";
    bytes.resize(size > 0 ? size : 0);
    return bytes;
  }

  // Returns everything up to and including `end`, or else up to the end of the connection.
  std::string ReceiveUntil(std::string_view end) {
    size_t from = 0;
    while (end.empty() || unread_.find(end, from) == std::string::npos) {
      from = unread_.size() - std::min(unread_.size(), end.size());
      const std::string bytes = Receive();
      if (bytes.empty()) {
        return std::exchange(unread_, "");
      }
      unread_ += bytes;
    }
    const std::string text = unread_.substr(0, unread_.find(end, from) + end.size());
    unread_.erase(0, text.size());
    return text;
  }
  std::string ReceiveAll() { return ReceiveUntil(""); }

 private:
  const int fd_;
  SslHandle tls_;
  std::string unread_;
};

// Returns an HTTP/1.1 request. Each of `headers` ends with CRLF.
inline std::string Post(const std::string& path, const std::string& body,
                        const std::string& headers = "") {
  return "POST " + path + " HTTP/1.1\r\nContent-Length: " + std::to_string(body.size()) + "\r\n" +
         headers + "\r\n" + body;
}

// Returns `message` with gRPC's prefix.
inline std::string Framed(const std::string& message, char flag = 0) {
  const uint32_t size = htonl(static_cast<uint32_t>(message.size()));
  return flag + std::string(reinterpret_cast<const char*>(&size), 4) + message;
}

class Http2Client {
 public:
  using Fields = std::vector<std::pair<std::string, std::string>>;

  struct Stream {
    int32_t id = 0;
    std::string unsent;
    bool ends = true;   // the request ends after `unsent`
    bool reads = true;  // the client opens the window for what it has received
    size_t unread = 0;
    std::map<std::string, std::string> headers;  // and trailers
    std::string body;
    bool is_closed = false;
    uint32_t error = 0;
  };

  explicit Http2Client(uint16_t port) : socket_(port) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* options = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_option_new(&options);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, &OnHeader);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, &OnData);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, &OnFrame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, &OnClose);
    nghttp2_session_client_new2(&h2_, callbacks, this, options);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(options);
    nghttp2_submit_settings(h2_, 0, nullptr, 0);
    nghttp2_session_set_local_window_size(h2_, 0, 0, 1 << 30);
  }
  ~Http2Client() { nghttp2_session_del(h2_); }
  Http2Client(const Http2Client&) = delete;
  Http2Client& operator=(const Http2Client&) = delete;

  // Queues a gRPC request, unless `extra` has another content type.
  Stream& Start(const std::string& path, std::string body, bool ends = true, Fields extra = {}) {
    Fields fields = {
        {":method", "POST"}, {":scheme", "http"}, {":authority", "x"}, {":path", path}};
    fields.insert(fields.end(), extra.begin(), extra.end());
    fields.emplace_back("content-type", "application/grpc");
    std::vector<nghttp2_nv> head;
    for (auto& [name, value] : fields) {
      head.push_back({reinterpret_cast<uint8_t*>(name.data()),
                      reinterpret_cast<uint8_t*>(value.data()), name.size(), value.size(), 0});
    }
    const nghttp2_data_provider provider{.source = {}, .read_callback = &ReadBody};
    const int32_t id =
        nghttp2_submit_request(h2_, nullptr, head.data(), head.size(), &provider, nullptr);
    return streams_[id] = {.id = id, .unsent = std::move(body), .ends = ends};
  }
  void Continue(Stream& stream, const std::string& bytes, bool ends = false) {
    stream.unsent += bytes;
    stream.ends = ends;
    nghttp2_session_resume_data(h2_, stream.id);
  }
  void ResumeReading(Stream& stream) {
    stream.reads = true;
    nghttp2_session_consume_stream(h2_, stream.id, std::exchange(stream.unread, 0));
  }

  // Sends what is queued.
  void Flush() {
    std::string bytes;
    const uint8_t* data = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(h2_, &data)) > 0;) {
      bytes.append(reinterpret_cast<const char*>(data), size);
    }
    socket_.Send(bytes);
  }
  // Exchanges frames until `condition` holds. Returns false if the connection ends first.
  bool RunUntil(const std::function<bool()>& condition) {
    for (Flush(); !condition(); Flush()) {
      const std::string bytes = socket_.Receive();
      if (bytes.empty()) {
        return false;
      }
      nghttp2_session_mem_recv(h2_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
    }
    return true;
  }
  Stream& Await(Stream& stream) {
    EXPECT_TRUE(RunUntil([&stream] { return stream.is_closed; }));
    return stream;
  }
  Stream& Call(const std::string& path, std::string body, Fields extra = {}) {
    return Await(Start(path, std::move(body), true, std::move(extra)));
  }

  TestSocket& socket() { return socket_; }
  nghttp2_session* h2() { return h2_; }
  int received(uint8_t frame_type) { return frames_[frame_type]; }

 private:
  static Stream& StreamOf(void* self, int32_t id) {
    return static_cast<Http2Client*>(self)->streams_[id];
  }
  static ssize_t ReadBody(nghttp2_session* /*h2*/, int32_t id, uint8_t* to, size_t room,
                          uint32_t* flags, nghttp2_data_source* /*source*/, void* self) {
    Stream& stream = StreamOf(self, id);
    const size_t size = stream.unsent.copy(reinterpret_cast<char*>(to), room);
    stream.unsent.erase(0, size);
    *flags |= stream.unsent.empty() && stream.ends ? NGHTTP2_DATA_FLAG_EOF : 0;
    return size == 0 && !stream.ends ? ssize_t{NGHTTP2_ERR_DEFERRED} : static_cast<ssize_t>(size);
  }
  static int OnHeader(nghttp2_session* /*h2*/, const nghttp2_frame* frame, const uint8_t* name,
                      size_t /*name_size*/, const uint8_t* value, size_t /*value_size*/,
                      uint8_t /*flags*/, void* self) {
    StreamOf(self, frame->hd.stream_id).headers[reinterpret_cast<const char*>(name)] =
        reinterpret_cast<const char*>(value);
    return 0;
  }
  static int OnData(nghttp2_session* h2, uint8_t /*flags*/, int32_t id, const uint8_t* data,
                    size_t size, void* self) {
    Stream& stream = StreamOf(self, id);
    stream.body.append(reinterpret_cast<const char*>(data), size);
    stream.unread += size;
    nghttp2_session_consume_connection(h2, size);
    return stream.reads ? nghttp2_session_consume_stream(h2, id, std::exchange(stream.unread, 0))
                        : 0;
  }
  static int OnFrame(nghttp2_session* /*h2*/, const nghttp2_frame* frame, void* self) {
    ++static_cast<Http2Client*>(self)->frames_[frame->hd.type];
    return 0;
  }
  static int OnClose(nghttp2_session* /*h2*/, int32_t id, uint32_t error, void* self) {
    StreamOf(self, id).is_closed = true;
    StreamOf(self, id).error = error;
    return 0;
  }

  TestSocket socket_;
  nghttp2_session* h2_ = nullptr;
  std::map<int32_t, Stream> streams_;
  std::map<uint8_t, int> frames_;
};

}  // namespace kvorum::etcd
