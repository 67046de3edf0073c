#include "kv/store/crc32c.h"

#include <gtest/gtest.h>

#include <string>

namespace cairn::kv {
namespace {

TEST(Crc32c, GivesThePublishedValueAndContinues) {
  EXPECT_EQ(ExtendCrc32c(0, "123456789"), 0xe3069283U);
  EXPECT_EQ(ExtendCrc32c(0, std::string(32, '\0')), 0x8a9136aaU);
  EXPECT_EQ(ExtendCrc32c(ExtendCrc32c(0, "1234567890abc"), "defgh"), ExtendCrc32c(0, "1234567890abcdefgh"));
}

TEST(Crc32c, AgreesWithRocksDbAtEveryLengthAndAlignment) {
  std::string bytes;
  for (int i = 0; i < 64; ++i) bytes += static_cast<char>(i * 37);
  for (std::size_t at = 0; at < 8; ++at) {
    for (std::size_t size = 0; at + size <= bytes.size(); ++size) {
      EXPECT_EQ(ExtendCrc32c(0x80000001, std::string_view(bytes).substr(at, size)),
                rocksdb::crc32c::Extend(0x80000001, bytes.data() + at, size));
    }
  }
}

}  // namespace
}  // namespace cairn::kv
