#pragma once

#include <string_view>

namespace cairn::kv {

// The etcd release that the server and the programs report as theirs. Clients parse three integers with no
// suffix, and etcd's Go client can reject a server that is more than one minor version behind it.
inline constexpr std::string_view kEtcdVersion = "3.7.0";

// Its major and minor version.
inline constexpr std::string_view kEtcdApiVersion = kEtcdVersion.substr(0, kEtcdVersion.rfind('.'));

}  // namespace cairn::kv
