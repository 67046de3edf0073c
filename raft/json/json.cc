#include "raft/json/json.h"

namespace cairn {

template <typename Json>
Json ParseJson(std::string_view text) {
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}
template nlohmann::json ParseJson(std::string_view);
template nlohmann::ordered_json ParseJson(std::string_view);

bool IsValidJson(std::string_view text) { return nlohmann::json::accept(text); }

template <typename Json>
std::string DumpJson(const Json& json, JsonStyle style) {
  return json.dump(style.indent, ' ', style.ascii, style.invalid_utf8);
}
template std::string DumpJson(const nlohmann::json&, JsonStyle);
template std::string DumpJson(const nlohmann::ordered_json&, JsonStyle);

}  // namespace cairn
