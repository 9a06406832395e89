#include "server/etcd/gateway/json_writer.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>

#include <iterator>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/escaping.h"
#include "server/base/check.h"

namespace kvorum::etcd {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Protobuf's versions return different types of strings.
std::string_view ViewOfText(const auto& text) { return {text.data(), text.size()}; }

// Reads a singular field, or the element `index` of a repeated one.
struct FieldValue {
  template <typename Value, typename Singular, typename Repeated>
  Value Get(Singular singular, Repeated repeated) const {
    return field.is_repeated() ? (message.GetReflection()->*repeated)(message, &field, index)
                               : (message.GetReflection()->*singular)(message, &field);
  }

  const Message& message;
  const FieldDescriptor& field;
  int index = 0;
};

void AppendTextValue(const FieldValue& value, std::string& out) {
  const auto& [message, field, index] = value;
  std::string scratch;
  const std::string& text =
      field.is_repeated()
          ? message.GetReflection()->GetRepeatedStringReference(message, &field, index, &scratch)
          : message.GetReflection()->GetStringReference(message, &field, &scratch);
  if (field.type() == FieldDescriptor::TYPE_BYTES) {
    out.append("\"").append(absl::Base64Escape(text)).append("\"");
  } else {
    AppendJsonString(text, out);
  }
}

void AppendFieldValue(const FieldValue& value, std::string& out) {
  using R = google::protobuf::Reflection;
  const auto& [message, field, index] = value;
  const auto to = std::back_inserter(out);
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT64:
      fmt::format_to(to, "\"{}\"", value.Get<int64_t>(&R::GetInt64, &R::GetRepeatedInt64));
      return;
    case FieldDescriptor::CPPTYPE_UINT64:
      fmt::format_to(to, "\"{}\"", value.Get<uint64_t>(&R::GetUInt64, &R::GetRepeatedUInt64));
      return;
    case FieldDescriptor::CPPTYPE_BOOL:
      out += value.Get<bool>(&R::GetBool, &R::GetRepeatedBool) ? "true" : "false";
      return;
    case FieldDescriptor::CPPTYPE_ENUM: {
      const int number = value.Get<int>(&R::GetEnumValue, &R::GetRepeatedEnumValue);
      const auto* known = field.enum_type()->FindValueByNumber(number);
      out += known == nullptr ? std::to_string(number)
                              : fmt::format("\"{}\"", ViewOfText(known->name()));
      return;
    }
    case FieldDescriptor::CPPTYPE_STRING:
      return AppendTextValue(value, out);
    case FieldDescriptor::CPPTYPE_MESSAGE: {
      const R& reflection = *message.GetReflection();
      JsonObjectWriter writer;
      writer.Add(field.is_repeated() ? reflection.GetRepeatedMessage(message, &field, index)
                                     : reflection.GetMessage(message, &field),
                 out);
      return writer.End(out);
    }
    default:
      KVORUM_CHECK(false, "etcd's schema has no field of the type of {}",
                   ViewOfText(field.full_name()));
  }
}

}  // namespace

void JsonObjectWriter::Add(const Message& part, std::string& out) {
  const google::protobuf::Reflection& reflection = *part.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  fields.reserve(static_cast<size_t>(part.GetDescriptor()->field_count()));
  reflection.ListFields(part, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field == last_ && field->is_repeated()) {
      out += ',';
    } else {
      out += last_ == nullptr ? "{\"" : last_->is_repeated() ? "],\"" : ",\"";
      out.append(ViewOfText(field->name())).append(field->is_repeated() ? "\":[" : "\":");
    }
    last_ = field;
    const int count = field->is_repeated() ? reflection.FieldSize(part, field) : 1;
    for (int i = 0; i < count; ++i) {
      out += i == 0 ? "" : ",";
      AppendFieldValue({.message = part, .field = *field, .index = i}, out);
    }
  }
}

void JsonObjectWriter::End(std::string& out) {
  out += last_ == nullptr ? "{}" : last_->is_repeated() ? "]}" : "}";
  last_ = nullptr;
}

void AppendJsonString(std::string_view text, std::string& out) {
  out += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace kvorum::etcd
