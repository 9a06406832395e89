#include "server/etcd/gateway/json_reader.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "client/common/text/wire_format.h"
#include "server/base/status_macros.h"

namespace kvorum::etcd {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Json = simdjson::dom::element;

absl::Status InvalidField(const FieldDescriptor& field, std::string_view problem) {
  return absl::InvalidArgumentError(
      fmt::format("the field {} {}", std::string(field.full_name()), problem));
}

// Returns the digits of a number such as 7.5e+18, or nullopt if it is malformed, has a fraction or
// has more than 20 digits. A double would round such numbers, and Lua writes all large ones this
// way.
std::optional<std::string> PlainIntegerOf(std::string_view number) {
  constexpr int64_t kMaxDigits = 20;
  const std::string sign = number.starts_with('-') ? "-" : "";
  number.remove_prefix(sign.size());
  const size_t mark = number.find_first_of("eE");
  int32_t exponent = 0;
  if (mark != std::string_view::npos &&
      !absl::SimpleAtoi(std::string(number.substr(mark + 1)), &exponent)) {
    return std::nullopt;
  }
  std::string digits(number.substr(0, mark));
  const size_t point = std::min(digits.find('.'), digits.size());
  if (point == 0 || point + 1 == digits.size()) {
    return std::nullopt;
  }
  digits.erase(point, 1);
  const size_t first = digits.find_first_not_of('0');
  if (!std::ranges::all_of(digits, absl::ascii_isdigit)) {
    return std::nullopt;
  }
  if (first == std::string::npos) {
    return "0";
  }
  digits = digits.substr(first, digits.find_last_not_of('0') + 1 - first);
  const int64_t length = static_cast<int64_t>(point) - static_cast<int64_t>(first) + exponent;
  if (length < std::ssize(digits) || length > kMaxDigits) {
    return std::nullopt;
  }
  digits.resize(static_cast<size_t>(length), '0');
  return sign + digits;
}

// Returns true if `text` ends with a backslash that escapes the next character.
bool EndsInEscape(std::string_view text) {
  return (text.size() - (text.find_last_not_of('\\') + 1)) % 2 == 1;
}

// Returns the position of the quote that closes a string, or npos. `from` is inside the string, and
// not inside an escape sequence.
size_t FindEndOfString(std::string_view text, size_t from) {
  size_t quote = text.find('"', from);
  while (quote != std::string_view::npos && EndsInEscape(text.substr(from, quote - from))) {
    quote = text.find('"', quote + 1);
  }
  return quote;
}

// Returns `json` with the digits of each integer that has a point or an exponent, or nullopt if
// there is none.
std::optional<std::string> WithPlainIntegers(std::string_view json) {
  std::string plain;
  size_t copied = 0;
  for (size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '"') {
      at = std::min(FindEndOfString(json, at + 1), json.size());
    } else if (json[at] == '-' || absl::ascii_isdigit(json[at])) {
      const std::string_view number =
          json.substr(at, json.find_first_not_of("0123456789.eE+-", at) - at);
      if (const auto digits = number.find_first_of(".eE") == std::string_view::npos
                                  ? std::nullopt
                                  : PlainIntegerOf(number)) {
        plain.append(json.substr(copied, at - copied)).append(*digits);
        copied = at + number.size();
      }
      at += number.size() - 1;
    }
  }
  return copied == 0 ? std::nullopt : std::optional(std::move(plain.append(json.substr(copied))));
}

// Accepts an integer, also as a string.
template <typename Integer>
std::optional<Integer> IntegerOf(const Json& value) {
  const auto narrow = [](auto wide) {
    return std::in_range<Integer>(wide) ? std::optional(static_cast<Integer>(wide)) : std::nullopt;
  };
  if (value.is_uint64()) {
    return narrow(value.get_uint64().value());
  }
  if (value.is_int64()) {
    return narrow(value.get_int64().value());
  }
  if (!value.is_string()) {
    return std::nullopt;
  }
  const auto parse = [](std::string_view text) {
    Integer number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc() && end == text.data() + text.size() ? std::optional(number)
                                                                    : std::nullopt;
  };
  const std::string_view text = value.get_string().value();
  return parse(text).or_else([&] { return parse(PlainIntegerOf(text).value_or("")); });
}

