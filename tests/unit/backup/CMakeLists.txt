kvorum_test(backup_test LABEL unit DEPS kvorum_backup kvorum_commands)
