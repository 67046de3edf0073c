#include "kv/client/recipes/transaction.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

namespace cairn::kv::client::recipes {

std::string EscapeName(std::string_view name) {
  return absl::StrReplaceAll(std::string(name), {{"%", "%25"}, {"/", "%2F"}});
}

std::string NumberedKey(std::string_view prefix, std::int64_t number) {
  return fmt::format("{}{:019}", prefix, number);
}

}  // namespace cairn::kv::client::recipes
