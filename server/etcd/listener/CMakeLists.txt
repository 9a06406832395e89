kvorum_library(kvorum_etcd_server SOURCES server.cc DEPS kvorum_etcd_gateway kvorum_http)
kvorum_library(kvorum_etcd SOURCES etcd_listener.cc etcd_loop.cc port_opener.cc
               DEPS kvorum_etcd_server kvorum_etcd_front kvorum_runtime)
