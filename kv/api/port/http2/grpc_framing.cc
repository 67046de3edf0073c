#include "kv/api/port/http2/grpc_framing.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {

bool IsGrpcContentType(std::string_view content_type) {
  return content_type.substr(0, content_type.find_first_of("+;")) == "application/grpc";
}

std::optional<std::chrono::nanoseconds> ParseGrpcTimeout(std::string_view text) {
  constexpr std::string_view kUnits = "numSMH";
  constexpr std::array<std::uint64_t, 6> kNanoseconds = {
      1, 1'000, 1'000'000, 1'000'000'000, 60'000'000'000, 3'600'000'000'000};
  constexpr std::uint64_t kTenYears = kNanoseconds.back() * 24 * 3650;
  if (text.empty()) return std::nullopt;
  const std::size_t unit = kUnits.find(text.back());
  std::uint64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), &text.back(), count);
  if (unit == std::string_view::npos || error != std::errc() || end != &text.back()) return std::nullopt;
  return std::chrono::nanoseconds(std::min(count, kTenYears / kNanoseconds[unit]) * kNanoseconds[unit]);
}

std::string EncodeGrpcMessage(std::string_view text) {
  constexpr std::size_t kMaxEncodedBytes = 7 << 10;  // gRPC for C++ and Java accept 8 KiB in all.
  std::string encoded;
  for (std::size_t i = 0; i < text.size() && encoded.size() < kMaxEncodedBytes; ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    // A field value must not begin or end with a space.
    const bool inner_space =
        c == ' ' && i > 0 && i + 1 < text.size() && encoded.size() + 1 < kMaxEncodedBytes;
    if (inner_space || (c > ' ' && c <= '~' && c != '%')) {
      encoded += text[i];
    } else {
      encoded += fmt::format("%{:02X}", c);
    }
  }
  return encoded;
}

std::string MessagePrefix(std::size_t message_bytes) {
  CAIRN_ASSERT(message_bytes >> 32 == 0, "a message of {} bytes", message_bytes);
  const auto byte = [message_bytes](int shift) { return static_cast<char>(message_bytes >> shift); };
  return {'\0', byte(24), byte(16), byte(8), byte(0)};
}

void MessageReader::Append(std::string_view bytes) {
  if (taken_ >= buffered()) buffer_.erase(0, std::exchange(taken_, 0));
  buffer_ += bytes;
}

void MessageReader::Clear() {
  std::string().swap(buffer_);
  taken_ = 0;
}

std::optional<MessageReader::Prefix> MessageReader::prefix() const {
  if (buffered() < kMessagePrefixBytes) return std::nullopt;
  Prefix next{.flags = static_cast<std::uint8_t>(buffer_[taken_]), .bytes = 0};
  for (std::size_t i = 1; i < kMessagePrefixBytes; ++i)
    next.bytes = next.bytes << 8 | static_cast<std::uint8_t>(buffer_[taken_ + i]);
  return next;
}

std::size_t MessageReader::missing() const {
  const std::optional<Prefix> next = prefix();
  const std::size_t needed = kMessagePrefixBytes + (next ? next->bytes : 0);
  return needed - std::min(needed, buffered());
}

std::string_view MessageReader::Peek() const {
  CAIRN_ASSERT(missing() == 0, "{} bytes are missing", missing());
  return std::string_view(buffer_).substr(taken_ + kMessagePrefixBytes, prefix().value_or(Prefix{}).bytes);
}

Bytes MessageReader::Take() {
  const std::string_view message = Peek();
  taken_ += kMessagePrefixBytes + message.size();
  // Budgets count a message's size, so it must not keep a much larger buffer.
  const bool takes_buffer = buffered() == 0 && capacity() <= message.size() + message.size() / 8 + 64;
  Bytes taken = Bytes::Own(takes_buffer ? std::exchange(buffer_, {}) : std::string(message));
  taken.view.remove_prefix(taken.view.size() - message.size());
  if (takes_buffer || buffered() == 0) Clear();
  return taken;
}

}  // namespace cairn::kv::api
