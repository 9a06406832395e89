find_package(nlohmann_json 3.11 CONFIG REQUIRED)
kvorum_library(kvorum_base DEPS kvorum_protos absl::status absl::statusor absl::strings spdlog::spdlog fmt::fmt PkgConfig::XXHASH Threads::Threads)
target_link_libraries(kvorum_base PRIVATE nlohmann_json::nlohmann_json)
