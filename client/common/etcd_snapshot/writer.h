#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "client/common/etcd_snapshot/contents.h"

namespace kvorum::etcd_snapshot {

// Produces a snapshot file that `etcdutl snapshot restore` accepts. The file has no history, and is
// compacted at its revision. Every call does a bounded amount of work, so an event loop can use it:
//
//   Writer writer(revision);
//   writer.Add(key); writer.Add(lease); ...
//   while (!writer.Prepare(1000)) { ... }
//   for (std::string chunk; !(chunk = writer.Next(65536)).empty();) { ... }
//
// It needs about 70 bytes for each key, and copies values only as they are pulled. Not thread-safe.
class Writer {
 public:
  // REQUIRES: `revision` is positive, and no key's mod_revision exceeds it.
  explicit Writer(int64_t revision);
  ~Writer();

  // Keys and leases can come in any order, but only before Prepare. Each must be unique. The bytes
  // of `key` must stay valid until the last call of Next.
  void Add(const Key& key);
  void Add(const Lease& lease);
  // Turns authentication on, and copies the users and the roles, of which each has at most 65,535.
  // It must precede Prepare.
  void EnableAuthentication(const Accounts& accounts);

  // Sorts or places up to `max_items` keys and leases, at about 1 µs each. Returns true once the
  // layout is complete, which size and Next require.
  bool Prepare(size_t max_items);

  // Returns the size of the whole file, including the trailing hash.
  uint64_t size() const;
  // Returns the next `max_bytes` of the file. It returns fewer only at the end, and then nothing.
  std::string Next(size_t max_bytes);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kvorum::etcd_snapshot
