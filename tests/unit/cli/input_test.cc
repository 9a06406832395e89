// Tests how kvorumctl parses typed arguments and input files.

#include "client/cli/input.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "client/cli/cli.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client::cli {
namespace {

using client::testing::FakeController;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

std::string Saved(const std::string& name, std::string_view bytes) {
  const std::string path = ::testing::TempDir() + "/kvorum_input_" + name;
  std::ofstream(path, std::ios::binary) << bytes;
  return path;
}

struct InputResult {
  ExitCode exit_code;
  std::string err;
};

InputResult RunInput(const std::vector<std::string>& args) {
  std::ostringstream out;
  std::ostringstream err;
  const ExitCode exit_code = RunCli(args, out, err);
  return {exit_code, err.str()};
}

// A controller that keeps the last value that was put.
class InputTest : public ::testing::Test {
 protected:
  InputTest() {
    server_.on_put = [this](const v1::PutEntryRequest& request, auto&) {
      value_ = request.value();
      return grpc::Status::OK;
    };
  }

  InputResult Put(std::vector<std::string> args) {
    args.insert(args.begin(), {"--endpoints", server_.endpoint(), "entry", "put"});
    return RunInput(args);
  }

  FakeController server_;
  std::string value_;
};

TEST_F(InputTest, ValuesAreStoredByteForByte) {
  const std::string bytes("\x00\xff\r\n", 4);
  EXPECT_EQ(Put({"k", "--value-file", Saved("bytes", bytes)}).err, "");
  EXPECT_EQ(value_, bytes);
  const std::string marked = Saved("marked", "\xef\xbb\xbfhello\n");
  EXPECT_EQ(Put({"k", "--value-file", marked}).err, "");
  EXPECT_EQ(value_, "\xef\xbb\xbfhello\n");
  EXPECT_EQ(Put({"k", "--value-file", marked, "--raw"}).err, "");
  EXPECT_EQ(value_, "\xef\xbb\xbfhello\n");
}

TEST_F(InputTest, TextThatIsNotUtf8IsRefusedWithItsField) {
  const InputResult result = Put({"\xff", "v"});
  EXPECT_EQ(result.exit_code, ExitCode::kFailed);
  EXPECT_EQ(result.err, "error: INVALID_REQUEST: key is not UTF-8\n");
}

TEST_F(InputTest, OptionsAndVariablesAreSpelledInManyWays) {
  EXPECT_EQ(Put({"k", "v", "--output", "JSON", "--timeout", "0.5h", "--wait", "Committed"}).err,
            "");
  setenv("KVORUM_ENDPOINTS", ("\"" + server_.endpoint() + ",\"\r").c_str(), /*replace=*/1);
  setenv("KVORUM_TIMEOUT", "'10s'\r", /*replace=*/1);
  const InputResult result = RunInput({"entry", "put", "k", "from a variable"});
  unsetenv("KVORUM_ENDPOINTS");
  unsetenv("KVORUM_TIMEOUT");
  EXPECT_EQ(result.err, "");
  EXPECT_EQ(value_, "from a variable");
}

TEST_F(InputTest, JsonThatIsWrongIsRefusedWithItsPlaceOnOneShortLine) {
  const std::string long_text(100'000, 'x');
  const std::pair<std::string, std::string> files[] = {
      {"{\"operations\": [\r\n{}\r\n{}]}", "line 3, column 1"},
      {"// why\n{}", "line 1, column 1"},
      {"{\n“operations”: []}", "line 2, column 1"},
      {"{}\n{}\n", "line 2, column 1"},
      {"", "line 1, column 1"},
      {"{\"operations\":\n\"" + long_text, "missing closing quote"},
      {"{\"operations\":\n\"\x1b[2J", "line 2"},
      {std::string(100'000, '['), "line 1"},
  };
  const std::vector<std::string> commands[] = {{"commit"}, {"partition", "reassign"}};
  for (const auto& [bytes, place] : files) {
    for (std::vector<std::string> args : commands) {
      const std::string path = Saved("wrong.json", bytes);
      args.insert(args.end(), {"--file", path, "--endpoints", server_.endpoint()});
      const InputResult result = RunInput(args);
      SCOPED_TRACE(args.front() + " of " + bytes.substr(0, 40));
      EXPECT_EQ(result.exit_code, ExitCode::kUsage);
      ASSERT_LT(result.err.size(), path.size() + 300);
      EXPECT_THAT(result.err, HasSubstr(path));
      EXPECT_THAT(result.err, HasSubstr(place));
      EXPECT_EQ(result.err.find_first_of("\n\x1b"), result.err.size() - 1);
      EXPECT_THAT(result.err, Not(HasSubstr("\\x0a")));
      EXPECT_THAT(result.err, Not(HasSubstr("json.exception")));
    }
  }
}

// Protobuf accepts single quotes and trailing commas, so these do not cause the errors below.
TEST_F(InputTest, AnOperationThatIsWrongIsRefusedWithItsField) {
  const auto refusal = [&](const std::string& operation) {
    const std::string path = Saved("operations.json", "{'operations': [" + operation + ",]}");
    return RunInput({"commit", "--file", path, "--endpoints", server_.endpoint()}).err;
  };
  EXPECT_THAT(refusal("{'putt': {}}"), ContainsRegex(R"(operations\[0\].*putt)"));
  const std::string err = refusal("{'put_entry': {'value': '" + std::string(100'000, '!') + "'}}");
  ASSERT_LT(err.size(), 1000u);
  EXPECT_THAT(err, HasSubstr("operations[0].put_entry.value"));
  EXPECT_THAT(err, HasSubstr("base64"));
}

TEST(ReadTextTest, NamesTheFileThatCannotBeRead) {
  EXPECT_THAT(ReadText("/nowhere/at all").why, HasSubstr("/nowhere/at all"));
  const std::string path = Saved("latin1", "caf\xe9");
  EXPECT_THAT(ReadText(path).why, HasSubstr(path));
}

TEST(ReadTextTest, APasswordIsTheFirstLineWhateverSavedIt) {
  for (const std::string& bytes :
       {std::string("secret"), std::string("secret\n"), std::string("secret\r\n"),
        std::string("\xef\xbb\xbfsecret\r\n")}) {
    EXPECT_EQ(ReadFirstLine(Saved("password", bytes)).value, "secret");
  }
  const std::string utf16("\xff\xfes\0e\0c\0r\0e\0t\0\n\0", 16);
  EXPECT_THAT(ReadFirstLine(Saved("password", utf16)).why, HasSubstr("save it as UTF-8"));
  EXPECT_THAT(ReadFirstLine(Saved("password", "\r\nsecret")).why, HasSubstr("is empty"));
}

TEST(WithoutUnitTest, ConfigsAndQuotasMayHaveUnits) {
  EXPECT_EQ(WithoutUnit("retention.ms", "7d"), "604800000");
  EXPECT_EQ(WithoutUnit("segment.bytes", "1GiB"), "1073741824");
  EXPECT_EQ(WithoutUnit("producer_byte_rate", "1MiB"), "1048576");
  EXPECT_EQ(WithoutUnit("retention.bytes", "-1"), "-1");
  EXPECT_EQ(WithoutUnit("segment.bytes", "1GB"), "1GB") << "the controller refuses it";
  EXPECT_EQ(WithoutUnit("cleanup.policy", "7d"), "7d");
  EXPECT_EQ(WithoutUnit("custom.flush.ms", "7d"), "7d");
}

TEST(ParseIdsTest, ReadsDecimalNumbersFromZero) {
  EXPECT_THAT(ParseIds("010, 2,3,").value_or(std::vector<int32_t>()), ElementsAre(10, 2, 3));
  for (const char* text : {"", "1,x", "-1", "1;2", "2147483648"}) {
    EXPECT_EQ(ParseIds(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace kvorum::client::cli
