# Selects Debian's Clang 22 if it is installed, because it gains most from precompiled headers.
# A compiler that the user or a conda environment has chosen takes precedence.
if(NOT CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(KVORUM_CLANG clang++-22)
  if(KVORUM_CLANG)
    set(CMAKE_CXX_COMPILER ${KVORUM_CLANG})
  endif()
endif()
