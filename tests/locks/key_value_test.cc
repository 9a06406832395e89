// The parts of the simple API that tests/brokers/scenarios.txt cannot express.
#include <future>
#include <mutex>

#include "client/kvorum.h"
#include "tests/locks/lock_fixture.h"
#include "tests/support/delaying_relay.h"

namespace kvorum::testing {
namespace {

using client::SessionState;

class KeyValueTest : public LockFixture {
 protected:
  KeyValueTest() : LockFixture(1) { cluster_.StartAll(); }

  // Forwards a fixed address to the controller of `cluster`.
  std::unique_ptr<DelayingRelay> RelayTo(const Cluster& cluster) const {
    return std::make_unique<DelayingRelay>(port_, PortOf(cluster.endpoint(0)), milliseconds(0));
  }

  const int port_ = FreePorts(1).front();
};

TEST_F(KeyValueTest, CloseReleasesALockOnlyAfterItsListenerHasReturned) {
  const auto kv = Connect(cluster_.endpoints());
  std::string in_listener;
  std::unique_ptr<client::Lock> lock;
  const auto on_lost = [&] {
    const auto rival = client::Lock::Acquire(*client_, {.key = "job", .wait = milliseconds(500)});
    in_listener = rival.value() == nullptr && !lock->IsHeld() ? WriteUnder(lock->number()) : "free";
  };
  lock = kv->Acquire({.key = "job", .session = {.ttl = seconds(60), .on_lost = on_lost}}).value();
  kv->Close();
  EXPECT_EQ(in_listener, "OK");
  EXPECT_EQ(WriteUnder(lock->number()), "LOCK_NOT_HELD");
}

TEST_F(KeyValueTest, AListenerCanCloseItsEntryAndTheClient) {
  const auto kv = Connect(cluster_.endpoints());
  std::promise<void> returned;
  std::unique_ptr<client::EphemeralEntry> entry;
  const auto on_lost = [&] {
    kv->Close();
    entry->Close();
    returned.set_value();
  };
  entry = kv->Register("me", "up", {.ttl = seconds(600), .on_lost = on_lost}).value();
  kv->Close();
  // The listener's own Close ends the session, so the call above can return before the listener
  // does.
  EXPECT_EQ(returned.get_future().wait_for(seconds(20)), std::future_status::ready);
  EXPECT_EQ(entry->state(), SessionState::kClosed);
  EXPECT_TRUE(Eventually([this] { return ListAll(*client_).empty(); }));
}

TEST_F(KeyValueTest, EveryCallUsesTheNamespace) {
  const auto kv = Connect(cluster_.endpoints(), {.name_space = "app"});
  const auto lock = kv->Acquire({.key = "job"}).value();
  const auto entry = kv->Register("me", "up").value();
  const int64_t version = kv->Put("x", "1", {.guard = lock.get()}).value();
  EXPECT_EQ(kv->Get("x").value(), (client::KeyValue{"x", "1", version}));
  EXPECT_EQ(kv->List("")->size(), 3);
  EXPECT_EQ(ListAll(*client_), Entries());
  EXPECT_EQ(kv->Delete("x", {.expected_version = version + 1}).error().reason,
            v1::INVALID_UPDATE_VERSION);
  EXPECT_TRUE(kv->Delete("x", {.expected_version = version}).value());
}

TEST_F(KeyValueTest, AWatchReportsTheDifferenceAfterARestore) {
  if (!CallerDirectory().empty()) {
    GTEST_SKIP() << "each secure cluster has its own CA, so one watch cannot reach both";
  }
  const auto kv = Connect(cluster_.endpoints());
  ASSERT_TRUE(kv->Put("changed", "old").ok() && kv->Put("same", "1").ok());
  ASSERT_EQ(Save(cluster_).exit_code, 0);
  ASSERT_TRUE(kv->Put("changed", "new").ok() && kv->Put("extra", "2").ok());
  Cluster restored({.controllers = 1, .is_formatted = false});
  ASSERT_NO_FATAL_FAILURE(StartWaiting(restored));
  ASSERT_EQ(Restore(restored).exit_code, 0);

  std::mutex mutex;
  std::string seen;
  const auto has_seen = [&](const std::string& all) {
    return Eventually([&] {
      const std::lock_guard<std::mutex> lock(mutex);
      return seen == all;
    });
  };
  const auto record = [&](const client::EntryEvent& event) {
    const std::lock_guard<std::mutex> lock(mutex);
    const bool is_put = event.type == client::EntryEvent::Type::kPut;
    seen += event.entry.key + (is_put ? "=" + event.entry.value : " deleted") + ";";
  };
  auto relay = RelayTo(cluster_);
  const auto relayed = Connect("127.0.0.1:" + std::to_string(port_));
  const auto watch = relayed->WatchPrefix("", record).value();
  ASSERT_TRUE(has_seen("changed=new;extra=2;same=1;"));
  relay.reset();
  relay = RelayTo(restored);
  EXPECT_TRUE(has_seen("changed=new;extra=2;same=1;extra deleted;changed=old;"));
}

TEST_F(KeyValueTest, OnlyTheSimpleApiWaitsForAClusterThatIsDown) {
  cluster_.Kill(0);
  EXPECT_EQ(
      client::Lock::Acquire(*cluster_.MakeClient(milliseconds(200)), {.key = "job"}).error().code,
      grpc::StatusCode::UNAVAILABLE);
  std::stop_source stop;
  const auto kv = Connect(cluster_.endpoints(),
                          {.on_warning = [&stop](const std::string&) { stop.request_stop(); }});
  EXPECT_EQ(kv->Acquire({.key = "job", .stop = stop.get_token()}).value(), nullptr);
}

}  // namespace
}  // namespace kvorum::testing
