#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <google/protobuf/descriptor.h>
#include <grpcpp/support/byte_buffer.h>

#include <optional>
#include <string>
#include <string_view>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// Between the messages of an RPC and their JSON, as etcd's gateway has it: proto names in answers, 64-bit
// numbers as strings, defaults left out; requests may also use lowerCamelCase and plain numbers, and members
// that nobody knows are ignored. Thread-safe.

// InvalidArgument if `json` is not such a message.
absl::StatusOr<grpc::ByteBuffer> RequestFromJson(MethodIndex method, std::string_view json);

// Appends the JSON of an answer to `out`.
absl::Status AppendAnswerJson(MethodIndex method, grpc::ByteBuffer answer, std::string& out);

// The same for any encoded message.
absl::Status AppendMessageJson(const google::protobuf::Descriptor& type, std::string_view message,
                               std::string& out);
const google::protobuf::Descriptor& AnswerTypeOf(MethodIndex method);

// The JSON values of a request's body, one after the other.
class JsonValues {
 public:
  explicit JsonValues(std::string_view text) : rest_(text) {}

  // Nothing at the end. InvalidArgument if what follows does not begin or not end as a value; its inside is
  // not looked at.
  absl::StatusOr<std::optional<std::string_view>> Next();

 private:
  std::string_view rest_;
};

int HttpStatusOf(absl::StatusCode code);

// The body of a refusal: both what etcd 3.5 and what 3.6 has.
std::string ErrorJson(const absl::Status& status);
// The last line of a stream that ends with an error.
std::string StreamErrorJson(const absl::Status& status);

}  // namespace cairn::kv::api
