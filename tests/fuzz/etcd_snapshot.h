#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/common/etcd_snapshot/format.h"
#include "client/common/etcd_snapshot/reader.h"
#include "client/common/etcd_snapshot/writer.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Gives the first meta page a valid checksum, and drops a hash, so that mutations reach the pages.
inline std::string WithMetaChecksum(std::string file) {
  constexpr size_t kStart = etcd_snapshot::kPageHeaderBytes;
  file.resize(std::max<size_t>(file.size() / 512, 1) * 512);
  const uint64_t checksum = etcd_snapshot::MetaChecksum(std::string_view(file).substr(kStart));
  for (size_t i = 0; i < 8; ++i) {
    file[kStart + etcd_snapshot::kMetaChecksumOffset + i] = static_cast<char>(checksum >> (8 * i));
  }
  return file;
}

// Checks that the contents of an accepted file survive being written and read again.
inline std::string EtcdSnapshotFault(std::string_view bytes) {
  for (const std::string& file : {std::string(bytes), WithMetaChecksum(std::string(bytes))}) {
    const auto read = etcd_snapshot::Read(file);
    if (!read.ok()) {
      continue;
    }
    etcd_snapshot::Writer writer(read->revision);
    std::for_each(read->keys.begin(), read->keys.end(), [&](auto& key) { writer.Add(key); });
    std::for_each(read->leases.begin(), read->leases.end(), [&](auto& one) { writer.Add(one); });
    while (!writer.Prepare(3)) {
    }
    const std::string written = writer.Next(SIZE_MAX);
    const auto again = etcd_snapshot::Read(written);
    if (!again.ok()) {
      return "the rewritten file " + again.status().ToString();
    }
    if (written.size() != writer.size() || again->revision != read->revision ||
        again->keys != read->keys || again->leases != read->leases) {
      return "the rewritten file differs";
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
