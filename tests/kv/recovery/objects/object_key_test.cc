#include "kv/recovery/objects/object_key.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <gmock/gmock.h>

namespace cairn::kv::recovery {
namespace {

TEST(ObjectKeys, AreTheSameInEveryForm) {
  const std::string raw = "#\xfb\xff\xfe" + std::string(27, '\x9a') + "\n";
  const std::string hex = absl::BytesToHexString(raw);
  std::string utf16 = "\xff\xfe";
  for (const char each : hex + "\r\n") utf16 += {each, '\0'};
  for (const std::string& form : {hex, "\ufeff" + hex + "\r\n", absl::AsciiStrToUpper(hex),
                                  "# prod\n\n \"0x" + hex + "\"\n", hex.substr(0, 60) + "\n" + hex.substr(60),
                                  utf16, absl::Base64Escape(raw) + "\n", absl::WebSafeBase64Escape(raw)})
    EXPECT_EQ(ParseObjectKey(form).value().secret, ParseObjectKey(raw).value().secret) << form;
}

TEST(ObjectKeys, RejectsShortKeysAndPassphrases) {
  for (const std::string& text : {std::string(), std::string(32, 'a'), std::string(63, 'A'),
                                  std::string("a passphrase with 32 characters\n"),
                                  std::string("correct-horse-battery-staple-and-some-more-words")})
    EXPECT_THAT(ParseObjectKey(text).status().ToString(), ::testing::HasSubstr("openssl rand")) << text;
}

TEST(ObjectKeys, DoesNotRepeatAKeyThatWasPassedAsThePath) {
  EXPECT_THAT(ReadObjectKey(std::string(64, 'a')).status().ToString(),
              ::testing::EndsWith("looks like a key: pass the path of a file"));
}

}  // namespace

}  // namespace cairn::kv::recovery
