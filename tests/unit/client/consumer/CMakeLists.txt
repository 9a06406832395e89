# An external project that does not use Kvorum's source tree. RELEASED_DIR has programs that were
# written against earlier releases, with one folder per release.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)
find_package(Kvorum REQUIRED)
add_executable(consumer main.cc)
set(consumers consumer)
file(GLOB released ${RELEASED_DIR}/*/consumer.cc)
foreach(source ${released})
  cmake_path(GET source PARENT_PATH folder)
  cmake_path(GET folder FILENAME release)
  add_executable(consumer_${release} ${source})
  list(APPEND consumers consumer_${release})
endforeach()
foreach(program ${consumers})
  # A warning in Kvorum's code must not break the consumer's build.
  target_compile_options(${program} PRIVATE -Wall)
  target_link_libraries(${program} PRIVATE Kvorum::client)
endforeach()
