kvorum_test(birth_test LABEL unit DEPS kvorum_identity)
# A search through 70,000 states.
target_compile_options(birth_test PRIVATE $<$<NOT:$<CONFIG:Debug>>:-O2>)
kvorum_extended_tests()
