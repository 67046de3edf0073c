#include "kv/api/gateway/gateway_json.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/gateway/gateway.h"
#include "kv/api/services/services.h"

namespace cairn::kv::api {
namespace {

// The values of a text, and how it ends.
std::vector<std::string> Split(const std::string& text) {
  JsonValues values(text);
  std::vector<std::string> split;
  for (;;) {
    const auto value = values.Next();
    if (!value.ok()) {
      split.emplace_back(value.status().message());
      return split;
    }
    if (!*value) return split;
    split.emplace_back(**value);
  }
}

TEST(JsonValues, AreFoundOneAfterTheOther) {
  using Strings = std::vector<std::string>;
  EXPECT_EQ(Split(""), Strings{});
  EXPECT_EQ(Split(" \r\n\t "), Strings{});
  EXPECT_EQ(Split(R"({"a":{"b":[1]}}{} null {"c":"}\"{"})"),
            (Strings{R"({"a":{"b":[1]}})", "{}", "null", R"({"c":"}\"{"})"}));
  EXPECT_EQ(Split(R"({} {"a":1)"), (Strings{"{}", "unexpected EOF"}));
  EXPECT_EQ(Split(R"({"a":"\)"), (Strings{"unexpected EOF"}));
  EXPECT_EQ(Split("{}x"), (Strings{"{}", "expected a JSON object"}));
}

TEST(JsonValues, AreTheSameHoweverTheBodyIsCut) {
  const std::string text = R"({"a":{"b":[1]}}{} null {"c":"}\"{\\"} )";
  for (std::size_t step = 1; step < text.size(); ++step) {
    JsonValues values("");
    std::string buffer;
    std::vector<std::string> split;
    for (std::size_t at = 0; at < text.size(); at += step) {
      buffer = std::string(values.rest()).append(text, at, step);
      values.Continue(buffer, /*more_follows=*/at + step < text.size());
      while (const auto value = values.Next().value()) split.emplace_back(*value);
    }
    EXPECT_EQ(split, Split(text)) << step;
  }
}

// One request must not keep the gateway's only thread for minutes: with work for each pair of members it did.
TEST(GatewayJson, ManyUnknownFieldsAreIgnored) {
  std::string json = "{";
  for (int i = 0; i < 200'000; ++i) json += fmt::format("\"u{}\":0,", i);
  json += "\"key\":\"YQ==\"}";
  const auto pruned = WithoutUnknownFields(json, *etcdserverpb::RangeRequest::descriptor());
  ASSERT_TRUE(pruned.ok()) << pruned.status();
  EXPECT_EQ(*pruned, "{\"key\":\"YQ==\"}");
}

TEST(GatewayPaths, NameMethodsUnderEveryPrefix) {
  MethodTable methods;
  AddKvMethods(methods);
  const Method* const put = methods.Find("/etcdserverpb.KV/Put");
  ASSERT_NE(put, nullptr);
  for (const std::string prefix : {"/v3", "/v3beta", "/v3alpha"}) {
    EXPECT_EQ(FindGatewayMethod(methods, prefix + "/kv/put"), put) << prefix;
    EXPECT_TRUE(IsGatewayPath(prefix + "/anything"));
  }
  for (const std::string path : {"/v3", "/v3x/kv/put", "/v2/keys", "/kv/put"}) {
    EXPECT_FALSE(IsGatewayPath(path)) << path;
    EXPECT_EQ(FindGatewayMethod(methods, path), nullptr) << path;
  }
}

TEST(GatewayErrors, HaveAStatusForEveryCode) {
  for (int code = 1; code <= 16; ++code) {
    const int status = HttpStatusOf(static_cast<absl::StatusCode>(code));
    EXPECT_GE(status, 400) << code;
    EXPECT_LT(status, 600) << code;
  }
  EXPECT_EQ(ErrorJson(absl::UnknownError("\"leader\" field \xff")),
            "{\"error\":\"\\\"leader\\\" field \xef\xbf\xbd\",\"code\":2,\"message\":\"\\\"leader\\\" field "
            "\xef\xbf\xbd\"}");
}

}  // namespace
}  // namespace cairn::kv::api
