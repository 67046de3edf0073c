#include "kv/api/gateway/gateway_json_stream.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "kv/api/gateway/gateway_json.h"
#include "kv/api/protocol/wire.h"
#include "kv/model/wire.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using google::protobuf::FieldDescriptor;

absl::Status MalformedResponse() { return absl::InternalError("the response is not an encoded message"); }

}  // namespace

JsonStream::JsonStream(const google::protobuf::Descriptor& type, EncodedMessage message,
                       std::size_t piece_bytes)
    : piece_bytes_(piece_bytes), parts_(std::move(message)) {
  open_.push_back({.type = &type, .end = SizeOf(parts_)});
}

absl::Status JsonStream::AppendPiece(std::string& out) {
  const std::size_t end = out.size() + piece_bytes_;
  if (!std::exchange(begun_, true)) out += '{';
  while (!done() && out.size() < end) CAIRN_RETURN_IF_ERROR(Step(out));
  return absl::OkStatus();
}

absl::Status JsonStream::Step(std::string& out) {
  if (base64_left_ > 0) {
    AppendBase64(out);
    return absl::OkStatus();
  }
  const OpenMessage& message = open_.back();
  if (!head_ && position_ == message.end) {
    out += message.last_field != nullptr && message.last_field->is_repeated() ? "]}" : "}";
    open_.pop_back();
    return absl::OkStatus();
  }
  if (!head_) CAIRN_RETURN_IF_ERROR(ReadHead());
  const FieldDescriptor* const field = message.type->FindFieldByNumber(head_->number);
  const std::size_t length = head_->length;
  const bool is_message = field != nullptr && field->type() == FieldDescriptor::TYPE_MESSAGE;
  const bool is_bytes = field != nullptr && field->type() == FieldDescriptor::TYPE_BYTES;
  if (length <= piece_bytes_ || (!is_message && !is_bytes)) return AppendSmallFields(field, out);
  head_.reset();
  BeginValue(*field, out);
  if (is_message) {
    out += '{';
    open_.push_back({.type = field->message_type(), .end = position_ + length});
  } else {
    out += '"';
    base64_left_ = length;
  }
  return absl::OkStatus();
}

// Converts the next field, or some elements of a repeated one, as a message that has nothing else.
absl::Status JsonStream::AppendSmallFields(const FieldDescriptor* field, std::string& out) {
  const OpenMessage& message = open_.back();
  const bool repeated = field != nullptr && field->is_repeated();
  std::string encoded;
  do {
    encoded += head_->encoded;
    Read(head_->length, encoded);
    head_.reset();
    if (!repeated || position_ == message.end || encoded.size() >= piece_bytes_) break;
    CAIRN_RETURN_IF_ERROR(ReadHead());
  } while (head_->number == field->number() && head_->length <= piece_bytes_);
  if (field == nullptr) return absl::OkStatus();
  std::string json;
  CAIRN_RETURN_IF_ERROR(AppendMessageJson(*message.type, encoded, json));
  const std::size_t colon = json.find(':');
  if (colon == std::string::npos) return absl::OkStatus();  // A default value.
  const std::size_t brackets = repeated ? 1 : 0;
  const std::size_t begin = colon + 1 + brackets;
  BeginValue(*field, out);
  out.append(json, begin, json.size() - 1 - brackets - begin);
  return absl::OkStatus();
}

void JsonStream::AppendBase64(std::string& out) {
  // A multiple of three has no padding.
  const std::size_t bytes = std::min(base64_left_, (piece_bytes_ / 4 + 1) * 3);
  std::string raw;
  Read(bytes, raw);
  out += absl::Base64Escape(raw);
  base64_left_ -= bytes;
  if (base64_left_ == 0) out += '"';
}

void JsonStream::BeginValue(const FieldDescriptor& field, std::string& out) {
  const FieldDescriptor* const last = std::exchange(open_.back().last_field, &field);
  if (last == &field && field.is_repeated()) {
    out += ',';
    return;
  }
  if (last != nullptr) out += last->is_repeated() ? "]," : ",";
  out += '"';
  out.append(field.name().data(), field.name().size());
  out += field.is_repeated() ? "\":[" : "\":";
}

absl::Status JsonStream::ReadHead() {
  FieldHead head;
  const std::optional<std::uint64_t> tag = ReadVarint(head.encoded);
  if (!tag) return MalformedResponse();
  head.number = static_cast<int>(*tag >> 3);
  const auto type = static_cast<wire::Type>(*tag & 7);
  if (type == wire::Type::kVarint || type == wire::Type::kBytes) {
    const std::optional<std::uint64_t> value = ReadVarint(head.encoded);
    if (!value) return MalformedResponse();
    if (type == wire::Type::kBytes) head.length = *value;
  } else if (type == wire::Type::kFixed64 || type == wire::Type::kFixed32) {
    head.length = type == wire::Type::kFixed64 ? 8 : 4;
  } else {
    return MalformedResponse();
  }
  if (head.length > open_.back().end - position_) return MalformedResponse();
  head_ = std::move(head);
  return absl::OkStatus();
}

std::optional<std::uint64_t> JsonStream::ReadVarint(std::string& encoded) {
  constexpr std::size_t kMaxVarintBytes = 10;
  const std::size_t begin = encoded.size();
  do {
    if (position_ == open_.back().end || encoded.size() - begin == kMaxVarintBytes) return std::nullopt;
    Read(1, encoded);
  } while ((encoded.back() & 0x80) != 0);
  std::string_view varint = std::string_view(encoded).substr(begin);
  return wire::TakeVarint(varint);
}

// REQUIRES: at least `bytes` remain.
void JsonStream::Read(std::size_t bytes, std::string& out) {
  position_ += bytes;
  while (bytes > 0) {
    const std::string_view part = parts_[part_].view;
    const std::size_t some = std::min(bytes, part.size() - offset_);
    out.append(part, offset_, some);
    bytes -= some;
    offset_ += some;
    if (offset_ < part.size()) break;
    ++part_;
    offset_ = 0;
  }
}

}  // namespace cairn::kv::api
