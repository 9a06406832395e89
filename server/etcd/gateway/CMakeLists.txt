find_package(nlohmann_json 3.11 CONFIG REQUIRED)
find_package(simdjson CONFIG REQUIRED)
kvorum_library(kvorum_etcd_gateway DEPS kvorum_etcd_api kvorum_http_protocols kvorum_server_protos absl::flat_hash_map
                                        absl::strings nlohmann_json::nlohmann_json simdjson::simdjson ZLIB::ZLIB)
