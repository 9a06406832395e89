// Runs calls of the C++ library for store_test.py. README.md describes the protocol.
#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/kvorum.h"

namespace kvorum::client {
namespace {

using Words = std::vector<std::string>;

Words Split(const std::string& text, char separator) {
  Words words = absl::StrSplit(text, separator);
  for (std::string& word : words) {
    if (word == "-") {
      word.clear();
    }
  }
  return words;
}

std::optional<int64_t> ParseNumber(const std::string& word) {
  return word.empty() ? std::nullopt : std::optional<int64_t>(std::stoll(word));
}

std::optional<std::chrono::milliseconds> ParseTtl(const std::string& word) {
  return word.empty() ? std::nullopt
                      : std::optional(std::chrono::milliseconds(std::stoll(word) * 1000));
}

std::string ParseValue(const std::string& word) {
  return word.size() > 2 && word[1] == '*' ? std::string(std::stoul(word.substr(2)), word[0])
                                           : word;
}

std::optional<v1::Position> ParsePosition(const std::string& word) {
  if (word.empty()) {
    return std::nullopt;
  }
  const Words parts = Split(word, ':');
  v1::Position position;
  position.set_generation(std::stoull(parts.at(0)));
  position.set_epoch(std::stoi(parts.at(1)));
  position.set_offset(std::stoll(parts.at(2)));
  return position;
}

std::string Word(const std::string& text) { return text.empty() ? "-" : text; }

std::string ValueWord(const std::string& value) {
  return value.size() > 100 ? fmt::format("{}*{}", value[0], value.size()) : Word(value);
}

std::string Word(const v1::Position& position) {
  return fmt::format("{}:{}:{}", position.generation(), position.epoch(), position.offset());
}

std::string Word(const StoredEntry& entry) {
  return fmt::format("{},{},{},{},{},{},{},{:d}", entry.key, ValueWord(entry.value), entry.version,
                     entry.created_version, entry.write_count, entry.created_ms, entry.modified_ms,
                     entry.expires);
}

std::string Text(const CallError& error) {
  return fmt::format("error {} {}",
                     error.reason == v1::UNKNOWN ? "-" : v1::ErrorReason_Name(error.reason),
                     error.message);
}

std::string Text(int64_t number) { return fmt::format(" {}", number); }

std::string Text(const std::optional<KeyValue>& entry) {
  return entry.has_value() ? fmt::format(" {} {}", ValueWord(entry->value), entry->version) : "";
}

std::string Text(const std::optional<StoredEntry>& entry) {
  return entry.has_value() ? " " + Word(*entry) : "";
}

std::string Text(const EntryPage& page) {
  std::string text = fmt::format(" {} {}", Word(page.position), Word(page.next_after));
  for (const StoredEntry& entry : page.entries) {
    text += " " + Word(entry);
  }
  for (const std::string& prefix : page.prefixes) {
    text += " " + prefix;
  }
  return text;
}

std::string Text(const CommitResult& committed) {
  std::string text = " " + Word(committed.position);
  for (const WriteResult& write : committed.results) {
    text += fmt::format(" {},{},{},{}", write.version, write.created_version, write.write_count,
                        write.deleted_count);
  }
  return text;
}

std::string Text(const EntryBatch& batch) {
  std::string text = fmt::format("batch {} {:d}", Word(batch.position), batch.is_snapshot);
  for (const auto& [type, entry] : batch.events) {
    text += type == EntryEvent::Type::kPut ? " put," + Word(entry)
                                           : fmt::format(" delete,{},{}", entry.key, entry.version);
  }
  return text;
}

template <typename T>
std::string Reply(const Result<T>& result) {
  return result.ok() ? "ok" + Text(*result) : Text(result.error());
}

void Print(const std::string& id, const std::string& text) {
  std::printf("%s %s\n", id.c_str(), text.c_str());  // atomic, because stdio locks the stream
  std::fflush(stdout);
}

std::string GetMany(Kvorum& store, const Words& keys) {
  const Result<EntryLookup> lookup = store.GetMany(keys);
  if (!lookup.ok() || !lookup->errors.empty()) {
    return Text(lookup.ok() ? lookup->errors.begin()->second : lookup.error());
  }
  std::string text = fmt::format("ok {} {:d}", Word(lookup->position), lookup->is_atomic);
  for (const std::string& key : keys) {
    text += lookup->entries.contains(key) ? " " + Word(lookup->entries.at(key)) : " -";
  }
  return text;
}

// Executes lines, each on its own thread. Owned by main, and never destroyed. Thread-safe.
class Driver {
 public:
  Driver(std::string endpoints, bool batches_calls) : endpoints_(std::move(endpoints)) {
    options_.client.timeout = std::chrono::seconds(60);
    options_.client.batches_calls = batches_calls;
  }

  void Run(const std::string& line) {
    const Words words = Split(line, ' ');
    const std::string& id = words.at(0);
    Kvorum& store = StoreOf(words.at(2));
    const Words args(words.begin() + 3, words.end());
    if (words[1] == "watch") {
      Watch(id, store, args);
    } else {
      Print(id, Call(id, words[1], store, args));
    }
  }

