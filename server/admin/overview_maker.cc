#include "server/admin/overview_maker.h"

#include <pthread.h>

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum {
namespace {

absl::Status StoppedError() { return absl::UnavailableError("this controller is stopping"); }

}  // namespace

OverviewMaker::OverviewMaker(Make make) : make_(std::move(make)), thread_([this] { Run(); }) {}

bool OverviewMaker::IsFresh() const {
  return made_at_ != kNever && ReadSteadyTime() - made_at_ < kFreshFor;
}

v1::GetOverviewResponse OverviewMaker::Last() const {
  v1::GetOverviewResponse copy = last_;
  const Duration age = ReadSteadyTime() - made_at_;
  copy.set_age_ms(copy.age_ms() +
                  std::chrono::duration_cast<std::chrono::milliseconds>(age).count());
  return copy;
}

void OverviewMaker::Ask(Done done) {
  absl::StatusOr<v1::GetOverviewResponse> answer = StoppedError();
  {
    MutexLock lock(mutex_);
    if (!is_stopped_) {
      if (!IsFresh()) {
        waiting_.push_back(std::move(done));
        asked_.NotifyOne();
        return;
      }
      answer = Last();
    }
  }
  done(answer);
}

absl::StatusOr<v1::GetOverviewResponse> OverviewMaker::Get() {
  const auto answer = std::make_shared<std::promise<absl::StatusOr<v1::GetOverviewResponse>>>();
  Ask([answer](const absl::StatusOr<v1::GetOverviewResponse>& overview) {
    answer->set_value(overview);
  });
  return answer->get_future().get();
}

void OverviewMaker::Run() {
  pthread_setname_np(pthread_self(), "kv-overview");
  while (true) {
    {
      MutexLock lock(mutex_);
      while (waiting_.empty() && !is_stopped_) {
        asked_.Wait(mutex_);
      }
      if (is_stopped_) {
        return;
      }
    }
    v1::GetOverviewResponse made = make_();
    std::vector<Done> waiting;
    {
      MutexLock lock(mutex_);
      last_ = made;
      made_at_ = ReadSteadyTime();
      waiting = std::exchange(waiting_, {});
    }
    for (const Done& done : waiting) {
      done(made);
    }
  }
}

void OverviewMaker::Stop() {
  std::vector<Done> waiting;
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
    asked_.NotifyAll();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
  {
    MutexLock lock(mutex_);
    waiting = std::exchange(waiting_, {});
  }
  for (const Done& done : waiting) {
    done(StoppedError());
  }
}

}  // namespace kvorum
