#include "cmd/cairnctl/commands/transfer/base64_evidence.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::ctl {
namespace {

bool IsLikelyBase64(const std::vector<std::string>& strings) {
  Base64Evidence evidence;
  for (const std::string& text : strings) evidence.Add(text);
  return evidence.likely();
}

TEST(Base64Evidence, RecognizesEncodedText) {
  for (const char* text : {"MjA=", "eWVz", "dHJ1ZQ==", "L3Nob3Av", "w6k=", "YQpiCg=="})
    EXPECT_TRUE(IsBase64OfText(text)) << text;
}

TEST(Base64Evidence, TakesWordsAndNumbersForText) {
  for (const char* text :
       {"", "true", "8080", "Sale", "disk", "0400", "04000400", "/shop/banner", "MjA", "Mj A="})
    EXPECT_FALSE(IsBase64OfText(text)) << text;
}

TEST(Base64Evidence, WeighsTheWholeFile) {
  EXPECT_TRUE(IsLikelyBase64({"", "/w==", "MjA="}));
  EXPECT_FALSE(IsLikelyBase64({"MjA=", "plain", "MjA="}));
  EXPECT_FALSE(IsLikelyBase64({}));
  std::vector<std::string> words(20, "true");
  words.emplace_back("eWVz");
  EXPECT_FALSE(IsLikelyBase64(words));
}

}  // namespace
}  // namespace cairn::ctl
