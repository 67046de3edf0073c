#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <google/protobuf/descriptor.h>

#include <optional>
#include <string>
#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/model/message_writer.h"

namespace cairn::kv::api {

// Converts between protobuf and JSON like etcd's gateway. Responses use proto field names, print 64-bit
// numbers as strings and omit defaults. Requests may also use lowerCamelCase and plain numbers; unknown
// fields are ignored. Thread-safe.

// InvalidArgument if `json` is not a request of `method`.
absl::StatusOr<Bytes> RequestFromJson(const Method& method, std::string_view json);

// Appends the JSON of a response to `out`.
absl::Status AppendResponseJson(const Method& method, const EncodedMessage& response, std::string& out);

// The same for any encoded message.
absl::Status AppendMessageJson(const google::protobuf::Descriptor& type, std::string_view message,
                               std::string& out);
const google::protobuf::Descriptor& ResponseTypeOf(const Method& method);

// Splits a request body into its top-level JSON values.
class JsonValues {
 public:
  explicit JsonValues(std::string_view text) : rest_(text) {}

  // Returns nullopt at the end, and InvalidArgument if the next value cannot be delimited. Does not validate
  // the value's content.
  absl::StatusOr<std::optional<std::string_view>> Next();

  // For a body that arrives in pieces: `text` starts with rest(). While more follows, Next() also returns
  // nullopt in the middle of a value.
  void Continue(std::string_view text, bool more_follows);
  [[nodiscard]] std::string_view rest() const { return rest_; }

 private:
  // Kept between pieces, so that each byte is scanned once.
  struct Scan {
    std::size_t offset = 0;
    std::size_t depth = 0;
    int objects = 0;
    bool in_string = false;
  };

  absl::StatusOr<std::size_t> EndOfBrackets();

  std::string_view rest_;
  Scan scan_;
  bool more_follows_ = false;
};

int HttpStatusOf(absl::StatusCode code);

// The body of an error response, with the fields of both etcd 3.5 and 3.6.
std::string ErrorJson(const absl::Status& status);
// The last line of a stream that ends with an error.
std::string StreamErrorJson(const absl::Status& status);

// Returns `json` without the fields that `message` lacks. etcd's gateway ignores unknown fields but rejects
// unknown enum names. protobuf's parser ignores both or neither, and ignoring an enum name would change the
// request. InvalidArgument if `json` does not fit `message`.
absl::StatusOr<std::string> WithoutUnknownFields(std::string_view json,
                                                 const google::protobuf::Descriptor& message);

}  // namespace cairn::kv::api
