#include "client/cli/import/entry_writer.h"

#include <utility>

namespace kvorum::client::cli {

ExitCode EntryWriter::Write(const EntryChanges& changes) {
  v1::CommitRequest request;
  size_t bytes = 0;
  for (const bool puts : {false, true}) {
    for (const auto& [key, value] : changes) {
      if (value.has_value() != puts || (!puts && !Has(key))) {
        continue;
      }
      v1::Operation operation = MakeOperation(key, value);
      const size_t size = operation.ByteSizeLong();
      if (request.operations_size() == kMaxOperations || bytes + size > kMaxBytes) {
        if (const ExitCode code = Send(std::exchange(request, {})); code != ExitCode::kOk) {
          return code;
        }
        bytes = 0;
      }
      *request.add_operations() = std::move(operation);
      bytes += size;
    }
  }
  return request.operations().empty() ? ExitCode::kOk : Send(std::move(request));
}

v1::Operation EntryWriter::MakeOperation(const std::string& key,
                                         const std::optional<std::string>& value) const {
  const auto name = [&](auto& request) {
    request.set_namespace_(namespace_);
    request.set_key(key);
    request.set_expected_version(Has(key) ? versions_.at(key) : 0);
  };
  v1::Operation operation;
  if (value.has_value()) {
    name(*operation.mutable_put_entry());
    operation.mutable_put_entry()->set_value(*value);
  } else {
    name(*operation.mutable_delete_entry());
  }
  return operation;
}

ExitCode EntryWriter::Send(v1::CommitRequest request) {
  *request.mutable_options() = context_.MakeWriteOptions();
  const Result<v1::CommitResponse> answer = context_.client->Commit(request);
  if (!answer.ok()) {
    return context_.Fail(answer.error());
  }
  for (int i = 0; i < std::min(request.operations_size(), answer->results_size()); ++i) {
    if (const v1::Operation& operation = request.operations(i); operation.has_put_entry()) {
      versions_[operation.put_entry().key()] = answer->results(i).put_entry().version();
    } else {
      versions_.erase(operation.delete_entry().key());
    }
  }
  written_ += request.operations_size();
  return context_.ReportPropagation(answer->header());
}

}  // namespace kvorum::client::cli
