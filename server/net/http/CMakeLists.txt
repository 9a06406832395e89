# The protocols do no I/O, so that the fuzzers need few sources.
kvorum_library(kvorum_http_protocols DEPS kvorum_base kvorum_beast PkgConfig::NGHTTP2 ${CMAKE_DL_LIBS}
               SOURCES grpc_client_session.cc grpc_framing.cc handler.cc http1_session.cc http2_session.cc
               http2_stream.cc session.cc)
kvorum_library(kvorum_http DEPS kvorum_http_protocols kvorum_net SOURCES client.cc connection.cc grpc_client.cc
               loop_group.cc server.cc shared_loop.cc turn_queue.cc)
