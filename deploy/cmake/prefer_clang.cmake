# Selects Debian's Clang 22 if it is installed, because it gains most from precompiled headers.
# A compiler that the user or a conda environment has chosen takes precedence.
if(NOT CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(KVORUM_CLANG clang++-22)
  if(KVORUM_CLANG)
    set(CMAKE_CXX_COMPILER ${KVORUM_CLANG})
    # Use the standard library of the default GCC. Clang would select Debian's older one.
    execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
    cmake_path(GET libgcc PARENT_PATH gcc_directory)
    file(REAL_PATH ${gcc_directory} gcc_directory)
    set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_directory})
  endif()
endif()
