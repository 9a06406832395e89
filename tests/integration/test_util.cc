#include "tests/integration/test_util.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <future>
#include <iterator>
#include <numeric>
#include <utility>

namespace kvorum::testing {

ClusterOptions QuietOptions() {
  ClusterOptions options;
  options.run_flags = {"--metadata-max-idle-interval-ms", "0"};
  return options;
}

std::optional<CommonState> AwaitConvergence(Cluster& cluster, std::vector<int> indexes) {
  if (indexes.empty()) {
    indexes.resize(static_cast<size_t>(cluster.size()));
    std::iota(indexes.begin(), indexes.end(), 0);
  }
  std::optional<CommonState> common;
  const bool converged = Eventually([&] {
    common.reset();
    // Ask all at once, because an idle leader appends a record twice a second.
    std::vector<std::future<std::optional<v1::DescribeQuorumResponse>>> answers;
    for (const int index : indexes) {
      answers.push_back(std::async(std::launch::async, &Cluster::Describe, &cluster, index));
    }
    for (auto& pending : answers) {
      const std::optional<v1::DescribeQuorumResponse> answer = pending.get();
      if (!answer.has_value() || answer->header().leader_id() < 0) {
        return false;
      }
      const CommonState state{answer->state_hash(), answer->header().applied().offset(),
                              answer->header().leader_epoch()};
      if (!common.has_value()) {
        common = state;
      } else if (common->state_hash != state.state_hash || common->applied != state.applied ||
                 common->leader_epoch != state.leader_epoch) {
        return false;
      }
    }
    return true;
  });
  if (!converged) {
    for (const int index : indexes) {
      const std::optional<v1::DescribeQuorumResponse> answer = cluster.Describe(index);
      ADD_FAILURE() << "controller " << index + 1 << ": "
                    << (answer.has_value() ? answer->ShortDebugString() : "no answer") << "\n"
                    << cluster.ReadLog(index);
    }
  }
  return converged ? common : std::nullopt;
}

std::shared_ptr<client::Endpoints> ConnectedEndpointsOf(const Cluster& cluster) {
  auto endpoints = EndpointsOf(cluster.endpoints());
  for (int i = 0; i < cluster.size(); ++i) {
    EXPECT_TRUE(Eventually([&] {
      const auto deadline = std::chrono::steady_clock::now() + client::kConnectSlice;
      return endpoints->Connect(cluster.endpoint(i), deadline) != nullptr;
    })) << cluster.endpoint(i);
  }
  return endpoints;
}

std::shared_ptr<client::Endpoints> EndpointsOf(const std::string& text,
                                               const std::string& directory) {
  auto parsed = client::ParseEndpoints(text);
  EXPECT_TRUE(parsed.ok());
  return std::make_shared<client::Endpoints>(
      *std::move(parsed),
      directory.empty() ? std::nullopt : std::optional(client::TlsOptions{.directory = directory}));
}

v1::PutEntryRequest WaitingPut(std::string_view key, milliseconds timeout) {
  v1::PutEntryRequest request = MakePut(key, "v");
  request.mutable_options()->set_wait(v1::WAIT_APPLIED_BY_ALL);
  request.mutable_options()->mutable_wait_timeout()->set_seconds(timeout.count() / 1000);
  request.mutable_options()->mutable_wait_timeout()->set_nanos(
      static_cast<int32_t>(timeout.count() % 1000) * 1'000'000);
  return request;
}

v1::PutEntryRequest MakePut(std::string_view key, std::string_view value) {
  v1::PutEntryRequest request;
  request.set_key(std::string(key));
  request.set_value(std::string(value));
  return request;
}

client::Result<v1::PutEntryResponse> PutUntilAcknowledged(client::ControllerClient& client,
                                                          std::string_view key,
                                                          std::string_view value) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  auto answer = client.PutEntry(MakePut(key, value));
  while (!answer.ok() && std::chrono::steady_clock::now() < deadline) {
    answer = client.PutEntry(MakePut(key, value));
  }
  return answer;
}

