#pragma once

#include <string>
#include <vector>

#include "kv/api/port/http/http_request.h"

namespace cairn::kv::api {

// The browser access policy of --host-whitelist and --cors. Entries match exactly; "*" matches anything. Any
// thread may read it.
struct HttpAccess {
  std::vector<std::string> hosts = {"*"};    // Names or addresses, without ports.
  std::vector<std::string> origins = {"*"};  // As in http://example.com:8080.

  // Checks the Host header, to prevent DNS rebinding (CVE-2018-5702).
  [[nodiscard]] bool AllowsHost(const HttpRequest& request) const;

  // The value of Access-Control-Allow-Origin; empty if the origin is not allowed.
  [[nodiscard]] std::string AllowedOrigin(const HttpRequest& request) const;
  // Whether the request has no origin, an allowed one, or that of this server.
  [[nodiscard]] bool AllowsOrigin(const HttpRequest& request) const;
};

}  // namespace cairn::kv::api