const FieldDescriptor* FindField(const google::protobuf::Descriptor& type, std::string_view name) {
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->name() == name || type.field(i)->json_name() == name) {
      return type.field(i);
    }
  }
  return nullptr;
}

// Encodes JSON objects without building their messages, which would take three times as long.
// NOLINTBEGIN(misc-no-recursion): JsonSplitter limits the depth.
class WireEncoder {
 public:
  absl::Status AddFields(const Json& object, const google::protobuf::Descriptor& type) {
    absl::InlinedVector<std::pair<const FieldDescriptor*, Json>, 8> fields;
    for (const auto [name, value] : object.get_object().value()) {
      const FieldDescriptor* field = FindField(type, name);
      // The last value of a name counts.
      fields.erase(std::ranges::remove(fields, field, [](auto& one) { return one.first; }).begin(),
                   fields.end());
      if (field == nullptr || value.is_null()) {
        continue;
      }
      const auto* oneof = field->containing_oneof();
      if (oneof != nullptr && std::ranges::any_of(fields, [oneof](const auto& one) {
            return one.first->containing_oneof() == oneof;
          })) {
        return InvalidField(*field, "excludes another field that the request sets");
      }
      fields.emplace_back(field, value);
    }
    for (const auto& [field, value] : fields) {
      KVORUM_RETURN_IF_ERROR(field->is_repeated() ? AddList(value, *field) : Add(value, *field));
    }
    return absl::OkStatus();
  }

  std::string Finish() && {
    if (nested_.empty()) {
      return std::move(body_);
    }
    std::string message;
    message.reserve(size());
    size_t copied = 0;
    for (const Nested& nested : nested_) {
      message.append(body_, copied, nested.position - copied);
      wire_format::AppendLength(nested.field, nested.size, message);
      copied = nested.position;
    }
    message.append(body_, copied);
    return message;
  }

 private:
  // The tag and the length of a nested message are inserted at the end, so that no byte is copied
  // once for each level.
  struct Nested {
    size_t position = 0;  // in `body_`
    int field = 0;
    size_t size = 0;
  };

  size_t size() const { return body_.size() + inserted_bytes_; }

  // Like protobuf, the encoder omits the default value of other fields.
  static bool KeepsDefault(const FieldDescriptor& field) {
    return field.is_repeated() || field.has_presence();
  }

  absl::Status AddList(const Json& list, const FieldDescriptor& field) {
    if (!list.is_array()) {
      return InvalidField(field, "must be a list");
    }
    for (const Json element : list.get_array().value()) {
      KVORUM_RETURN_IF_ERROR(Add(element, field));
    }
    return absl::OkStatus();
  }

  absl::Status Add(const Json& value, const FieldDescriptor& field) {
    switch (field.type()) {
      case FieldDescriptor::TYPE_INT64:
        return AddNumber(IntegerOf<int64_t>(value), field, "must be a 64-bit integer");
      case FieldDescriptor::TYPE_UINT64:
        return AddNumber(IntegerOf<uint64_t>(value), field, "must be an unsigned 64-bit integer");
      case FieldDescriptor::TYPE_BOOL:
        return AddNumber(value.is_bool() ? std::optional(value.get_bool().value()) : std::nullopt,
                         field, "must be true or false");
      case FieldDescriptor::TYPE_ENUM:
        return AddEnum(value, field);
      case FieldDescriptor::TYPE_STRING:
        return AddText(value.is_string() ? std::optional(value.get_string().value()) : std::nullopt,
                       field, "must be a string");
      case FieldDescriptor::TYPE_BYTES:
        return AddText(DecodeBase64(value), field, "must be a string in base64");
      case FieldDescriptor::TYPE_MESSAGE:
        return AddMessage(value, field);
      default:
        return InvalidField(field, "has a type that etcd's schema does not use");
    }
  }

  template <typename Number>
  absl::Status AddNumber(std::optional<Number> number, const FieldDescriptor& field,
                         std::string_view problem) {
    if (!number.has_value()) {
      return InvalidField(field, problem);
    }
    if (*number != Number() || KeepsDefault(field)) {
      wire_format::AppendTagged(field.number(), wire_format::kVarint,
                                static_cast<uint64_t>(*number), body_);
    }
    return absl::OkStatus();
  }

