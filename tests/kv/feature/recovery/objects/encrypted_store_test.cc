#include "kv/feature/recovery/objects/encrypted_store.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <gmock/gmock.h>

#include "kv/feature/recovery/objects/open_store.h"
#include "tests/kv/feature/recovery/objects/memory_objects.h"
#include "tests/source_root.h"

namespace cairn::kv::recovery {
namespace {

using ::testing::HasSubstr;

ObjectKey KeyOf(char digit) { return ParseObjectKey(std::string(64, digit)).value(); }

std::string Encrypt(const std::string& plain) {
  auto owned = std::make_unique<MemoryObjects>();
  MemoryObjects& raw = *owned;
  const auto store = WithEncryption(std::move(owned), KeyOf('1'));
  EXPECT_TRUE(store->Put("o", plain).ok());
  return raw.Contents()["o"];
}

// Returns the content or the error.
std::string Decrypt(const std::string& stored, const std::optional<ObjectKey>& key = KeyOf('1'),
                    const std::string& name = "o") {
  auto raw = std::make_unique<MemoryObjects>();
  EXPECT_TRUE(raw->Put(name, stored).ok());
  const auto plain = WithEncryption(std::move(raw), key)->Get(name, 1 << 20);
  return plain.value_or(plain.status().ToString());
}

TEST(EncryptedObjects, RoundTripsAroundChunkBoundaries) {
  for (const std::size_t size : {0, 1, 65535, 65536, 65537, 200000}) {
    const std::string plain(size, 'p');
    const std::string stored = Encrypt(plain);
    EXPECT_EQ(Decrypt(stored), plain);
    EXPECT_EQ(Decrypt(plain, std::nullopt), plain);
    EXPECT_EQ(stored.find("pppppppp"), std::string::npos);
    EXPECT_NE(stored, Encrypt(plain));
    EXPECT_THAT(Decrypt(stored + "x"), HasSubstr("DATA_LOSS"));
  }
}

TEST(EncryptedObjects, ReportsEveryChangedByteAndEveryTruncation) {
  const std::string stored = Encrypt("some text");
  for (std::size_t i = 0; i < stored.size(); ++i) {
    std::string changed = stored;
    changed[i] ^= 1;
    EXPECT_THAT(Decrypt(changed), HasSubstr("DATA_LOSS")) << i;
    EXPECT_THAT(Decrypt(stored.substr(0, i)), HasSubstr("truncated")) << i;
  }
}

TEST(EncryptedObjects, ReportsMissingChunksAndRenames) {
  std::string stored = Encrypt(std::string(200000, 'p'));
  EXPECT_THAT(Decrypt(stored, KeyOf('1'), "other"), HasSubstr("renamed"));
  EXPECT_EQ(Decrypt(stored.substr(0, 65601)), "DATA_LOSS: o is truncated at byte 65601");
  EXPECT_THAT(Decrypt(stored.erase(65601, 65553)), HasSubstr("byte 65601 fails authentication"));
}

TEST(EncryptedObjects, NamesAWrongMissingOrUnexpectedKey) {
  EXPECT_THAT(Decrypt(Encrypt("v"), KeyOf('2')), HasSubstr("FAILED_PRECONDITION: wrong key"));
  EXPECT_THAT(Decrypt(Encrypt("v"), std::nullopt), HasSubstr("FAILED_PRECONDITION: o is encrypted"));
  EXPECT_THAT(Decrypt("plain"), HasSubstr("FAILED_PRECONDITION: o is not encrypted"));
}

TEST(EncryptedObjects, ReadsTheGoldenFile) {
  const std::string golden = SourceRoot() + "/tests/kv/feature/recovery/objects/golden";
  const auto store = OpenObjectStore({.url = golden, .key_file = golden + "/key.txt"}).value();
  EXPECT_EQ(store->Get("encrypted.bin", 1 << 20).value(), std::string(65536, 'g').append("olden"));
}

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
