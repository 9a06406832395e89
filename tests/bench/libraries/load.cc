// The load of library_bench.py on the C++ library, with one thread for each caller.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <iostream>
#include <latch>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "client/kvorum.h"

namespace {

using Clock = std::chrono::steady_clock;
using Keys = std::array<std::string, 2>;

double MillisecondsSince(Clock::time_point start) {
  return std::chrono::duration<double, std::milli>(Clock::now() - start).count();
}

// Sets `begin` when all threads exist, and then lets them work.
void InParallel(int callers, Clock::time_point& begin,
                const std::function<void(const Keys&)>& work) {
  std::latch gate(1);
  std::vector<std::jthread> threads;
  threads.reserve(callers);
  for (int caller = 0; caller < callers; ++caller) {
    threads.emplace_back([&, number = std::to_string(caller)] {
      gate.wait();
      work({"bench-a" + number, "bench-b" + number});
    });
  }
  begin = Clock::now();
  gate.count_down();
}

int Measure(kvorum::client::Kvorum& client, bool is_put, int callers, double length_ms) {
  const std::string value(256, 'v');
  std::atomic<int> failed = 0;
  Clock::time_point begin;
  InParallel(callers, begin, [&](const Keys& keys) {
    failed += client.Put(keys[0], value).ok() && client.Put(keys[1], value).ok() ? 0 : 1;
  });
  std::mutex mutex;
  std::vector<double> all;
  InParallel(callers, begin, [&](const Keys& keys) {
    std::vector<double> times;
    while (MillisecondsSince(begin) < length_ms) {
      const std::string& key = keys[times.size() % 2];
      const Clock::time_point start = Clock::now();
      if (is_put ? client.Put(key, value).ok() : client.Get(key).ok()) {
        times.push_back(MillisecondsSince(start));
      } else {
        ++failed;
      }
    }
    const std::scoped_lock lock(mutex);
    all.insert(all.end(), times.begin(), times.end());
  });
  const double rate = static_cast<double>(all.size()) * 1e3 / MillisecondsSince(begin);
  if (all.empty()) {
    std::cerr << "no call has succeeded\n";
    return 1;
  }
  std::ranges::sort(all);
  std::cout << rate << ' ' << all[all.size() / 2] << ' ' << all[all.size() * 99 / 100] << ' '
            << failed.load() << '\n';
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() != 5) {
    std::cerr << "usage: library_load ENDPOINTS put|get CALLERS SECONDS\n";
    return 2;
  }
  const auto client = kvorum::client::Kvorum::Connect(words[1]);
  if (!client.ok()) {
    std::cerr << client.error().message << '\n';
    return 1;
  }
  return Measure(**client, words[2] == "put", std::stoi(words[3]), std::stod(words[4]) * 1e3);
}
