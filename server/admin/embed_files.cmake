# Writes a source file that holds the contents of FILES to the working directory.
cmake_policy(VERSION 3.20)
foreach(path IN LISTS FILES)
  get_filename_component(name "${path}" NAME)
  file(READ "${path}" content)
  string(APPEND ENTRIES "    {\"${name}\", R\"~page~(${content})~page~\"},\n")
endforeach()
configure_file("${CMAKE_CURRENT_LIST_DIR}/page_files.cc.in" page_files.cc @ONLY)
file(TOUCH page_files.cc)
