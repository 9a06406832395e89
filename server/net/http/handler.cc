#include "server/net/http/handler.h"

#include <algorithm>
#include <utility>

namespace kvorum::http {

std::string_view Request::path() const {
  const std::string_view target = Find(":path");
  return target.substr(0, target.find('?'));
}

std::string_view Request::query() const {
  const std::string_view target = Find(":path");
  const size_t mark = target.find('?');
  return mark == std::string_view::npos ? "" : target.substr(mark + 1);
}

std::string_view Request::Find(std::string_view name) const {
  const std::string_view text = text_;
  for (const Field& field : fields_) {
    if (field.name_size == name.size() && text.substr(field.offset, name.size()) == name) {
      return text.substr(field.offset + field.name_size, field.value_size);
    }
  }
  return {};
}

void Request::Clear() {
  text_.clear();
  fields_.clear();
}

void Request::Add(std::string_view name, std::string_view value) {
  fields_.push_back({.offset = text_.size(), .name_size = name.size(), .value_size = value.size()});
  text_ += name;
  if (!is_http2_) {  // HTTP/2 allows only lower case
    const auto first = text_.end() - std::ssize(name);
    std::transform(first, text_.end(), first, [](char c) {
      return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    });
  }
  text_ += value;
}

void SendText(Response& response, int status, std::string text) {
  static constexpr Header kPlainText[] = {{"Content-Type", "text/plain; charset=utf-8"},
                                          {"X-Content-Type-Options", "nosniff"}};
  response.Send(status, kPlainText, std::move(text));
}

}  // namespace kvorum::http
