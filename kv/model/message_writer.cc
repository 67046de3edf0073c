#include "kv/model/message_writer.h"

#include <algorithm>
#include <utility>

#include "kv/model/wire.h"

namespace cairn::kv {
namespace {

// A buffer of this size is sealed instead of being reallocated.
constexpr std::size_t kLargeText = 256 << 10;

std::string HeadOf(std::uint32_t field, std::size_t bytes) {
  std::string head;
  wire::AppendTag(head, field, wire::Type::kBytes);
  wire::AppendVarint(head, bytes);
  return head;
}

}  // namespace

void MessageWriter::Int(std::uint32_t field, std::int64_t value) { wire::AppendInt(text_, field, value); }

void MessageWriter::Message(std::uint32_t field, std::string_view encoded) {
  Append(HeadOf(field, encoded.size()));
  Append(encoded);
}

void MessageWriter::Message(std::uint32_t field, Bytes encoded) {
  Append(HeadOf(field, encoded.view.size()));
  Append(std::move(encoded));
}

void MessageWriter::Message(std::uint32_t field, EncodedMessage inner) {
  std::size_t bytes = 0;
  for (const Bytes& piece : inner) bytes += piece.view.size();
  Append(HeadOf(field, bytes));
  for (Bytes& piece : inner) Append(std::move(piece));
}

void MessageWriter::Message(std::uint32_t field, MessageWriter&& inner) {
  Append(HeadOf(field, inner.bytes()));
  if (inner.bytes_ == 0) {
    Append(inner.text_);
    return;
  }
  CloseText();
  inner.CloseText();
  bytes_ += inner.bytes_;
  file_bytes_ += inner.file_bytes_;
  for (Bytes& piece : inner.pieces_) pieces_.push_back(std::move(piece));
  if (inner.dropped()) Drop();
}

absl::Status MessageWriter::Relocate(absl::FunctionRef<absl::Status(EncodedMessage&)> move) {
  CloseText();
  absl::Status status = move(pieces_);
  file_bytes_ = bytes_ - MemoryBytesOf(pieces_);
  return status;
}

void MessageWriter::Drop() {
  keep_bytes_ = 0;
  CloseText();
}

void MessageWriter::Expect(std::size_t bytes) {
  if (text_.size() < kLargeText) text_.reserve(text_.size() + std::min(bytes, 4 * kLargeText));
}

// Field prefixes also pass through here: with equal-sized fields, it is the prefix that overflows the buffer.
void MessageWriter::Append(std::string_view text) {
  if (text_.size() >= kLargeText && text.size() > text_.capacity() - text_.size()) CloseText();
  text_.append(text);
}

void MessageWriter::Append(Bytes piece) {
  if (piece.view.size() < pin_bytes_) return Append(piece.view);
  CloseText();
  bytes_ += piece.view.size();
  if (piece.in_file) file_bytes_ += piece.view.size();
  pieces_.push_back(std::move(piece));
}

void MessageWriter::CloseText() {
  bytes_ += text_.size();
  if (!text_.empty()) pieces_.push_back(Bytes::Own(std::exchange(text_, {})));
  if (dropped()) pieces_.clear();
}

EncodedMessage MessageWriter::Finish() && {
  CloseText();
  return std::move(pieces_);
}

std::string Flatten(const EncodedMessage& message) {
  std::string out;
  for (const Bytes& piece : message) out.append(piece.view);
  return out;
}

}  // namespace cairn::kv
