#pragma once

#include <cstdint>
#include <istream>
#include <ostream>
#include <string>

// The commands of kafka_codec_tool, which the Java programs of this folder start. They exchange
// lines of words, with binary data in hexadecimal.
namespace kvorum::kafka {

// The supported versions of Abseil have no such function in common.
inline std::string BytesFromHex(const std::string& hex) {
  std::string bytes;
  for (size_t i = 0; i + 1 < hex.size(); i += 2) {
    bytes.push_back(static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16)));
  }
  return bytes;
}

// Prints "api KEY MIN MAX", "record KEY VERSION" or "control TYPE" for everything that has a codec.
void ListCodecs(std::ostream& out);

// Decodes each line "KIND KEY VERSION BYTES" and prints it encoded again, or "error: " and a
// reason. KIND is request, response, record or control. Requests and responses include their
// headers.
void RecodeMessages(std::istream& in, std::ostream& out);

// Prints a random history as lines "batch BYTES" and "snapshot END_OFFSET BYTES". Each snapshot is
// preceded by lines "fact TEXT", which describe our own image. Kafka's metadata.version stays at or
// below `max_kafka_level`.
void PrintHistory(uint64_t seed, int32_t max_kafka_level, std::ostream& out);

// Prints "TYPE NAME DEFAULT" for every config key of a Kafka cluster. TYPE is Kafka's number.
void ListConfigKeys(std::ostream& out);

// Tries to set each line "TYPE NAME VALUE" in a Kafka cluster, and prints Kafka's error code and
// the value that would be stored. The values are in hexadecimal.
void TryConfigs(std::istream& in, std::ostream& out);

}  // namespace kvorum::kafka
