#pragma once

#include <functional>
#include <utility>

// Frees large structures off the event loops. Any loop can be the last to hold an image, and
// freeing a million nodes would stall it for longer than an election timeout allows.
namespace kvorum {

// Starts the process's one thread for this. Later calls do nothing.
void StartBackgroundFreeing();

// Runs `release` on that thread. Without the thread, as in the simulator, it runs at once.
void FreeInBackground(std::function<void()> release);

// Destroys `garbage` on that thread.
template <typename Garbage>
void DiscardInBackground(Garbage garbage) {
  FreeInBackground([moved = new Garbage(std::move(garbage))] { delete moved; });
}

}  // namespace kvorum
