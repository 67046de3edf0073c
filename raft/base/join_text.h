#pragma once

#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include <string>
#include <string_view>

namespace cairn {

// Formats each item as "{}" does. fmt::join() gives the same text, but compiles fmt's writers again in each
// unit that calls it (docs/internals/architecture.md).
template <typename Range>
std::string JoinText(const Range& items, std::string_view separator) {
  return absl::StrJoin(items, absl::string_view(separator.data(), separator.size()),
                       [](std::string* text, const auto& item) { *text += fmt::format("{}", item); });
}

}  // namespace cairn
