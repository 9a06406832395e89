# toml++ is in headers here: see settings_file.cc.
find_package(tomlplusplus CONFIG REQUIRED)
kvorum_library(kvorum_config DEPS kvorum_base kvorum_text CLI11::CLI11 re2::re2)
