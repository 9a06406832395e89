# The archive and the image ship conda's libraries. They are smaller with a static RocksDB, because
# the linker drops its unused code.
kvorum_library(kvorum_storage_rocksdb
               DEPS kvorum_storage $<IF:$<BOOL:${KVORUM_USES_CONDA}>,RocksDB::rocksdb,RocksDB::rocksdb-shared>)
