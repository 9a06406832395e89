# toml++ is in headers here: see settings_file.cc.
find_package(tomlplusplus CONFIG REQUIRED)
pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)
kvorum_library(kvorum_config DEPS kvorum_base kvorum_text CLI11::CLI11 PkgConfig::RE2)
