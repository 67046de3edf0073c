#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace cairn::jepsen::report {

// A page's embedded sources (embed_page.cmake). The HTML has the placeholders {{title}}, {{summary}},
// {{data}}, {{style}}, {{script}}, {{style_hash}} and {{script_hash}}.
struct PageFiles {
  std::string_view html;
  std::string_view css;
  std::string_view js;
};

// Renders a self-contained page. Its script displays `data`; `text` is the fallback without JavaScript. Both
// are escaped, so they may be untrusted.
std::string HtmlPage(const PageFiles& files, std::string_view title, std::string_view text,
                     const nlohmann::ordered_json& data);

}  // namespace cairn::jepsen::report