  absl::Status AddEnum(const Json& value, const FieldDescriptor& field) {
    if (!value.is_string()) {
      return AddNumber(IntegerOf<int>(value), field, "must be a name or a number");
    }
    const auto* known = field.enum_type()->FindValueByName(std::string(value.get_string().value()));
    return known == nullptr ? absl::OkStatus()
                            : AddNumber(std::optional(known->number()), field, "");
  }

  absl::Status AddText(std::optional<std::string_view> text, const FieldDescriptor& field,
                       std::string_view problem) {
    if (!text.has_value()) {
      return InvalidField(field, problem);
    }
    if (!text->empty() || KeepsDefault(field)) {
      wire_format::AppendBytes(field.number(), *text, body_);
    }
    return absl::OkStatus();
  }

  // Accepts both alphabets. The result is valid until the next call.
  std::optional<std::string_view> DecodeBase64(const Json& value) {
    if (!value.is_string()) {
      return std::nullopt;
    }
    const std::string_view text = value.get_string().value();
    return absl::Base64Unescape({text.data(), text.size()}, &decoded_) ||
                   absl::WebSafeBase64Unescape({text.data(), text.size()}, &decoded_)
               ? std::optional<std::string_view>(decoded_)
               : std::nullopt;
  }

  absl::Status AddMessage(const Json& value, const FieldDescriptor& field) {
    using Stream = google::protobuf::io::CodedOutputStream;
    if (!value.is_object()) {
      return InvalidField(field, "must be an object");
    }
    const size_t index = nested_.size();
    const size_t start = size();
    nested_.push_back({.position = body_.size(), .field = field.number()});
    KVORUM_RETURN_IF_ERROR(AddFields(value, *field.message_type()));
    nested_[index].size = size() - start;
    inserted_bytes_ += Stream::VarintSize32(static_cast<uint32_t>(field.number()) << 3U) +
                       Stream::VarintSize64(nested_[index].size);
    return absl::OkStatus();
  }

  std::string body_;
  std::vector<Nested> nested_;  // by position
  size_t inserted_bytes_ = 0;   // for those that are complete
  std::string decoded_;
};
// NOLINTEND(misc-no-recursion)

}  // namespace

absl::StatusOr<std::string_view> JsonSplitter::Take(std::string_view& text) {
  if (depth_ == 0) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    if (!text.empty() && text.front() != '{') {
      return absl::InvalidArgumentError("a request must be a JSON object");
    }
    values_ = 0;
  }
  size_t size = 0;
  while (size < text.size() && (size == 0 || depth_ > 0)) {
    if (is_in_string_) {
      const size_t from = size + (is_escaped_ ? 1 : 0);
      const size_t quote = FindEndOfString(text, from);
      is_in_string_ = quote == std::string_view::npos;
      is_escaped_ = is_in_string_ && EndsInEscape(text.substr(from));
      size = is_in_string_ ? text.size() : quote + 1;
      continue;
    }
    const char c = text[size++];
    const bool opens = c == '{' || c == '[';
    is_in_string_ = c == '"';
    depth_ += opens ? 1 : 0;
    depth_ -= c == '}' || c == ']' ? 1 : 0;
    values_ += opens || c == ',' ? 1 : 0;
    if (depth_ > kMaxDepth || values_ > kMaxValues) {
      return absl::InvalidArgumentError(fmt::format(
          "a JSON request may have at most {} values and {} levels", kMaxValues, kMaxDepth));
    }
  }
  const std::string_view piece = text.substr(0, size);
  text.remove_prefix(size);
  return piece;
}

absl::StatusOr<std::string> JsonToWire(std::string_view json, const Message& prototype) {
  const std::optional<std::string> plain = WithPlainIntegers(json);
  const std::string_view text = plain.has_value() ? *plain : json;
  // Its buffers are kept, because touching new ones takes longer than parsing a large request.
  thread_local simdjson::dom::parser parser;
  Json object;
  const simdjson::error_code error = parser.parse(text.data(), text.size()).get(object);
  if (error != simdjson::SUCCESS || !object.is_object()) {
    return absl::InvalidArgumentError(
        "the request is not valid JSON in UTF-8, or has an integer of more than 64 bits");
  }
  WireEncoder encoder;
  KVORUM_RETURN_IF_ERROR(encoder.AddFields(object, *prototype.GetDescriptor()));
  return std::move(encoder).Finish();
}

}  // namespace kvorum::etcd