 private:
  // A Kvorum has one namespace.
  Kvorum& StoreOf(const std::string& name_space) {
    const std::scoped_lock lock(mutex_);
    std::unique_ptr<Kvorum>& store = stores_[name_space];
    if (store == nullptr) {
      options_.name_space = name_space;
      store = Kvorum::Connect(endpoints_, options_).value();
    }
    return *store;
  }

  std::string Call(const std::string& id, const std::string& command, Kvorum& store,
                   const Words& args) {
    if (command == "put") {
      return Reply(store.Put(args.at(0), ParseValue(args.at(1)),
                             {.expected_version = ParseNumber(args.at(3)),
                              .expected_writes = ParseNumber(args.at(4)),
                              .ttl = ParseTtl(args.at(2))}));
    }
    if (command == "update") {
      return Reply(store.Put(args.at(0), args.at(1),
                             {.expected_version = ParseNumber(args.at(3)),
                              .ttl = ParseTtl(args.at(2)),
                              .keep = {.owner = args.at(2).empty(), .value = args.at(1).empty()}}));
    }
    if (command == "get") {
      return Reply(store.Get(args.at(0)));
    }
    if (command == "stat") {
      return Reply(store.Stat(args.at(0)));
    }
    if (command == "delete") {
      return Reply(store.Delete(args.at(0), {.expected_version = ParseNumber(args.at(1)),
                                             .expected_writes = ParseNumber(args.at(2))}));
    }
    if (command == "get_many") {
      return GetMany(store, args);
    }
    if (command == "scan") {
      return Scan(id, store, args);
    }
    if (command == "count") {
      return Reply(store.Count({args.at(0), args.at(1), args.at(2)}, args.at(3)));
    }
    if (command == "delete_range") {
      return Reply(store.DeleteRange({args.at(0), args.at(1), args.at(2)}));
    }
    if (command == "delete_prefix") {
      return Reply(store.DeletePrefix(args.at(0)));
    }
    return command == "commit" ? Commit(store, args) : "error - unknown command " + command;
  }

  std::string Scan(const std::string& id, Kvorum& store, const Words& args) {
    const Result<EntryPage> page =
        store.Scan({.prefix = args.at(0),
                    .start = args.at(1),
                    .end = args.at(2),
                    .after = args.at(3),
                    .limit = static_cast<int32_t>(ParseNumber(args.at(4)).value_or(0)),
                    .reverse = args.at(5) == "1",
                    .delimiter = args.at(6),
                    .keys_only = args.at(7) == "1"});
    if (page.ok()) {
      const std::scoped_lock lock(mutex_);
      pages_[id] = *page;
    }
    return Reply(page);
  }

  std::string Commit(Kvorum& store, const Words& steps) {
    Transaction transaction = store.NewTransaction();
    for (const std::string& text : steps) {
      const Words step = Split(text, ',');
      if (step[0] == "version") {
        transaction.RequireVersion(step.at(1), std::stoll(step.at(2)));
      } else if (step[0] == "writes") {
        transaction.RequireWrites(step.at(1), std::stoll(step.at(2)));
      } else if (step[0] == "unchanged") {
        const std::scoped_lock lock(mutex_);
        transaction.RequireUnchanged(pages_.at(step.at(1)));
      } else if (step[0] == "put") {
        transaction.Put(step.at(1), ParseValue(step.at(2)), ParseTtl(step.at(3)));
      } else if (step[0] == "delete") {
        transaction.Delete(step.at(1));
      } else {
        transaction.DeleteRange({step.at(1), step.at(2), step.at(3)});
      }
    }
    return Reply(transaction.Commit());
  }

  void Watch(const std::string& id, Kvorum& store, const Words& args) {
    Result<std::unique_ptr<EntryWatch>> watch =
        store.WatchBatches({.prefix = args.at(0),
                            .exact = args.at(1) == "1",
                            .since = ParsePosition(args.at(2)),
                            .on_end = [id](const CallError& error) { Print(id, Text(error)); },
                            .progress = args.at(3) == "1"},
                           [id](const EntryBatch& batch) { Print(id, Text(batch)); });
    if (!watch.ok()) {
      Print(id, Text(watch.error()));
      return;
    }
    const std::scoped_lock lock(mutex_);
    watches_.push_back(std::move(watch).value());
  }

  const std::string endpoints_;

  std::mutex mutex_;  // guards all below
  KvorumOptions options_;
  std::map<std::string, std::unique_ptr<Kvorum>> stores_;
  std::map<std::string, EntryPage> pages_;
  std::vector<std::unique_ptr<EntryWatch>> watches_;
};

}  // namespace
}  // namespace kvorum::client

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fputs("usage: store_driver ENDPOINTS batching|unary\n", stderr);
    return 2;
  }
  kvorum::client::Driver driver(argv[1], std::string(argv[2]) == "batching");
  for (std::string line; std::getline(std::cin, line);) {
    std::thread([&driver, line] { driver.Run(line); }).detach();
  }
  std::_Exit(0);  // other threads may still use the driver
}
