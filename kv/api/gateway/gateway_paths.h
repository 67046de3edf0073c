#pragma once

#include <optional>
#include <string_view>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// Whether `path` is below one of the gateway's equivalent prefixes: /v3, /v3beta and /v3alpha.

[[nodiscard]] bool IsGatewayPath(std::string_view path);

// The RPC served at `path`, if any.
std::optional<MethodIndex> FindGatewayMethod(std::string_view path);

}  // namespace cairn::kv::api
