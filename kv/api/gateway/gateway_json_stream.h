#pragma once

#include <absl/status/status.h>
#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/model/message_writer.h"

namespace cairn::kv::api {

// Converts an encoded message of any size to JSON piece by piece, in bounded memory and time per piece. The
// text is that of AppendMessageJson(), which converts the small fields. One thread at a time.
class JsonStream {
 public:
  // A piece has at least `piece_bytes`, unless it is the last, and a few times that at most.
  // REQUIRES: the elements of a repeated field are adjacent in `message`.
  JsonStream(const google::protobuf::Descriptor& type, EncodedMessage message, std::size_t piece_bytes);

  [[nodiscard]] bool begun() const { return begun_; }
  [[nodiscard]] bool done() const { return open_.empty(); }
  // Appends the next piece. An error is final. REQUIRES: !done().
  absl::Status AppendPiece(std::string& out);

 private:
  // A message whose closing brace has not been written.
  struct OpenMessage {
    const google::protobuf::Descriptor* type;
    std::size_t end;
    const google::protobuf::FieldDescriptor* last_field = nullptr;
  };
  struct FieldHead {
    int number = 0;
    std::string encoded;     // With the value, if that is a varint.
    std::size_t length = 0;  // Bytes that follow the head.
  };

  absl::Status Step(std::string& out);
  absl::Status AppendSmallFields(const google::protobuf::FieldDescriptor* field, std::string& out);
  void AppendBase64(std::string& out);
  void BeginValue(const google::protobuf::FieldDescriptor& field, std::string& out);
  absl::Status ReadHead();
  std::optional<std::uint64_t> ReadVarint(std::string& encoded);
  void Read(std::size_t bytes, std::string& out);

  const std::size_t piece_bytes_;
  EncodedMessage parts_;
  std::size_t part_ = 0;
  std::size_t offset_ = 0;    // In that part.
  std::size_t position_ = 0;  // In the message.
  bool begun_ = false;
  std::vector<OpenMessage> open_;  // The outermost first.
  std::optional<FieldHead> head_;  // Read, and not converted yet.
  std::size_t base64_left_ = 0;    // Unconverted bytes of a large bytes field.
};

}  // namespace cairn::kv::api
