#pragma once

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <memory>
#include <string>

namespace kvorum::client::testing {

// Text that tries to inject a new line and terminal escape sequences.
inline constexpr char kHostileText[] =
    "x\nFORGED \x1b[2K\x1b]0;owned\x07\r\xc2\x9b"
    "31m\x7f \"\xe2\x80\xae";

// Responds to every method of every service, with kHostileText wherever text is allowed. Owned by a
// test. Thread-safe.
class HostileController : public grpc::CallbackGenericService {
 public:
  // `variant` chooses the values of enums.
  explicit HostileController(int variant) : variant_(variant) {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterCallbackGenericService(this);
    server_ = builder.BuildAndStart();
    endpoint_ = fmt::format("127.0.0.1:{}", port);
  }
  ~HostileController() override { server_->Shutdown(std::chrono::system_clock::now()); }

  const std::string& endpoint() const { return endpoint_; }

  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* call) override {
    return new Answer(ResponseTo(call->method()));
  }

 private:
  using Message = google::protobuf::Message;
  using Field = google::protobuf::FieldDescriptor;

  class Answer : public grpc::ServerGenericBidiReactor {
   public:
    explicit Answer(const std::string& bytes) {
      const grpc::Slice slice(bytes);
      response_ = grpc::ByteBuffer(&slice, 1);
      StartRead(&request_);
    }
    void OnReadDone(bool) override {
      StartWriteAndFinish(&response_, grpc::WriteOptions(), grpc::Status::OK);
    }
    void OnDone() override { delete this; }

   private:
    grpc::ByteBuffer request_;
    grpc::ByteBuffer response_;
  };

  // Returns the response to `method`, such as "/kvorum.v1.TopicService/ListTopics".
  std::string ResponseTo(std::string method) const {
    method.erase(0, 1);
    method[method.find('/')] = '.';
    const auto* found =
        google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(method);
    google::protobuf::DynamicMessageFactory factory;
    const std::unique_ptr<Message> response(factory.GetPrototype(found->output_type())->New());
    Fill(*response, 0);
    return response->SerializeAsString();
  }

  void Fill(Message& message, int depth) const {
    constexpr int kMaxDepth = 6;
    const auto* type = message.GetDescriptor();
    for (int i = 0; depth < kMaxDepth && i < type->field_count(); ++i) {
      const Field& field = *type->field(i);
      // Fields that redirect the client or announce more pages stay unset, because the test has one
      // controller and must terminate. A `code` signals a failure, so only odd variants set it.
      const bool leads_on =
          field.name().find("endpoint") != std::string::npos && type->name() != "BrokerInfo";
      if (leads_on || field.name() == "next_page_token" ||
          (field.name() == "code" && variant_ % 2 == 0)) {
        continue;
      }
      SetField(message, field, depth);
    }
  }

  void SetField(Message& message, const Field& field, int depth) const {
    const google::protobuf::Reflection& reflection = *message.GetReflection();
    switch (field.cpp_type()) {
      case Field::CPPTYPE_STRING:
        field.is_repeated() ? reflection.AddString(&message, &field, kHostileText)
                            : reflection.SetString(&message, &field, kHostileText);
        break;
      case Field::CPPTYPE_MESSAGE:
        Fill(*(field.is_repeated() ? reflection.AddMessage(&message, &field)
                                   : reflection.MutableMessage(&message, &field)),
             depth + 1);
        break;
      case Field::CPPTYPE_ENUM: {
        const int number =
            field.enum_type()->value(variant_ % field.enum_type()->value_count())->number();
        field.is_repeated() ? reflection.AddEnumValue(&message, &field, number)
                            : reflection.SetEnumValue(&message, &field, number);
        break;
      }
      case Field::CPPTYPE_INT32:
        field.is_repeated() ? reflection.AddInt32(&message, &field, 1)
                            : reflection.SetInt32(&message, &field, 1);
        break;
      case Field::CPPTYPE_BOOL:
        if (!field.is_repeated()) {
          reflection.SetBool(&message, &field, variant_ % 2 == 1);
        }
        break;
      default:
        break;
    }
  }

  const int variant_;
  std::string endpoint_;
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace kvorum::client::testing
