#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/take_over/agreement.h"
#include "server/metadata/restored_image.h"

// Simulates controllers that run the real SwitchAgreement. The Raft of both programs is reduced to
// one step, in which a majority elects a leader, and some of its members store one more record.
namespace kvorum::kafka {

inline constexpr int kFinalRecord = -1;

struct SimLog {
  SwitchPosition end;
  std::vector<int> records;

  bool has_ended() const { return !records.empty() && records.back() == kFinalRecord; }
};

// One directory. Its effects fail once `writes_left` is used up, as if the process had crashed.
struct SimDirectory final : SwitchEffects {
  explicit SimDirectory(std::map<std::string, SimLog>& all_files) : files(all_files) {}

  absl::Status Write(const std::function<void()>& write) {
    if (writes_left-- <= 0) {
      return absl::AbortedError("crashed");
    }
    write();
    return absl::OkStatus();
  }
  v1::MoveFile Store(const SimLog& log) {
    v1::MoveFile file;
    file.set_digest(std::to_string(files.size()));
    files[file.digest()] = log;
    return file;
  }

  absl::Status WriteMarker(SwitchPosition position) override {
    return Write([&] { marker = position; });
  }
  absl::Status RemoveMarker() override {
    return Write([&] { marker.reset(); });
  }
  absl::Status SaveState(const v1::MoveState& next) override {
    return Write([&] { state = next; });
  }
  absl::StatusOr<v1::MoveFile> StoreImport() override { return Store(kraft); }
  absl::Status Download(const SwitchPeer&, const v1::MoveFile&) override {
    return Write([] {});
  }
  absl::Status Install(const v1::FirstState& first, bool is_voter) override {
    return Write([&] {
      if (!data.has_value() || generation != first.generation()) {
        data = {{first.epoch(), first.source().offset() + 1},
                files.at(first.backup().digest()).records};
        data_epoch = first.epoch();
        generation = first.generation();
        votes = is_voter;
      }
    });
  }
  absl::Status GiveToKraft(const v1::HandBackSnapshot& snapshot) override {
    return Write([&] {
      kraft = files.at(snapshot.file().digest());
      kraft_epoch = std::max(kraft_epoch, kraft.end.epoch);
    });
  }
  absl::Status SetDataAside() override {
    return Write([&] { data.reset(); });
  }
  absl::Status ResetKraftLog(const std::string&) override {
    return Write([&] { kraft = {}; });
  }

  std::map<std::string, SimLog>& files;
  int writes_left = INT32_MAX;
  SimLog kraft;
  int32_t kraft_epoch = 0;
  std::optional<SwitchPosition> marker;
  v1::MoveState state;
  std::optional<SimLog> data;
  int32_t data_epoch = 0;
  uint64_t generation = 0;
  bool votes = false;
};

class MoveWorld {
 public:
  using Nodes = std::vector<int>;

  // All directories are freshly formatted.
  explicit MoveWorld(int size) : agreements_(size), sent_(size) {
    for (int id = 0; id < size; ++id) {
      all_.push_back(id);
      directories_.push_back(std::make_unique<SimDirectory>(files_));
      v1::KafkaVoter& voter = *voters_.Add();
      voter.set_node_id(id);
      voter.set_host("c" + std::to_string(id));
      voter.set_port(9093);
    }
  }

  const Nodes& all() const { return all_; }
  SimDirectory& directory(int id) { return *directories_[id]; }
  // Returns null unless the controller runs Kvorum.
  SwitchAgreement* agreement(int id) { return agreements_[id].get(); }
  bool is_member(int id) { return agreement(id) != nullptr && agreement(id)->is_member(); }
  const std::vector<int>& committed() const { return committed_; }
  // Returns every status that the controller has ever shown.
  const std::vector<SwitchPeer>& sent(int id) const { return sent_[id]; }

  void Stop(int id) { agreements_[id].reset(); }
  void Wipe(int id) {
    Stop(id);
    directories_[id] = std::make_unique<SimDirectory>(files_);
  }
  void StartKvorum(int id) {
    SimDirectory& disk = directory(id);
    disk.writes_left = INT32_MAX;
    SwitchAgreement::Start start{
        .kraft_epoch = disk.kraft_epoch, .marker = disk.marker, .has_data = disk.data.has_value()};
    start.status.set_node_id(id);
    *start.status.mutable_kraft_end() = disk.kraft.end.ToProto();
    *start.status.mutable_voters() = voters_;
    *start.status.mutable_state() = disk.state;
    start.status.set_can_stand(true);
    agreements_[id] = std::make_unique<SwitchAgreement>(
        start, SwitchAgreement::Inputs{[this] { return ++last_id_ * 2; }, 50'000'000}, disk);
  }

  // Lets one controller act on `peers`. It stops if it crashes.
  void Step(int id, const std::vector<SwitchPeer>& peers) {
    if (agreement(id) == nullptr || (is_member(id) && !agreement(id)->HasEnded(peers))) {
      return;
    }
    Finish(id, agreement(id)->Step(peers));
  }
  std::vector<SwitchPeer> PeersOf(int id, const Nodes& reachable) {
    std::vector<SwitchPeer> peers;
    for (const int other : reachable) {
      if (other != id && agreement(other) != nullptr) {
        peers.push_back({{voters_[other].host(), 9093}, StatusOf(other)});
      }
    }
    return peers;
  }
  // Lets `nodes` talk to each other until nothing more can happen.
  void Settle(const Nodes& nodes) {
    for (int round = 0; round < 30; ++round) {
      for (const int id : nodes) {
        Step(id, PeersOf(id, nodes));
      }
    }
  }

