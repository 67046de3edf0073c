#include "kv/api/port/http2/request_head.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <utility>

namespace cairn::kv::api {
namespace {

constexpr std::array<std::string_view, 4> kPseudoFields = {":method", ":path", ":scheme", ":authority"};

bool IsValidField(std::string_view name, std::string_view value) {
  return nghttp2_check_header_name(reinterpret_cast<const std::uint8_t*>(name.data()), name.size()) != 0 &&
         nghttp2_check_header_value(reinterpret_cast<const std::uint8_t*>(value.data()), value.size()) != 0;
}

bool IsOnlyForHttp1(std::string_view name, std::string_view value) {
  return name == "keep-alive" || name == "proxy-connection" || name == "transfer-encoding" ||
         name == "upgrade" || (name == "te" && !value.empty() && value != "trailers");
}

}  // namespace

void RequestHead::Clear() {
  constexpr std::size_t kKeptBytes = 4 << 10;
  text_.clear();
  sizes_.clear();
  if (std::exchange(bytes_, 0) <= kKeptBytes) return;
  text_.shrink_to_fit();
  sizes_.shrink_to_fit();
}

void RequestHead::Add(std::string_view name, std::string_view value) {
  constexpr std::size_t kFieldOverhead = 32;  // RFC 9113 §6.5.2.
  bytes_ += name.size() + value.size() + kFieldOverhead;
  if (too_large() && (name != "content-type" || text_.size() > kMaxBytes))
    return;  // The content type selects the error's form.
  text_.append(name).append(value);
  sizes_.emplace_back(name.size(), value.size());
}

std::string_view RequestHead::Find(std::string_view wanted) const {
  std::string_view found;
  ForEach([&](std::string_view name, std::string_view value) {
    if (name == wanted) found = value;
  });
  return found;
}

bool RequestHead::IsMalformed(Kind kind) const {
  if (too_large()) return false;
  bool malformed = false;
  bool allows_pseudo = kind != Kind::kTrailers;
  std::array<bool, kPseudoFields.size()> seen{};
  ForEach([&](std::string_view name, std::string_view value) {
    malformed |= !IsValidField(name, value);
    if (name.starts_with(':')) {
      const auto index =
          static_cast<std::size_t>(std::ranges::find(kPseudoFields, name) - kPseudoFields.begin());
      malformed |= !allows_pseudo || index == seen.size() || std::exchange(seen[index], true);
    } else {
      allows_pseudo = false;
      malformed |= name == "connection" || (kind == Kind::kHttp && IsOnlyForHttp1(name, value));
    }
  });
  if (malformed || kind != Kind::kHttp || Find(":method") == "CONNECT") return malformed;
  return Find(":method").empty() || Find(":path").empty() || Find(":scheme").empty();
}

}  // namespace cairn::kv::api
