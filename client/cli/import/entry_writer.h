#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Values by key; nullopt: the entry is deleted.
using EntryChanges = std::map<std::string, std::optional<std::string>>;

// Writes the entries of an import, each only over the version that it knows, so that nobody else's
// write is lost. Owned by the command; one thread.
class EntryWriter {
 public:
  // A commit is full with so many operations, or once it has so many bytes.
  static constexpr int kMaxOperations = 1'000;
  static constexpr size_t kMaxBytes = size_t{3} << 20;

  EntryWriter(const CommandContext& context, std::string name_space)
      : context_(context), namespace_(std::move(name_space)) {}

  // Allows it to replace or delete this version of `entry`.
  void Adopt(const v1::Entry& entry) { versions_[entry.key()] = entry.version(); }
  bool Has(const std::string& key) const { return versions_.contains(key); }

  // Writes in as few commits as hold them; deletions go first and make room. Prints why it fails.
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
