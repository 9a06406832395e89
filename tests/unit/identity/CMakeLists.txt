kvorum_test(birth_test LABEL unit DEPS kvorum_identity)
# A search through 70,000 states. The precompiled headers only fit unoptimized code.
target_compile_options(birth_test PRIVATE -O2)
set_target_properties(birth_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