Entries ListAll(client::ControllerClient& client, const std::string& name_space) {
  Entries entries;
  v1::ListEntriesRequest request;
  request.set_namespace_(name_space);
  request.mutable_page()->set_page_size(10'000);
  do {
    const auto page = client.ListEntries(request);
    if (!page.ok()) {
      ADD_FAILURE() << "list: " << client::ToText(page.error());
      return entries;
    }
    for (const v1::Entry& entry : page->entries()) {
      entries[entry.key()] = entry.value();
    }
    request.mutable_page()->set_page_token(page->page().next_page_token());
  } while (!request.page().page_token().empty());
  return entries;
}

WriteLoad::WriteLoad(const Cluster& cluster, int threads, std::string prefix,
                     std::string name_space)
    : prefix_(std::move(prefix)), name_space_(std::move(name_space)) {
  for (int i = 0; i < threads; ++i) {
    threads_.emplace_back([this, i, client = cluster.MakeClient(milliseconds(3000))]() mutable {
      Run(i, std::move(client));
    });
  }
}

WriteLoad::~WriteLoad() { Stop(); }

void WriteLoad::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  for (std::thread& thread : threads_) {
    thread.join();
  }
  threads_.clear();
}

void WriteLoad::Run(int thread, std::unique_ptr<client::ControllerClient> client) {
  for (int64_t n = 0;; ++n) {
    const std::string key = fmt::format("{}{}/{:06}", prefix_, thread, n);
    const std::string value = fmt::format("value {}", n);
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) {
        return;
      }
    }
    v1::PutEntryRequest request = MakePut(key, value);
    request.set_namespace_(name_space_);
    const auto answer = client->PutEntry(request);
    const std::lock_guard lock(mutex_);
    if (answer.ok()) {
      acknowledged_.emplace(key, value);
      NoteProgress();
    } else if (answer.error().outcome != client::Outcome::kNotExecuted) {
      unknown_.insert(key);
    }
  }
}

void WriteLoad::NoteProgress() {
  const auto now = std::chrono::steady_clock::now();
  longest_gap_ =
      std::max(longest_gap_, std::chrono::duration_cast<milliseconds>(now - last_acknowledged_));
  last_acknowledged_ = now;
}

milliseconds WriteLoad::TakeLongestGap() {
  const std::lock_guard lock(mutex_);
  NoteProgress();
  return std::exchange(longest_gap_, milliseconds(0));
}

int64_t WriteLoad::acknowledged_count() const {
  const std::lock_guard lock(mutex_);
  return static_cast<int64_t>(acknowledged_.size());
}

bool WriteLoad::AwaitMore(int64_t count, milliseconds timeout) const {
  const int64_t wanted = acknowledged_count() + count;
  return Eventually([&] { return acknowledged_count() >= wanted; }, timeout);
}

Entries WriteLoad::acknowledged() const {
  const std::lock_guard lock(mutex_);
  return acknowledged_;
}

std::set<std::string> WriteLoad::unknown() const {
  const std::lock_guard lock(mutex_);
  return unknown_;
}

void ExpectAllThere(const Entries& acknowledged, const Entries& entries) {
  for (const auto& [key, value] : acknowledged) {
    const auto found = entries.find(key);
    if (found == entries.end()) {
      ADD_FAILURE() << "acknowledged but lost: " << key;
    } else {
      EXPECT_EQ(found->second, value) << key;
    }
  }
}

void ExpectHolds(const Entries& entries, const WriteLoad& load, std::string_view prefix) {
  const Entries acknowledged = load.acknowledged();
  const std::set<std::string> unknown = load.unknown();
  EXPECT_FALSE(acknowledged.empty());
  ExpectAllThere(acknowledged, entries);
  for (const auto& [key, value] : entries) {
    EXPECT_TRUE(!key.starts_with(prefix) || acknowledged.contains(key) || unknown.contains(key))
        << "refused but there: " << key;
  }
}

bool Contains(std::string_view text, std::string_view part) {
  const auto same = [](char a, char b) {
    return std::tolower(static_cast<unsigned char>(a)) ==
           std::tolower(static_cast<unsigned char>(b));
  };
  return std::search(text.begin(), text.end(), part.begin(), part.end(), same) != text.end();
}

}  // namespace kvorum::testing
