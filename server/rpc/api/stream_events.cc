#include "server/rpc/api/stream_events.h"

#include <pthread.h>

#include <future>
#include <utility>

#include "server/base/check.h"
#include "server/rpc/compat/non_polling_queue.h"

namespace kvorum::rpc {

StreamEvents::StreamEvents(PublishRunner& publisher)
    : publisher_(publisher),
      queue_(CreateNonPollingQueue()),
      relay_([this] { RelayLateEvents(); }) {}

StreamEvents::~StreamEvents() {
  queue_->Shutdown();
  relay_.join();
  RunOnLoop([](Now, publish::UpdatePublisher&) {});  // after any drain that is still posted
}

void StreamEvents::Write(Socket socket, absl::FunctionRef<void()> start) {
  corks_.BeforeWrite(socket);
  // An operation that completes within `start` bypasses the queue.
  if (Event event;
      queue_->DoThenAsyncNext(start, &event.tag, &event.ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) ==
      grpc::CompletionQueue::GOT_EVENT) {
    completed_.push_back(event);
  }
  if (!std::exchange(is_drain_posted_, true)) {
    publisher_.Post([this](Now now, publish::UpdatePublisher& publisher) {
      is_drain_posted_ = false;
      corks_.Pull();
      Drain(now, publisher);
    });
  }
}

void StreamEvents::RelayLateEvents() {
  pthread_setname_np(pthread_self(), "kv-stream-relay");
  for (Event event; queue_->Next(&event.tag, &event.ok);) {
    RunOnLoop([this, event](Now now, publish::UpdatePublisher& publisher) {
      completed_.push_back(event);
      Drain(now, publisher);
    });
  }
}

void StreamEvents::Drain(Now now, publish::UpdatePublisher& publisher) {
  for (Event event; queue_->AsyncNext(&event.tag, &event.ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) ==
                    grpc::CompletionQueue::GOT_EVENT;) {
    completed_.push_back(event);
  }
  // The writes that these handlers start wait for the next drain, so that other tasks can run.
  for (const Event& event : std::exchange(completed_, {})) {
    (*static_cast<Handler*>(event.tag))(now, publisher, event.ok);
  }
}

void StreamEvents::RunOnLoop(const PublishRunner::PublisherTask& task) {
  const auto done = std::make_shared<std::promise<void>>();
  const std::future<void> finished = done->get_future();
  const bool is_posted =
      publisher_.Post([&task, done](Now now, publish::UpdatePublisher& publisher) {
        task(now, publisher);
        done->set_value();
      });
  KVORUM_CHECK(is_posted, "the publish loop was stopped before the stream service");
  finished.wait();
}

}  // namespace kvorum::rpc
