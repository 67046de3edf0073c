#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/model/bytes.h"

namespace cairn::kv {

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
