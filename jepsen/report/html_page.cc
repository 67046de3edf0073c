#include "jepsen/report/html_page.h"

#include <absl/strings/escaping.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "raft/base/assert.h"
#include "raft/json/json.h"

namespace cairn::jepsen::report {
namespace {

std::string EscapeHtml(std::string_view text) {
  std::string escaped;
  for (const char letter : text) {
    switch (letter) {
      case '&':
        escaped += "&amp;";
        break;
      case '<':
        escaped += "&lt;";
        break;
      case '>':
        escaped += "&gt;";
        break;
      case '"':
        escaped += "&quot;";
        break;
      default:
        escaped += letter;
    }
  }
  return escaped;
}

// Escapes '<' so that the JSON cannot close its <script>. It occurs only in strings, where \u003c is equal.
std::string JsonForScript(const nlohmann::ordered_json& data) {
  std::string embedded;
  for (const char letter : DumpJson(data)) {
    if (letter == '<') {
      embedded += "\\u003c";
    } else {
      embedded += letter;
    }
  }
  return embedded;
}

// The Content-Security-Policy hash source that allows this inline script or style.
std::string HashSource(std::string_view text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  return "'sha256-" + absl::Base64Escape({reinterpret_cast<const char*>(hash.data()), hash.size()}) + "'";
}

// Replaces each {{name}} with its value. Inserted values are not rescanned.
std::string RenderTemplate(std::string_view form,
                           std::initializer_list<std::pair<std::string_view, std::string>> values) {
  std::string filled;
  for (std::size_t at = 0; at < form.size();) {
    const std::size_t open = form.find("{{", at);
    filled += form.substr(at, open - at);
    if (open == std::string_view::npos) break;
    const std::size_t close = form.find("}}", open);
    const std::string_view name = form.substr(open + 2, close - open - 2);
    const auto* const value =
        std::find_if(values.begin(), values.end(), [&](const auto& each) { return each.first == name; });
    CAIRN_ASSERT(value != values.end(), "no value for placeholder {}", name);
    filled += value->second;
    at = close + 2;
  }
  return filled;
}

}  // namespace

std::string HtmlPage(const PageFiles& files, std::string_view title, std::string_view text,
                     const nlohmann::ordered_json& data) {
  return RenderTemplate(files.html, {{"title", EscapeHtml(title)},
                                     {"summary", EscapeHtml(text)},
                                     {"data", JsonForScript(data)},
                                     {"style", std::string(files.css)},
                                     {"style_hash", HashSource(files.css)},
                                     {"script", std::string(files.js)},
                                     {"script_hash", HashSource(files.js)}});
}

}  // namespace cairn::jepsen::report
