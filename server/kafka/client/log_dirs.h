#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/commands/balance/size_reports.h"
#include "server/kafka/wire/api.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::kafka {

struct DescribeLogDirsResponse {
  struct Log {
    int32_t partition = 0;
    int64_t bytes = 0;
    int64_t offset_lag = 0;
    bool is_future = false;  // a copy on its way to another directory of the broker

    static void Fields(auto& m, auto& io) { io(m.partition, m.bytes, m.offset_lag, m.is_future); }
  };
  struct Topic {
    std::string name;
    std::vector<Log> logs;

    static void Fields(auto& m, auto& io) { io(m.name, m.logs); }
  };
  struct Directory {
    int16_t error_code = 0;
    std::string path;
    std::vector<Topic> topics;
    int64_t total_bytes = 0;  // of its volume
    int64_t usable_bytes = 0;
    bool is_cordoned = false;

    static void Fields(auto& m, auto& io) {
      io(m.error_code, m.path, m.topics, m.total_bytes, m.usable_bytes).Since(5, m.is_cordoned);
    }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::vector<Directory> directories;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.error_code, m.directories); }
};

struct DescribeLogDirsRequest {
  static constexpr Api kApi{35, "DescribeLogDirs", 4, 5, 2};
  using Response = DescribeLogDirsResponse;

  std::optional<std::vector<NoFields>> topics;  // null selects all topics

  static void Fields(auto& m, auto& io) { io(m.topics); }
};

struct ListOffsetsResponse {
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    int64_t timestamp = 0;
    int64_t offset = 0;

    static void Fields(auto& m, auto& io) { io(m.index, m.error_code, m.timestamp, m.offset); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.topics); }
};

struct ListOffsetsRequest {
  static constexpr Api kApi{2, "ListOffsets", 1, 1, 6};
  using Response = ListOffsetsResponse;

  struct Partition {
    int32_t index = 0;
    int64_t timestamp = -1;  // selects the end of the log

    static void Fields(auto& m, auto& io) { io(m.index, m.timestamp); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  int32_t replica_id = -2;  // Kafka's id for debugging, which followers also answer
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.replica_id, m.topics); }
};

// The local settings for reading sizes from brokers.
struct SizeSource {
  std::string listener;     // empty: the first one with the protocol of `config_file`
  std::string config_file;  // a client.properties; empty: plaintext
};

// Asks `broker` for its sizes, which blocks for some seconds at most. A failure is returned as
// BrokerSizes::problem.
BrokerSizes ReadBrokerSizes(const MetadataImage& image, const Broker& broker,
                            const SizeSource& source, const std::atomic<bool>& is_stopped);

}  // namespace kvorum::kafka
