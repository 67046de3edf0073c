#include "kv/api/port/http2/frame_limits.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <utility>

namespace cairn::kv::api {

bool FrameLimits::TokenBucket::TryTake(Clock::time_point now) {
  const std::chrono::duration<double> elapsed = now - std::exchange(refilled, now);
  tokens = std::min(burst, tokens + elapsed.count() * per_second) - 1;
  return tokens >= 0;
}

bool FrameLimits::AllowPing(Clock::time_point now) {
  if (ping_interval_ <= Clock::duration::zero()) return AllowEmptyFrame(now);
  if (last_ping_ && now - *last_ping_ < ping_interval_) ++early_pings_;
  last_ping_ = now;
  return early_pings_ < 3;
}

void FrameLimits::OnResponseSent() {
  last_ping_.reset();
  early_pings_ = 0;
  ++empty_frames_.tokens;
}

namespace {

constexpr std::size_t kWholeHeader = 9;
constexpr std::size_t kTypeOffset = 3;
constexpr char kUnassignedType = 0x7f;

std::uint32_t BigEndianOf(std::string_view bytes) {
  std::uint32_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
  return value;
}

}  // namespace

bool EarlyResetFilter::BeginFrame(std::string_view header) {
  until_header_ = BigEndianOf(header.substr(0, 3));
  const std::uint32_t stream = BigEndianOf(header.substr(5, 4)) & 0x7fffffff;
  if (header[kTypeOffset] == NGHTTP2_HEADERS) highest_stream_ = std::max(highest_stream_, stream);
  return header[kTypeOffset] == NGHTTP2_RST_STREAM && until_header_ == 4 && stream > highest_stream_;
}

std::size_t EarlyResetFilter::Pass(std::string_view bytes, absl::FunctionRef<void(std::string_view)> parse) {
  std::size_t hidden = 0;
  std::size_t unchanged = 0;  // At the front of `bytes`.
  while (until_header_ < bytes.size() - unchanged) {
    unchanged += until_header_;
    until_header_ = 0;
    const std::string_view part = bytes.substr(unchanged, kWholeHeader - header_.size());
    if (part.size() == kWholeHeader && !BeginFrame(part)) {
      unchanged += kWholeHeader;
      continue;
    }
    parse(bytes.substr(0, unchanged));
    bytes.remove_prefix(unchanged + part.size());
    unchanged = 0;
    header_ += part;
    if (header_.size() < kWholeHeader) return hidden;
    if (BeginFrame(header_)) {
      header_[kTypeOffset] = kUnassignedType;
      ++hidden;
    }
    parse(header_);
    header_.clear();
  }
  until_header_ -= bytes.size() - unchanged;
  parse(bytes);
  return hidden;
}

}  // namespace cairn::kv::api
