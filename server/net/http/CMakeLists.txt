# The protocols do no I/O, so that the fuzzers need few sources.
kvorum_library(kvorum_http_protocols SOURCES grpc_framing.cc handler.cc http1_session.cc http2_session.cc http2_stream.cc session.cc
               DEPS kvorum_base kvorum_beast PkgConfig::NGHTTP2)
kvorum_library(kvorum_http SOURCES client.cc connection.cc read_queue.cc server.cc DEPS kvorum_http_protocols kvorum_net)
