#include "kv/client/recipes/instance.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <nlohmann/json.hpp>

namespace cairn::kv::client::recipes {
namespace {

using Json = nlohmann::json;

constexpr int kJsonDepthMax = 100;  // dump() is recursive.

}  // namespace

absl::StatusOr<std::string> EncodeInstance(const Instance& instance) {
  if (instance.address.empty()) return absl::InvalidArgumentError("the instance has no address");
  std::string value;
  try {
    value = fmt::format(R"({{"Op":0,"Addr":{},"Metadata":{}}})", Json(instance.address).dump(),
                        instance.metadata);
  } catch (const Json::type_error&) {
    return absl::InvalidArgumentError("the instance's address is not UTF-8");
  }
  if (!Json::accept(instance.metadata) || !DecodeInstance(instance.id, value)) {
    return absl::InvalidArgumentError(
        fmt::format("the instance's metadata must be JSON of fewer than {} levels", kJsonDepthMax));
  }
  return value;
}

std::optional<Instance> DecodeInstance(const std::string& id, const std::string& value) {
  bool too_deep = false;
  const auto check_depth = [&](int depth, Json::parse_event_t, Json&) {
    too_deep |= depth > kJsonDepthMax;
    return true;
  };
  const Json record = Json::parse(value, check_depth, /*allow_exceptions=*/false);
  if (too_deep || !record.is_object()) return std::nullopt;
  Instance instance{.id = id};
  // Go matches field names in any case, and ignores the stored Op.
  for (const auto& [name, field] : record.items()) {
    if (absl::EqualsIgnoreCase(name, "Addr") && field.is_string())
      instance.address = field.get<std::string>();
    if (absl::EqualsIgnoreCase(name, "Metadata")) instance.metadata = field.dump();
  }
  if (instance.address.empty()) return std::nullopt;
  return instance;
}

}  // namespace cairn::kv::client::recipes
