#include "kv/feature/ui/status_page.h"

#include <optional>
#include <string>
#include <utility>

namespace cairn::kv::ui {
namespace {

std::optional<api::HttpResponse> StatusPageFile(std::string_view path) {
  // The browser then rejects requests to other origins, and any use of a string as markup.
  static constexpr char kPolicy[] =
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";
  const auto file = [](const std::string& type, std::string_view body) {
    return api::HttpResponse{.content_type = type + "; charset=utf-8",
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

// Other clients than browsers get etcd's 404 at "/".
std::optional<api::HttpResponse> StatusPageRedirect(const api::HttpRequest& request) {
  if (request.path != "/" || request.method != "GET") return std::nullopt;
  // Neither header suffices: Java's HTTP client asks for HTML, and PowerShell calls itself Mozilla.
  // Browsers send Sec-Fetch-Dest only over TLS or to localhost.
  if (!request.Header("accept").starts_with("text/html") ||
      !request.Header("user-agent").starts_with("Mozilla/"))
    return std::nullopt;
  return api::HttpResponse{
      .status = 302, .body = "", .headers = {{"Location", "/ui"}, {"Cache-Control", "no-store"}}};
}

}  // namespace

bool ServeStatusPage(const api::HttpRequest& request, const api::HttpExchange& exchange) {
  std::optional<api::HttpResponse> response = StatusPageRedirect(request);
  if (!response) response = StatusPageFile(request.path);
  if (!response || request.method == "OPTIONS") return false;
  if (request.method != "GET")
    response =
        api::HttpResponse{.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET"}}};
  exchange.Respond(*std::move(response));
  return true;
}

}  // namespace cairn::kv::ui
