#pragma once

#include <optional>
#include <string_view>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// Where etcd's JSON gateway has the RPCs: below /v3, /v3beta and /v3alpha, which mean the same.

[[nodiscard]] bool IsGatewayPath(std::string_view path);

// Nothing: there is no such path, or no RPC there.
std::optional<MethodIndex> FindGatewayMethod(std::string_view path);

}  // namespace cairn::kv::api
