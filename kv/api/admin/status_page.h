#pragma once

#include <optional>
#include <string_view>

#include "kv/api/port/http/http_message.h"

namespace cairn::kv::api {

struct StatusPageFiles {
  std::string_view html;
  std::string_view css;
  std::string_view js;
};
extern const StatusPageFiles kStatusPage;  // Generated from ui/.

// The status page's static file at `path`, if any. The page fetches its data through the gateway.
std::optional<HttpResponse> StatusPageFile(std::string_view path);

// A redirect to the page, if a browser navigates to "/". Other clients get etcd's 404 there.
std::optional<HttpResponse> StatusPageRedirect(const HttpRequest& request);

}  // namespace cairn::kv::api
