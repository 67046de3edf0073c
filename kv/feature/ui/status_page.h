#pragma once

#include <string_view>

#include "kv/api/port/http/http_exchange.h"

namespace cairn::kv::ui {

struct StatusPageFiles {
  std::string_view html;
  std::string_view css;
  std::string_view js;
};
extern const StatusPageFiles kStatusPage;  // Generated from page/.

// For Backend::pages: serves the static files below /ui, to anybody, and sends a browser there from "/". The
// page fetches its data through the gateway.
bool ServeStatusPage(const api::HttpRequest& request, const api::HttpExchange& exchange);

}  // namespace cairn::kv::ui
