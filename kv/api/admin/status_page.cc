#include "kv/api/admin/status_page.h"

#include <string>

namespace cairn::kv::api {

std::optional<HttpResponse> StatusPageFile(std::string_view path) {
  // The browser then rejects requests to other origins, and any use of a string as markup.
  static constexpr char kPolicy[] =
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";
  const auto file = [](const std::string& type, std::string_view body) {
    return HttpResponse{.content_type = type + "; charset=utf-8",
                        .body = std::string(body),
                        .headers = {{"Content-Security-Policy", kPolicy},
                                    {"X-Content-Type-Options", "nosniff"},
                                    {"Cache-Control", "no-cache"}}};
  };
  if (path == "/ui" || path == "/ui/") return file("text/html", kStatusPage.html);
  if (path == "/ui/page.css") return file("text/css", kStatusPage.css);
  if (path == "/ui/page.js") return file("text/javascript", kStatusPage.js);
  return std::nullopt;
}

}  // namespace cairn::kv::api
