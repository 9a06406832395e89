#include "server/etcd/gateway/json_writer.h"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>
#include <iterator>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "server/base/check.h"

namespace kvorum::etcd {
namespace {

using google::protobuf::FieldDescriptor;

// Protobuf's versions return different types of strings.
std::string_view ViewOfText(const auto& text) { return {text.data(), text.size()}; }

void AppendJsonNumber(const FieldDescriptor& field, uint64_t number, std::string& out) {
  const auto to = std::back_inserter(out);
  switch (field.type()) {
    case FieldDescriptor::TYPE_INT64:
      fmt::format_to(to, "\"{}\"", static_cast<int64_t>(number));
      return;
    case FieldDescriptor::TYPE_UINT64:
      fmt::format_to(to, "\"{}\"", number);
      return;
    case FieldDescriptor::TYPE_BOOL:
      out += number != 0 ? "true" : "false";
      return;
    case FieldDescriptor::TYPE_ENUM: {
      const auto* known = field.enum_type()->FindValueByNumber(static_cast<int>(number));
      out += known == nullptr ? std::to_string(static_cast<int>(number))
                              : fmt::format("\"{}\"", ViewOfText(known->name()));
      return;
    }
    default:
      KVORUM_CHECK(false, "etcd's schema has no field of the type of {}",
                   ViewOfText(field.full_name()));
  }
}

}  // namespace

void JsonObjectWriter::Begin(const google::protobuf::Descriptor& type, size_t size,
                             std::string& out) {
  open_.assign(1, {&type, size});
  added_bytes_ = 0;
  out += '{';
  CloseObjects(0, out);
}

bool JsonObjectWriter::Add(std::string_view part, std::string& out) {
  using Wire = google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(part.data()),
                                            static_cast<int>(part.size()));
  const auto position = [&] { return static_cast<size_t>(in.CurrentPosition()); };
  while (position() < part.size()) {
    const int number = Wire::GetTagFieldNumber(in.ReadTag());
    const FieldDescriptor* field =
        open_.empty() ? nullptr : open_.back().type->FindFieldByNumber(number);
    uint64_t value = 0;  // a number, or the length of what follows
    if (field == nullptr || !in.ReadVarint64(&value)) {
      return false;
    }
    AppendName(*field, out);
    if (field->type() == FieldDescriptor::TYPE_MESSAGE) {
      open_.push_back({field->message_type(), added_bytes_ + position() + value});
      out += '{';
    } else if (field->cpp_type() != FieldDescriptor::CPPTYPE_STRING) {
      AppendJsonNumber(*field, value, out);
    } else if (const std::string_view text = part.substr(position(), value);
               !in.Skip(static_cast<int>(value))) {
      return false;
    } else if (field->type() == FieldDescriptor::TYPE_BYTES) {
      out.append("\"").append(absl::Base64Escape({text.data(), text.size()})).append("\"");
    } else {
      AppendJsonString(text, out);
    }
    CloseObjects(added_bytes_ + position(), out);
  }
  added_bytes_ += part.size();
  return true;
}

void JsonObjectWriter::AppendName(const FieldDescriptor& field, std::string& out) {
  const FieldDescriptor*& last = open_.back().last;
  if (&field == last && field.is_repeated()) {
    out += ',';
    return;
  }
  out += last == nullptr ? "\"" : last->is_repeated() ? "],\"" : ",\"";
  out.append(ViewOfText(field.name())).append(field.is_repeated() ? "\":[" : "\":");
  last = &field;
}

void JsonObjectWriter::CloseObjects(size_t position, std::string& out) {
  for (; !open_.empty() && open_.back().end <= position; open_.pop_back()) {
    const FieldDescriptor* last = open_.back().last;
    out += last != nullptr && last->is_repeated() ? "]}" : "}";
  }
}

void AppendJsonString(std::string_view text, std::string& out) {
  out += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace kvorum::etcd
