#pragma once

#include <ostream>
#include <streambuf>
#include <string>

namespace kvorum::client::cli {

// Converts each JSON object written to `out` into a YAML document as soon as it is complete, so
// that commands need to produce only JSON. Other output, such as a backup, passes through
// unchanged. RunCli owns it. Only one thread may write at a time.
class YamlOutput : private std::streambuf {
 public:
  explicit YamlOutput(std::ostream& out) : out_(out), sink_(out.rdbuf(this)) {}
  ~YamlOutput() override;
  YamlOutput(const YamlOutput&) = delete;
  YamlOutput& operator=(const YamlOutput&) = delete;

 private:
  enum class Place { kBetweenObjects, kInObject, kInString, kAfterBackslash, kNoJson };

  int_type overflow(int_type next) override;
  int sync() override { return sink_->pubsync(); }
  // Both return false if writing to the sink fails.
  bool Take(char c);
  bool WriteDocument();

  std::ostream& out_;
  std::streambuf* const sink_;
  Place place_ = Place::kBetweenObjects;
  int depth_ = 0;
  std::string json_;
};

}  // namespace kvorum::client::cli
