# The compiler and libraries that build Kvorum on any Linux with glibc 2.34 or later.
# deploy/conda.sh creates this environment and runs a command in it. The archive and the image ship these libraries.
# On arm64, that script replaces linux-64 with linux-aarch64.
name: kvorum
channels:
  - conda-forge
  - nodefaults
dependencies:
  - gxx_linux-64=16.2
  - sysroot_linux-64=2.34
  - cmake=4.4
  - ninja=1.13
  - ccache=4.14
  - lld=22.1
  - pkg-config=0.29
  - patchelf=0.19
  - libgrpc=1.83
  - libprotobuf=7.35
  - rocksdb=11.8
  - openssl=3.6
  - zlib=1.3
  - re2=2025.11
  - fmt=12.1
  - spdlog=1.17
  - cli11=2.7
  - prometheus-cpp=1.3
  - xxhash=0.8
  - jemalloc=5.3
  - nlohmann_json=3.12
  - simdjson=4.6
  - tomlplusplus=3.3
  - asio=1.36
  - libboost-headers=1.91
  - libnghttp2=1.68
  - libxcrypt=4.4
  - gtest=1.17
  - gmock=1.17
  - benchmark=1.9
