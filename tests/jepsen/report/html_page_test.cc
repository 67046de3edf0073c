#include "jepsen/report/html_page.h"

#include <gtest/gtest.h>

#include "jepsen/report/page_files.h"
#include "raft/json/json.h"

namespace cairn::jepsen::report {
namespace {

std::size_t Count(std::string_view text, std::string_view part) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

constexpr std::string_view kHostile =
    "</script></title></pre><!--<script>alert(1)</script>{{data}}<img src=x onerror=alert(2)>\xff\"'&";

TEST(HtmlPage, EscapesAllContent) {
  const std::string harmless = HtmlPage(kPageFiles, "title", "text", {{"key", "value"}});
  const std::string hostile =
      HtmlPage(kPageFiles, kHostile, kHostile, {{"key", std::string(kHostile)}, {std::string(kHostile), 1}});
  for (const char* markup : {"<", "<script", "</script", "</title", "</pre", "<img", "<!--"}) {
    EXPECT_EQ(Count(hostile, markup), Count(harmless, markup)) << markup;
  }
}

TEST(HtmlPage, FillsEveryPlaceholder) {
  const PageFiles files{.html = kPageFiles.html, .css = "css", .js = "js"};
  EXPECT_EQ(Count(HtmlPage(files, "title", "text", nlohmann::ordered_json::object()), "{{"), 0U);
}

TEST(HtmlPage, EmbeddedDataRoundTrips) {
  const nlohmann::ordered_json data = {{"key", "</script> \xe2\x80\xa8 {{title}}"}};
  const std::string page = HtmlPage(kPageFiles, "title", "text", data);
  constexpr std::string_view kBegin = R"(<script type="application/json" id="data">)";
  const std::size_t begin = page.find(kBegin) + kBegin.size();
  const std::string embedded = page.substr(begin, page.find("</script>", begin) - begin);
  EXPECT_EQ(ParseJson<nlohmann::ordered_json>(embedded), data);
}

TEST(HtmlPage, LoadsNoExternalResources) {
  const std::string page = HtmlPage(kPageFiles, "title", "text", nlohmann::ordered_json::object());
  EXPECT_EQ(Count(page, "default-src 'none'"), 1U);
  EXPECT_EQ(Count(page, "sha256-"), 2U);
  for (const char* loading : {"src=\"", "href=", "url(http", "@import", "fetch("})
    EXPECT_EQ(Count(page, loading), 0U) << loading;
}

}  // namespace
}  // namespace cairn::jepsen::report