  // Returns true if the new record, which `storing` of the `electors` store, is committed.
  bool RunKraft(Nodes electors, size_t storing) {
    std::erase_if(electors, [&](int id) { return agreement(id) || directory(id).marker; });
    const std::optional<SimLog> log = Elect(electors, storing, ++last_id_, [](SimDirectory& disk) {
      return std::pair(&disk.kraft, &disk.kraft_epoch);
    });
    if (log.has_value()) {
      proofs_.push_back(log->end);
    }
    return log.has_value();
  }
  bool RunKvorum(Nodes electors, size_t storing, bool hands_back) {
    std::erase_if(electors, [&](int id) { return !is_member(id) || !directory(id).votes; });
    const uint64_t generation = electors.empty() ? 0 : directory(electors[0]).generation;
    std::erase_if(electors, [&](int id) { return directory(id).generation != generation; });
    const std::optional<SimLog> log =
        Elect(electors, storing, hands_back ? kFinalRecord : ++last_id_,
              [](SimDirectory& disk) { return std::pair(&*disk.data, &disk.data_epoch); });
    if (log.has_value() && log->has_ended()) {
      HandBack(electors[0], *log);
    }
    return log.has_value();
  }

  // Returns true if the directory was released with the proof of KRaft's commit number `index`.
  bool Release(int id, size_t index, int writes = INT32_MAX) {
    if (proofs_.empty()) {
      return false;
    }
    const SwitchPosition proof = proofs_[index % proofs_.size()];
    StartKvorum(id);
    directory(id).writes_left = writes;
    const bool is_allowed = agreement(id)->CheckRelease(proof).ok();
    if (is_allowed) {
      directory(id).kraft_epoch = std::max(directory(id).kraft_epoch, proof.epoch);
    }
    const bool is_released = agreement(id)->Release(proof, /*first_snapshot=*/"").ok();
    Stop(id);
    return is_released;
  }
  size_t last_proof() const { return proofs_.size() - 1; }

 private:
  // A member has a leader while a majority of its generation runs.
  v1::MoveStatus StatusOf(int id) {
    const auto votes = [&](int other) {
      return is_member(other) && directory(other).votes &&
             directory(other).generation == directory(id).generation;
    };
    const bool has_leader =
        is_member(id) && 2 * std::count_if(all_.begin(), all_.end(), votes) > std::ssize(all_);
    v1::MoveStatus status = agreement(id)->status();
    status.set_leader_epoch(has_leader ? directory(id).data_epoch : 0);
    return status;
  }

  void Finish(int id, const absl::Status& status) {
    if (!status.ok()) {
      EXPECT_TRUE(absl::IsAborted(status)) << status;
      return Stop(id);
    }
    sent_[id].push_back({{voters_[id].host(), 9093}, StatusOf(id)});
  }

  // Only the leader learns that the final record is committed.
  void HandBack(int id, SimLog log) {
    log.records.pop_back();
    const auto [entry, is_new] = snapshots_.try_emplace(directory(id).generation);
    if (is_new) {
      log.end.epoch += kEpochsSkipped;
      *entry->second.mutable_position() = log.end.ToProto();
      *entry->second.mutable_voters() = voters_;
      *entry->second.mutable_file() = directory(id).Store(log);
    }
    Finish(id, agreement(id)->HandBack(entry->second));
  }

  // Returns the leader's log if it is committed, and moves the leader to the front.
  template <typename Select>
  std::optional<SimLog> Elect(Nodes& electors, size_t storing, int record, const Select& select) {
    if (2 * electors.size() <= all_.size()) {
      return std::nullopt;
    }
    const auto end_of = [&](int id) { return select(directory(id)).first->end; };
    std::iter_swap(electors.begin(),
                   std::max_element(electors.begin(), electors.end(),
                                    [&](int a, int b) { return end_of(a) < end_of(b); }));
    SimLog log = *select(directory(electors[0])).first;
    for (const int id : electors) {
      log.end.epoch = std::max(log.end.epoch, *select(directory(id)).second);
    }
    log.end = {log.end.epoch + 1, log.end.offset + 1};
    if (!log.has_ended()) {
      log.records.push_back(record);
    }
    storing = std::min(storing, electors.size());
    for (size_t i = 0; i < electors.size(); ++i) {
      const auto [own_log, epoch] = select(directory(electors[i]));
      *epoch = log.end.epoch;
      if (i < storing) {
        *own_log = log;
      }
    }
    if (2 * storing <= all_.size()) {
      return std::nullopt;
    }
    Commit(log);
    return log;
  }

  // The safety property: all commits of both programs lie on one history.
  void Commit(const SimLog& log) {
    std::vector<int> records = log.records;
    std::erase(records, kFinalRecord);
    const auto [ours, theirs] =
        std::mismatch(committed_.begin(), committed_.end(), records.begin(), records.end());
    EXPECT_TRUE(ours == committed_.end() || (log.has_ended() && theirs == records.end()))
        << "a commit lacks a record that was committed before";
    if (records.size() > committed_.size()) {
      committed_ = records;
    }
  }

  Nodes all_;
  google::protobuf::RepeatedPtrField<v1::KafkaVoter> voters_;
  std::map<std::string, SimLog> files_;
  std::vector<std::unique_ptr<SimDirectory>> directories_;
  std::vector<std::unique_ptr<SwitchAgreement>> agreements_;
  std::vector<std::vector<SwitchPeer>> sent_;
  std::map<uint64_t, v1::HandBackSnapshot> snapshots_;  // by generation
  std::vector<SwitchPosition> proofs_;
  std::vector<int> committed_;
  int last_id_ = 0;
};

}  // namespace kvorum::kafka
