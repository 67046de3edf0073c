#include "kv/model/message_writer.h"

#include <algorithm>
#include <utility>

#include "kv/model/wire.h"

namespace cairn::kv {
namespace {

// A buffer of this size is sealed instead of being reallocated.
constexpr std::size_t kLargeBuffer = 256 << 10;

std::string FieldPrefix(std::uint32_t field, std::size_t bytes) {
  std::string head;
  wire::AppendTag(head, field, wire::Type::kBytes);
  wire::AppendVarint(head, bytes);
  return head;
}

}  // namespace

void MessageWriter::Int(std::uint32_t field, std::int64_t value) { wire::AppendInt(buffer_, field, value); }

void MessageWriter::Message(std::uint32_t field, std::string_view encoded) {
  Append(FieldPrefix(field, encoded.size()));
  Append(encoded);
}

void MessageWriter::Message(std::uint32_t field, Bytes encoded) {
  Append(FieldPrefix(field, encoded.view.size()));
  Append(std::move(encoded));
}

void MessageWriter::Message(std::uint32_t field, EncodedMessage inner) {
  std::size_t bytes = 0;
  for (const Bytes& piece : inner) bytes += piece.view.size();
  Append(FieldPrefix(field, bytes));
  for (Bytes& piece : inner) Append(std::move(piece));
}

void MessageWriter::Message(std::uint32_t field, MessageWriter&& inner) {
  Append(FieldPrefix(field, inner.bytes()));
  if (inner.bytes_ == 0) {
    Append(inner.buffer_);
    return;
  }
  SealBuffer();
  inner.SealBuffer();
  bytes_ += inner.bytes_;
  file_bytes_ += inner.file_bytes_;
  for (Bytes& piece : inner.pieces_) pieces_.push_back(std::move(piece));
  if (inner.dropped()) Drop();
}

absl::Status MessageWriter::Relocate(absl::FunctionRef<absl::Status(EncodedMessage&)> move) {
  SealBuffer();
  absl::Status status = move(pieces_);
  file_bytes_ = bytes_ - MemoryBytesOf(pieces_);
  return status;
}

void MessageWriter::Drop() {
  keep_bytes_ = 0;
  SealBuffer();
}

void MessageWriter::Reserve(std::size_t bytes) {
  if (buffer_.size() < kLargeBuffer) buffer_.reserve(buffer_.size() + std::min(bytes, 4 * kLargeBuffer));
}

// Field prefixes also pass through here: with equal-sized fields, it is the prefix that overflows the buffer.
void MessageWriter::Append(std::string_view text) {
  if (buffer_.size() >= kLargeBuffer && text.size() > buffer_.capacity() - buffer_.size()) SealBuffer();
  buffer_.append(text);
}

void MessageWriter::Append(Bytes piece) {
  if (piece.view.size() < pin_bytes_) return Append(piece.view);
  SealBuffer();
  bytes_ += piece.view.size();
  if (piece.in_file) file_bytes_ += piece.view.size();
  pieces_.push_back(std::move(piece));
}

void MessageWriter::SealBuffer() {
  bytes_ += buffer_.size();
  if (!buffer_.empty()) pieces_.push_back(Bytes::Own(std::exchange(buffer_, {})));
  if (dropped()) pieces_.clear();
}

EncodedMessage MessageWriter::Finish() && {
  SealBuffer();
  return std::move(pieces_);
}

std::string Flatten(const EncodedMessage& message) {
  std::string out;
  for (const Bytes& piece : message) out.append(piece.view);
  return out;
}

}  // namespace cairn::kv
