# What kvorumd's command line has in common with kvorumctl's.
kvorum_library(kvorum_command_line DEPS kvorum_client kvorum_text CLI11::CLI11)
target_compile_options(kvorum_command_line PRIVATE ${KVORUM_COLD_CODE})
