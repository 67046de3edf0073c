#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv {

// Appends a message for each entry of etcd's --feature-gates: a notice if cairn does not need the gate, a
// warning if it cannot honour it. None is an error, because ignoring a gate endangers no data.
void ExplainFeatureGates(std::string_view list, std::vector<std::string>& notices,
                         std::vector<std::string>& warnings);

}  // namespace cairn::kv
