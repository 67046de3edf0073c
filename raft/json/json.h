#pragma once

// nlohmann's parser and serializer, compiled once for nlohmann::json and nlohmann::ordered_json. Calling
// parse() and dump() directly costs each unit about ten seconds of compilation
// (docs/internals/architecture.md).

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace cairn {

// Returns a value that is_discarded() if the text is not JSON.
template <typename Json = nlohmann::json>
Json ParseJson(std::string_view text);

// Checks the text without building its value.
bool IsValidJson(std::string_view text);

struct JsonStyle {
  int indent = -1;  // Negative: one line.
  bool ascii = false;
  // By default U+FFFD, so that a binary key or a corrupt response is reported instead of ending the program.
  nlohmann::json::error_handler_t invalid_utf8 = nlohmann::json::error_handler_t::replace;
};

template <typename Json>
std::string DumpJson(const Json& json, JsonStyle style = {});

}  // namespace cairn
