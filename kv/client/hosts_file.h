#pragma once

#include <istream>
#include <string_view>

namespace cairn::kv::client {

// Whether `hosts`, in the format of /etc/hosts, has `name` as a host name or alias. Case is ignored.
bool ListsHost(std::istream& hosts, std::string_view name);

}  // namespace cairn::kv::client
