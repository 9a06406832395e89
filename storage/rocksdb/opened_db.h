#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <memory>

namespace kvorum {

// The type in which rocksdb::DB::Open returns the database. Move it into a std::unique_ptr.
#if ROCKSDB_MAJOR >= 10
using OpenedDb = std::unique_ptr<rocksdb::DB>;
#else
using OpenedDb = rocksdb::DB*;
#endif

}  // namespace kvorum
