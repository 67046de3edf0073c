#include "kv/api/port/http/gzip.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

TEST(Gzip, LimitIsExactAndCoversAllMembers) {
  for (const std::size_t size : {0, 8191, 8192, 100'000}) {
    const std::string text(size, 'a');
    const std::string packed = Gzip(text) + Gzip("b");
    EXPECT_TRUE(Gunzip(packed, size + 1).value_or("") == text + "b");
    EXPECT_TRUE(absl::IsResourceExhausted(Gunzip(packed, size).status()));
  }
}

TEST(Gzip, RejectsTruncatedExtendedAndDamagedInput) {
  std::string packed = Gzip("some text");
  for (std::size_t size = 0; size < packed.size(); ++size)
    EXPECT_TRUE(absl::IsInvalidArgument(Gunzip(packed.substr(0, size), 100).status())) << size;
  EXPECT_TRUE(absl::IsInvalidArgument(Gunzip(packed + "x", 100).status()));
  packed[packed.size() - 8] ^= 1;  // The checksum.
  EXPECT_TRUE(absl::IsInvalidArgument(Gunzip(packed, 100).status()));
}

TEST(Gzip, ParsesAcceptEncoding) {
  for (const char* text : {"gzip", "br, GZIP", "gzip; q=0.5, br"}) EXPECT_TRUE(AcceptsGzip(text)) << text;
  for (const char* text : {"", "identity", "gzip;q=0", "gzip;q=0.00, br", "gzipped"})
    EXPECT_FALSE(AcceptsGzip(text)) << text;
}

}  // namespace
}  // namespace cairn::kv::api
