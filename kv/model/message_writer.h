#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kv {

// A piece of an encoded message. `owner` keeps `view` alive, and is null for static data.
struct Bytes {
  std::shared_ptr<const void> owner;
  std::string_view view;
  bool in_file = false;  // A mapping of a temporary file, which no memory budget counts.

  static Bytes Own(std::string bytes) {
    auto owner = std::make_shared<const std::string>(std::move(bytes));
    const std::string_view view = *owner;
    return {.owner = std::move(owner), .view = view};
  }
};

// An encoded protobuf message in pieces, so that records can be sent without copying.
using EncodedMessage = std::vector<Bytes>;

// The size of the pieces that are not in a file.
inline std::size_t MemoryBytesOf(const EncodedMessage& message) {
  std::size_t bytes = 0;
  for (const Bytes& piece : message) bytes += piece.in_file ? 0 : piece.view.size();
  return bytes;
}

// Builds an encoded protobuf message in pieces: small fields are copied into a buffer, large ones are
// referenced. A large message is never contiguous or reallocated. Fields appear in call order.
class MessageWriter {
 public:
  // Owned pieces of at least `pin_bytes` are referenced. A message larger than `keep_bytes` is only measured.
  explicit MessageWriter(std::size_t pin_bytes = 16 << 10, std::size_t keep_bytes = SIZE_MAX)
      : pin_bytes_(pin_bytes), keep_bytes_(keep_bytes) {}

  void Int(std::uint32_t field, std::int64_t value);            // Zero is left out.
  void Message(std::uint32_t field, std::string_view encoded);  // Copied; written even if empty.
  void Message(std::uint32_t field, Bytes encoded);             // Referenced if large.
  void Message(std::uint32_t field, MessageWriter&& inner);     // Dropped if `inner` is.
  void Message(std::uint32_t field, EncodedMessage inner);      // Large pieces are referenced.

  // Lets `move` replace the pieces so far with others that have the same bytes.
  absl::Status Relocate(absl::FunctionRef<absl::Status(EncodedMessage&)> move);
  // From now on the message is only measured.
  void Drop();

  // Reserves space for about `bytes` more.
  void Reserve(std::size_t bytes);

  [[nodiscard]] std::size_t bytes() const { return bytes_ + buffer_.size(); }
  [[nodiscard]] std::size_t memory_bytes() const { return bytes() - file_bytes_; }
  [[nodiscard]] std::size_t pin_bytes() const { return pin_bytes_; }
  [[nodiscard]] bool dropped() const { return bytes() > keep_bytes_; }
  [[nodiscard]] EncodedMessage Finish() &&;  // Empty if dropped().

 private:
  void Append(std::string_view text);
  void Append(Bytes piece);
  void SealBuffer();

  std::size_t pin_bytes_;
  std::size_t keep_bytes_;
  EncodedMessage pieces_;
  std::size_t bytes_ = 0;       // In `pieces_`, or dropped.
  std::size_t file_bytes_ = 0;  // The part of bytes_ that is in files.
  std::string buffer_;          // The bytes after `pieces_`.
};

// The whole message in one string.
std::string Flatten(const EncodedMessage& message);

}  // namespace cairn::kv
