kvorum_test(locks_test LABEL integration PER_CASE TIMEOUT 600 DEPS kvorum_integration)
add_dependencies(locks_test kvorumd kvorumctl)
kvorum_script_test(python_lock_test python_lock_test.py)
