#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

namespace cairn::jepsen::report {

// Lenient JSON accessors: a field of the wrong type counts as absent, so that a bad informational field does
// not prevent the report.

inline std::string TextOf(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  return field != json.end() && field->is_string() ? field->get<std::string>() : "";
}

inline std::optional<std::int64_t> IntegerOf(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  if (field == json.end() || !field->is_number_integer()) return std::nullopt;
  return field->get<std::int64_t>();
}

inline nlohmann::json ArrayOf(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  return field != json.end() && field->is_array() ? *field : nlohmann::json::array();
}

}  // namespace cairn::jepsen::report
