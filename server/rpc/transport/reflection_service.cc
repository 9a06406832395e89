#include "server/rpc/transport/reflection_service.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>

#include <set>
#include <utility>

#include "absl/strings/str_replace.h"
#include "grpc/health/v1/health.pb.h"
#include "server/base/check.h"

namespace kvorum::rpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using reflection::ServerReflectionRequest;
using reflection::ServerReflectionResponse;

constexpr char kReflectionV1Method[] = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";

// v1 is v1alpha under another name, so one declaration and one handler serve both.
google::protobuf::FileDescriptorProto ReflectionV1File() {
  using google::protobuf::TextFormat;
  google::protobuf::FileDescriptorProto file;
  ServerReflectionRequest::descriptor()->file()->CopyTo(&file);
  std::string text;
  std::ignore = TextFormat::PrintToString(file, &text);
  std::ignore = TextFormat::ParseFromString(absl::StrReplaceAll(text, {{"v1alpha", "v1"}}), &file);
  return file;
}

// `file` and everything it imports, imports last; each once.
void AddWithImports(const FileDescriptor& file, std::set<std::string>& seen,
                    reflection::FileDescriptorResponse& response) {
  if (!seen.emplace(file.name()).second) {
    return;
  }
  google::protobuf::FileDescriptorProto proto;
  file.CopyTo(&proto);
  response.add_file_descriptor_proto(proto.SerializeAsString());
  for (int i = 0; i < file.dependency_count(); ++i) {
    AddWithImports(*file.dependency(i), seen, response);
  }
}

void AnswerFile(const FileDescriptor* file, ServerReflectionResponse& response) {
  if (file == nullptr) {
    response.mutable_error_response()->set_error_code(grpc::StatusCode::NOT_FOUND);
    response.mutable_error_response()->set_error_message("no such file or symbol");
    return;
  }
  std::set<std::string> seen;
  AddWithImports(*file, seen, *response.mutable_file_descriptor_response());
}

const FileDescriptor* FileOfExtension(const DescriptorPool& pool,
                                      const reflection::ExtensionRequest& request) {
  const auto* type = pool.FindMessageTypeByName(request.containing_type());
  const auto* extension =
      type == nullptr ? nullptr : pool.FindExtensionByNumber(type, request.extension_number());
  return extension == nullptr ? nullptr : extension->file();
}

void AnswerExtensionNumbers(const DescriptorPool& pool, const std::string& type_name,
                            ServerReflectionResponse& response) {
  const auto* type = pool.FindMessageTypeByName(type_name);
  if (type == nullptr) {
    AnswerFile(nullptr, response);
    return;
  }
  std::vector<const google::protobuf::FieldDescriptor*> extensions;
  pool.FindAllExtensions(type, &extensions);
  auto& numbers = *response.mutable_all_extension_numbers_response();
  numbers.set_base_type_name(type_name);
  for (const auto* extension : extensions) {
    numbers.add_extension_number(extension->number());
  }
}

}  // namespace

ReflectionService::ReflectionService(std::vector<std::string> services)
    : services_(std::move(services)), pool_(DescriptorPool::generated_pool()) {
  const FileDescriptor* v1_file = pool_.BuildFile(ReflectionV1File());
  KVORUM_CHECK(v1_file != nullptr, "no descriptor for {}", kReflectionV1Method);
  for (const FileDescriptor* file : {grpc::health::v1::HealthCheckRequest::descriptor()->file(),
                                     v1_file, ServerReflectionRequest::descriptor()->file()}) {
    services_.emplace_back(file->service(0)->full_name());
  }
  // The same two steps by which the generated base class has added method 0.
  using Handler =
      grpc::internal::CallbackBidiHandler<ServerReflectionRequest, ServerReflectionResponse>;
  AddMethod(new grpc::internal::RpcServiceMethod(
      kReflectionV1Method, grpc::internal::RpcMethod::BIDI_STREAMING, nullptr));
  MarkMethodCallback(1, new Handler([this](auto* call) { return ServerReflectionInfo(call); }));
}

ServerReflectionResponse ReflectionService::Answer(const ServerReflectionRequest& request) const {
  ServerReflectionResponse response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  switch (request.message_request_case()) {
    case ServerReflectionRequest::kListServices:
      for (const std::string& service : services_) {
        response.mutable_list_services_response()->add_service()->set_name(service);
      }
      break;
    case ServerReflectionRequest::kFileByFilename:
      AnswerFile(pool_.FindFileByName(request.file_by_filename()), response);
      break;
    case ServerReflectionRequest::kFileContainingSymbol:
      AnswerFile(pool_.FindFileContainingSymbol(request.file_containing_symbol()), response);
      break;
    case ServerReflectionRequest::kFileContainingExtension:
      AnswerFile(FileOfExtension(pool_, request.file_containing_extension()), response);
      break;
    case ServerReflectionRequest::kAllExtensionNumbersOfType:
      AnswerExtensionNumbers(pool_, request.all_extension_numbers_of_type(), response);
      break;
    case ServerReflectionRequest::MESSAGE_REQUEST_NOT_SET:
      response.mutable_error_response()->set_error_code(grpc::StatusCode::INVALID_ARGUMENT);
      response.mutable_error_response()->set_error_message("message_request is missing");
      break;
  }
  return response;
}

// One tool's conversation: question, answer, question … Owns itself until OnDone.
class ReflectionService::Reactor final
    : public grpc::ServerBidiReactor<ServerReflectionRequest, ServerReflectionResponse> {
 public:
  explicit Reactor(const ReflectionService& service) : service_(service) { StartRead(&request_); }

  void OnReadDone(bool ok) override {
    if (!ok) {
      Finish(grpc::Status::OK);
      return;
    }
    response_ = service_.Answer(request_);
    StartWrite(&response_);
  }

  void OnWriteDone(bool ok) override {
    if (!ok) {
      Finish(grpc::Status::CANCELLED);
      return;
    }
    StartRead(&request_);
  }

  void OnDone() override { delete this; }

 private:
  const ReflectionService& service_;
  ServerReflectionRequest request_;
  ServerReflectionResponse response_;
};

grpc::ServerBidiReactor<ServerReflectionRequest, ServerReflectionResponse>*
ReflectionService::ServerReflectionInfo(grpc::CallbackServerContext*) {
  return new Reactor(*this);
}

}  // namespace kvorum::rpc
