#include "kv/api/port/http2/grpc_framing.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

TEST(GrpcFraming, RecognizesContentTypes) {
  for (const char* type : {"application/grpc", "application/grpc+proto", "application/grpc;a=b"})
    EXPECT_TRUE(IsGrpcContentType(type)) << type;
  for (const char* type : {"", "application/grpc-web", "application/json"})
    EXPECT_FALSE(IsGrpcContentType(type)) << type;
}

TEST(GrpcFraming, ParsesTimeouts) {
  for (const char* text : {"1H", "60M", "3600S", "3600000m", "3600000000u", "3600000000000n"})
    EXPECT_TRUE(ParseGrpcTimeout(text) == std::chrono::hours(1)) << text;
  EXPECT_TRUE(ParseGrpcTimeout("99999999H") == std::chrono::days(3650));
  for (const char* text : {"", "S", "1", "-1S", "1s", "1.5S", " 1S", "99999999999999999999n"})
    EXPECT_FALSE(ParseGrpcTimeout(text)) << text;
}

TEST(GrpcFraming, StatusTextIsAValidAndShortFieldValue) {
  EXPECT_EQ(EncodeGrpcMessage(" 5% of it "), "%205%25 of it%20");
  const std::string cut = EncodeGrpcMessage(std::string(100'000, ' '));
  EXPECT_LT(cut.size(), 8000U);
  EXPECT_TRUE(cut.ends_with("%20"));
}

}  // namespace
}  // namespace cairn::kv::api
