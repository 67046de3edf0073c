#pragma once

#include <string>
#include <vector>

#include "kv/api/http/http_request.h"

namespace cairn::kv::api {

// What browsers may do here, as etcd's --host-whitelist and --cors say. Both are lists of exact texts; "*"
// among them is anything.
struct HttpAccess {
  std::vector<std::string> hosts = {"*"};    // Names or addresses, without ports.
  std::vector<std::string> origins = {"*"};  // As in http://example.com:8080.

  // Whether the request calls us by a name that we have. A page whose own name was made to mean this machine
  // (DNS rebinding, CVE-2018-5702) calls us by that one.
  [[nodiscard]] bool AllowsHost(const HttpRequest& request) const;

  // Whose pages may read the answer, for Access-Control-Allow-Origin. Empty: nobody's but ours.
  [[nodiscard]] std::string AllowedOrigin(const HttpRequest& request) const;
};

}  // namespace cairn::kv::api
