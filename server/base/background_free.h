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

// Limits the nodes that a destructor frees on its own thread. Nested destructors share the budget
// of the outermost one, because a map can hold thousands of maps.
class InlineFreeBudget {
 public:
  // A node that is in no cache takes a few microseconds, with its key and value.
  static constexpr int kNodes = 1'024;

  InlineFreeBudget() : is_outermost_(!std::exchange(is_active, true)) {
    nodes_left = is_outermost_ ? kNodes : nodes_left;
  }
  ~InlineFreeBudget() { is_active = !is_outermost_; }
  InlineFreeBudget(const InlineFreeBudget&) = delete;
  InlineFreeBudget& operator=(const InlineFreeBudget&) = delete;

  static int& nodes() { return nodes_left; }

 private:
  static inline thread_local bool is_active = false;
  static inline thread_local int nodes_left = 0;

  const bool is_outermost_;
};

// Destroys `garbage` on that thread.
template <typename Garbage>
void DiscardInBackground(Garbage garbage) {
  FreeInBackground([moved = new Garbage(std::move(garbage))] { delete moved; });
}

}  // namespace kvorum
