#include "client/election.h"

#include <utility>

namespace kvorum::client {
namespace {

// Returns the holder named by an Entry or an EntryRecord.
template <typename Entry>
ElectedLeader HolderOf(const Entry& entry) {
  return entry.lock_number() == 0 ? ElectedLeader()
                                  : ElectedLeader{entry.value(), entry.lock_number()};
}

MetadataWatcherOptions WatchOneEntry(const std::string& name_space, const std::string& key,
                                     std::function<void(const std::string&)> on_warning) {
  MetadataWatcherOptions options;
  options.on_warning = std::move(on_warning);
  options.subscriber_id = "election observer";
  options.skips_empty_commits = true;
  options.filter.add_kinds("entry");
  v1::EntryRange& range = *options.filter.add_entries();
  range.set_namespace_(name_space);
  range.set_prefix(key);
  range.set_exact(true);
  return options;
}

}  // namespace

Result<ElectedLeader> FindElectedLeader(ControllerClient& client, const std::string& name_space,
                                        const std::string& key) {
  v1::GetEntryRequest request;
  request.set_namespace_(name_space);
  request.set_key(key);
  const Result<v1::GetEntryResponse> answer = client.GetEntry(std::move(request));
  if (answer.ok()) {
    return HolderOf(answer->entry());
  }
  if (answer.error().reason == v1::UNKNOWN_KEY) {
    return ElectedLeader();
  }
  return answer.error();
}

ElectionObserver::ElectionObserver(std::shared_ptr<Endpoints> endpoints,
                                   const std::string& name_space, const std::string& key,
                                   std::function<void(const ElectedLeader&)> on_change,
                                   std::function<void(const std::string&)> on_warning)
    : on_change_(std::move(on_change)),
      watcher_(std::move(endpoints), WatchOneEntry(name_space, key, std::move(on_warning)), *this) {
  watcher_.Start();
}

std::optional<ApplyError> ElectionObserver::OnSnapshotRecords(const Records& records) {
  for (const v1::MetadataRecord& record : records) {
    leader_ = HolderOf(record.entry());
  }
  return std::nullopt;
}

std::optional<ApplyError> ElectionObserver::OnCommit(const CommittedRecords& commit) {
  // Report each record separately, because a filtered commit may combine several commits.
  for (const v1::MetadataRecord& record : commit.records) {
    leader_ = HolderOf(record.entry());  // a removal yields no leader
    TellIfChanged();
  }
  return std::nullopt;
}

void ElectionObserver::TellIfChanged() {
  if (std::exchange(told_, leader_) != leader_) {
    on_change_(leader_);
  }
}

}  // namespace kvorum::client
