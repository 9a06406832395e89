#include "client/cli/tenant/past_time.h"

#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>

#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {

CLI::Option* AddPastTimeOption(CLI::App& command, const std::string& flag, int64_t& time_ms,
                               const std::string& help) {
  const auto read = [flag, &time_ms](const std::string& text) {
    using google::protobuf::util::TimeUtil;
    const Reading<int64_t> age = ParseMillis(text, /*may_lack_unit=*/false);
    if (google::protobuf::Timestamp time; TimeUtil::FromString(text, &time)) {
      time_ms = TimeUtil::TimestampToMilliseconds(time);
    } else if (age.value.value_or(-1) >= 0) {
      time_ms = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1) -
                *age.value;
    } else {
      throw CLI::ValidationError(
          flag,
          Format("{} is not an age such as 10m, or a time such as 2027-01-06T10:00:00Z", text));
    }
    time_ms = std::max<int64_t>(time_ms, 1);  // 0 means that there is no time
  };
  return command
      .add_option_function<std::string>(flag, read, help + ", such as 10m or 2027-01-06T10:00:00Z")
      ->type_name("TIME");
}

}  // namespace kvorum::client::cli
