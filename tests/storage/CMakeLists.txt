kvorum_library(kvorum_storage_testing DEPS kvorum_storage_rocksdb
               SOURCES storage_test_util.cc power_loss_fs.cc)
kvorum_test(storage_test LABEL storage TIMEOUT 1200
            DEPS kvorum_storage_testing kvorum_storage_memory)
