#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Maps each key to its new value, or to nullopt for a deletion.
using EntryChanges = std::map<std::string, std::optional<std::string>>;

// Writes the entries of an import. Each write is conditional on the last known version, so that no
// concurrent write is lost. Use from one thread.
class EntryWriter {
 public:
  // The limits of one commit. Its records are larger than its operations, and must fit into 4 MiB.
  static constexpr int kMaxOperations = 1'000;
  static constexpr size_t kMaxBytes = size_t{3} << 20;

  EntryWriter(const CommandContext& context, std::string name_space)
      : context_(context), namespace_(std::move(name_space)) {}

  // Allows the writer to replace or delete this version of `entry`.
  void Adopt(const v1::Entry& entry) { versions_[entry.key()] = entry.version(); }
  bool Has(const std::string& key) const { return versions_.contains(key); }

  // Writes the changes in as few commits as possible, and prints any error. Deletions go first to
  // free up space in the namespace.
  ExitCode Write(const EntryChanges& changes);

  int64_t written() const { return written_; }

 private:
  v1::Operation MakeOperation(const std::string& key,
                              const std::optional<std::string>& value) const;
  ExitCode Send(v1::CommitRequest request);

  const CommandContext& context_;
  const std::string namespace_;
  std::map<std::string, int64_t> versions_;
  int64_t written_ = 0;
};

}  // namespace kvorum::client::cli
