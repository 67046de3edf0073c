#include "jepsen/report/html_page.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <openssl/sha.h>

#include <array>

#include "raft/json/json.h"

namespace cairn::jepsen::report {
namespace {

std::string EscapeHtml(std::string_view text) {
  return absl::StrReplaceAll(std::string(text),
                             {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}});
}

// Escapes '<' so that the JSON cannot close its <script>. It occurs only in strings, where \u003c is equal.
std::string JsonForScript(const nlohmann::ordered_json& data) {
  return absl::StrReplaceAll(DumpJson(data), {{"<", "\\u003c"}});
}

// The Content-Security-Policy hash source that allows this inline script or style.
std::string HashSource(std::string_view text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  return "'sha256-" + absl::Base64Escape({reinterpret_cast<const char*>(hash.data()), hash.size()}) + "'";
}

}  // namespace

std::string HtmlPage(const PageFiles& files, std::string_view title, std::string_view text,
                     const nlohmann::ordered_json& data) {
  // Inserted values are not rescanned, so a placeholder in untrusted text stays as it is.
  return absl::StrReplaceAll(std::string(files.html), {{"{{title}}", EscapeHtml(title)},
                                                       {"{{summary}}", EscapeHtml(text)},
                                                       {"{{data}}", JsonForScript(data)},
                                                       {"{{style}}", std::string(files.css)},
                                                       {"{{style_hash}}", HashSource(files.css)},
                                                       {"{{script}}", std::string(files.js)},
                                                       {"{{script_hash}}", HashSource(files.js)}});
}

}  // namespace cairn::jepsen::report
