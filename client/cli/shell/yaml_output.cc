#include "client/cli/shell/yaml_output.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "client/common/text/value_parser.h"
#include "client/shown_text.h"

namespace kvorum::client::cli {
namespace {

// Returns `text` as a YAML scalar. Anything but a plain word is quoted, so that it cannot be read
// as a number, date or boolean, and terminal control characters are escaped. YAML libraries leave
// both decisions to the caller.
std::string YamlString(const std::string& text) {
  constexpr std::array kKeywords = {"true", "false", "yes", "no", "y", "n", "on", "off", "null"};
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("_-./").find(c) != std::string_view::npos;
  };
  if (absl::ascii_isalpha(text[0]) && std::all_of(text.begin(), text.end(), is_plain) &&
      std::none_of(kKeywords.begin(), kKeywords.end(),
                   [&](const char* keyword) { return IsSameWord(keyword, text); })) {
    return text;
  }
  return absl::StrReplaceAll(JsonString(text),
                             {{"\\u0022", "\\\""}, {"\ufffe", "\\ufffe"}, {"\uffff", "\\uffff"}});
}

std::string YamlScalar(const nlohmann::ordered_json& value) {
  if (value.is_string()) {
    return YamlString(value.get<std::string>());
  }
  const std::string text = value.dump();
  const bool lacks_point = value.is_number_float() && text.find('.') == std::string::npos;
  return lacks_point ? absl::StrReplaceAll(text, {{"e", ".0e"}}) : text;  // YAML 1.1 needs one
}

// Appends `value`, whose first line is indented already.
void AppendYaml(const nlohmann::ordered_json& value, size_t indent, std::string& yaml) {
  if (!value.is_structured() || value.empty()) {
    yaml += YamlScalar(value) + "\n";
    return;
  }
  for (auto item = value.begin(); item != value.end(); ++item) {
    yaml.append(item == value.begin() ? 0 : indent, ' ');
    yaml += value.is_array() ? "-" : YamlString(item.key()) + ":";
    const bool is_below = value.is_object() && item->is_structured() && !item->empty();
    yaml += is_below ? '\n' : ' ';
    yaml.append(is_below ? indent + 2 : 0, ' ');
    AppendYaml(*item, indent + 2, yaml);
  }
}

}  // namespace

YamlOutput::~YamlOutput() {
  const std::ios::iostate state = out_.rdstate();  // rdbuf() clears the error state
  out_.rdbuf(sink_);
  out_.setstate(state);
}

YamlOutput::int_type YamlOutput::overflow(int_type next) {
  return next == traits_type::eof() || Take(traits_type::to_char_type(next))
             ? traits_type::not_eof(next)
             : traits_type::eof();
}

bool YamlOutput::Take(char c) {
  if (place_ == Place::kBetweenObjects) {
    if (c == '\n') {
      return true;
    }
    place_ = c == '{' ? Place::kInObject : Place::kNoJson;
  }
  if (place_ == Place::kNoJson) {
    return sink_->sputc(c) != traits_type::eof();
  }
  json_ += c;
  if (place_ == Place::kAfterBackslash) {
    place_ = Place::kInString;
  } else if (c == '\\') {
    place_ = Place::kAfterBackslash;
  } else if (c == '"') {
    place_ = place_ == Place::kInString ? Place::kInObject : Place::kInString;
  } else if (place_ == Place::kInObject) {
    depth_ += int{c == '{'} - int{c == '}'};
  }
  return depth_ > 0 || WriteDocument();
}

bool YamlOutput::WriteDocument() {
  const auto value = nlohmann::ordered_json::parse(json_, nullptr, /*allow_exceptions=*/false);
  std::string yaml = "---\n";
  AppendYaml(value, 0, yaml);
  json_.clear();
  place_ = Place::kBetweenObjects;
  return !value.is_discarded() && sink_->sputn(yaml.data(), std::ssize(yaml)) == std::ssize(yaml);
}

}  // namespace kvorum::client::cli
