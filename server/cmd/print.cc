#include "server/cmd/print.h"

#include <google/protobuf/text_format.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <system_error>

#include "client/common/text/json_options.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"

namespace kvorum {
namespace {

using google::protobuf::TextFormat;

// Prints UTF-8 without control characters as text, and ids and other bytes in octal.
class TextPrinter : public TextFormat::FastFieldValuePrinter {
 public:
  void PrintString(const std::string& value,
                   TextFormat::BaseTextGenerator* generator) const override {
    const bool is_ascii =
        std::all_of(value.begin(), value.end(), [](unsigned char c) { return c < 0x80; });
    if (!is_ascii && client::PlainText(value) == value) {
      generator->PrintString(client::QuotedText(value));
    } else {
      FastFieldValuePrinter::PrintString(value, generator);
    }
  }
  void PrintBytes(const std::string& value,
                  TextFormat::BaseTextGenerator* generator) const override {
    PrintString(value, generator);
  }
};

[[noreturn]] void EndWithoutOutput() {
  if (errno != EPIPE) {  // a reader that closed the pipe needs no message
    PrintError("the output cannot be written: " + std::generic_category().message(errno));
  }
  ExitNow(kExitOutputLost);
}

}  // namespace

void Write(const std::string& text) {
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size()) {
    EndWithoutOutput();
  }
}

int FinishOutput(int exit_code) {
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    EndWithoutOutput();
  }
  return exit_code;
}

void PrintError(const std::string& message) {
  if (IsJsonLog()) {
    LogLine(LogLevel::kError, "kvorumd", message);
    return;
  }
  WriteToLog("kvorumd: " + client::PlainText(message) + "\n");
}

std::string OneLine(const google::protobuf::Message& message) {
  TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.SetExpandAny(true);
  printer.SetDefaultFieldValuePrinter(new TextPrinter);  // the printer takes ownership
  std::string text;
  std::ignore = printer.PrintToString(message, &text);
  if (text.ends_with(' ')) {
    text.pop_back();
  }
  return text;
}

void PrintJsonLine(const google::protobuf::Message& message) {
  std::string json;
  if (const auto status =
          google::protobuf::util::MessageToJsonString(message, &json, JsonOutputOptions());
      !status.ok()) {
    PrintError("the output cannot be converted to JSON: " + status.ToString());
    ExitNow(FinishOutput(kExitOutputLost));
  }
  Write(json + "\n");
}

int ExitCodeOf(const absl::Status& status) {
  if (status.ok()) {
    return kExitOk;
  }
  PrintError(std::string(status.message()));
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return kExitUsage;
    case absl::StatusCode::kResourceExhausted:
      return kExitNoRoom;
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kUnavailable:
      return kExitStorageFailed;
    default:
      return kExitBadDirectory;
  }
}

}  // namespace kvorum
