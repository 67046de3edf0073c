#include "kv/api/port/http2/request_head.h"

#include <utility>

namespace cairn::kv::api {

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
    return;  // It selects the error's form.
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

}  // namespace cairn::kv::api
