#pragma once

#include <ostream>
#include <streambuf>
#include <string>

namespace kvorum::client::cli {

// While it lives, each JSON object written to `out` leaves as a YAML document, as soon as it is
// whole. So commands know only JSON. Output that begins with anything else, as a backup does,
// passes unchanged. Owned by RunCli; one writer at a time.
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
  // Both return false if the sink has no room.
  bool Take(char c);
  bool WriteDocument();

  std::ostream& out_;
  std::streambuf* const sink_;
  Place place_ = Place::kBetweenObjects;
  int depth_ = 0;
  std::string json_;
};

}  // namespace kvorum::client::cli
