#include "kv/api/port/http/http_parser.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "raft/base/rng.h"

namespace cairn::kv::api {
namespace {

using Result = HttpParser::Result;

HttpRequest Parsed(std::string head) {
  HttpParser parser;
  EXPECT_EQ(parser.ParseHead(head), Result::kDone);
  return parser.request();
}

int Rejection(std::string head) {
  HttpParser parser;
  return parser.ParseHead(head) == Result::kBad ? parser.error_status() : 0;
}

// Parses a chunked body of at most 30 bytes that arrives `step` bytes at a time.
std::pair<Result, std::string> Dechunk(const std::string& encoded, std::size_t step = 1 << 20) {
  HttpParser parser;
  std::string input = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  EXPECT_EQ(parser.ParseHead(input), Result::kDone);
  std::string body;
  Result result = Result::kMore;
  for (std::size_t at = 0; at < encoded.size() && result == Result::kMore; at += step) {
    input += encoded.substr(at, step);
    result = parser.ParseBody(input, body, 30);
  }
  EXPECT_EQ(parser.request().headers.size(), 1U) << "a trailer became a header";
  return {result, body};
}

TEST(HttpHeadParser, SplitsTheTarget) {
  const HttpRequest request =
      Parsed("GET /health?exclude=A%20B&exclude=C&serializable=true&x HTTP/1.1\r\n\r\n");
  EXPECT_EQ(request.method, "GET");
  EXPECT_EQ(request.path, "/health");
  EXPECT_EQ(request.QueryValues("exclude"), (std::vector<std::string>{"A B", "C"}));
  EXPECT_EQ(request.QueryValues("serializable"), std::vector<std::string>{"true"});
  EXPECT_TRUE(request.HasQuery("x"));
  EXPECT_FALSE(request.HasQuery("y"));
}

TEST(HttpHeadParser, TakesAbsoluteTargets) {
  EXPECT_EQ(Parsed("GET http://host:2379/version HTTP/1.1\r\n\r\n").path, "/version");
  EXPECT_EQ(Parsed("GET http://host HTTP/1.1\r\n\r\n").path, "/");
}

TEST(HttpHeadParser, EndsAtTheEmptyLineWithEitherLineEnd) {
  for (const std::string head : {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\nHost: a\n\n",
                                 "GET / HTTP/1.1\r\nHost: a\n\r\n", "\r\n\nGET / HTTP/1.1\nHost: a\r\n\n"}) {
    HttpParser parser;
    std::string input;
    for (const char c : head) {
      ASSERT_EQ(parser.ParseHead(input), Result::kMore) << head;
      input += c;
    }
    input += "\nnext";
    ASSERT_EQ(parser.ParseHead(input), Result::kDone) << head;
    EXPECT_EQ(parser.request().Header("host"), "a");
    EXPECT_EQ(input, "\nnext");
  }
}

TEST(HttpHeadParser, KnowsWhenToCloseTheConnection) {
  EXPECT_TRUE(Parsed("GET / HTTP/1.1\r\n\r\n").keep_alive);
  EXPECT_FALSE(Parsed("GET / HTTP/1.0\r\n\r\n").keep_alive);
  EXPECT_FALSE(Parsed("GET / HTTP/1.1\r\nCONNECTION: Close\r\n\r\n").keep_alive);
  EXPECT_TRUE(Parsed("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").keep_alive);
}

TEST(HttpHeadParser, KeepsTheHeaders) {
  const HttpRequest request = Parsed(
      "POST / HTTP/1.1\r\nContent-Length: 12\r\nGrpc-Metadata-HasLeader:  True \r\nExpect: "
      "100-Continue\r\n\r\n");
  EXPECT_EQ(request.body_bytes, 12U);
  EXPECT_TRUE(request.expects_continue);
  EXPECT_TRUE(request.http_1_1);
  const std::vector<std::pair<std::string, std::string>> headers = {
      {"content-length", "12"}, {"grpc-metadata-hasleader", "True"}, {"expect", "100-Continue"}};
  EXPECT_EQ(request.headers, headers);
  EXPECT_FALSE(Parsed("POST / HTTP/1.0\r\n\r\n").http_1_1);
  EXPECT_TRUE(Parsed("POST / HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n").chunked);
}

TEST(HttpHeadParser, RejectsUnboundedRequests) {
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nContent-Length: 1073741825\r\n\r\n"), 413);
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nContent-Length: 99999999999999999999\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n"), 501);
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nContent-Length: 0\r\nTransfer-Encoding: chunked\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("POST / HTTP/1.1\r\nContent-Length: 5\r\ncontent-length: 0\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("GET /" + std::string(kMaxHttpHeadBytes, 'a')), 431);
}

TEST(HttpHeadParser, RejectsMalformedRequests) {
  EXPECT_EQ(Rejection("GET /\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("GET  HTTP/1.1\r\n\r\n"), 400);
  EXPECT_EQ(Rejection("GET / HTTP/3.0\r\n\r\n"), 505);
  EXPECT_EQ(Rejection("GET / HTTP/1.1\r\nno colon\r\n\r\n"), 400);
}

TEST(HttpHeadParser, RejectsMalformedAndAmbiguousHeaders) {
  for (const std::string line :
       {"Content-Length : 5", "Content-Length\t: 5", " Content-Length: 5", "Content-Length: +5",
        "Content-Length: 5, 5", "Content-Length: 5 5", "Content-Length:", "Transfer-Encoding : chunked",
        "A B: c", ": c", "A: b\rC: d", "A: \x01", "Host: a\r\nHost: b"}) {
    EXPECT_EQ(Rejection("POST / HTTP/1.1\r\n" + line + "\r\n\r\n"), 400) << line;
  }
  EXPECT_EQ(Rejection("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n"), 400);
}

TEST(HttpBodyParser, DecodesChunksInPiecesOfAnySize) {
  const std::string encoded =
      "4\r\nWiki\r\n6;x=y\r\npedia \r\nE\r\nin \r\n\r\nchunks.\r\n0\r\nDigest: 1\r\n\r\n";
  for (std::size_t step = 1; step <= encoded.size(); ++step) {
    EXPECT_EQ(Dechunk(encoded, step), std::pair(Result::kDone, std::string("Wikipedia in \r\n\r\nchunks.")));
    EXPECT_EQ(Dechunk("0\r\n\r\n", step).first, Result::kDone);
    EXPECT_EQ(Dechunk("1\r\n\n\r\n0\r\n\r\n", step), std::pair(Result::kDone, std::string("\n")));
  }
}

TEST(HttpBodyParser, RejectsChunksThatAreTooLargeOrMalformed) {
  for (const std::string encoded : {"1f\r\na", "6\r\n123456\r\n19\r\n", "ffffffffffffffff\r\n"}) {
    EXPECT_EQ(Dechunk(encoded).first, Result::kBodyTooLarge) << encoded;
  }
  for (const std::string encoded :
       {"10000000000000001\r\n", "\r\nabc", "-1\r\na", "1\r\nab\r\n0", "1\na\n0\n\n", "1\r\na\n0\n\n",
        "1\r\na\r\n0\r\n\n", "0\n\n", "1;a=\"\n\"\r\n"}) {
    EXPECT_EQ(Dechunk(encoded).first, Result::kBad) << encoded;
  }
  EXPECT_EQ(Dechunk(std::string(9000, '0')).first, Result::kBad);
  EXPECT_EQ(Dechunk("0\r\nA: " + std::string(9000, 'x') + "\r\n\r\n").first, Result::kBad);
}

TEST(HttpBodyParser, AcceptsTheSameHoweverArbitraryBytesAreSplit) {
  Rng rng(7);
  const std::vector<std::string> tokens = {"0", "1",  "a",  ";",    "=",    "\"",    ":",
                                           " ", "\r", "\n", "\r\n", "\r\n", "0\r\n", "1\r\nx\r\n"};
  for (int round = 0; round < 50'000; ++round) {
    std::string encoded;
    for (std::uint64_t n = rng.Below(20); n > 0; --n) encoded += tokens[rng.Below(tokens.size())];
    const auto [result, body] = Dechunk(encoded, 1 + rng.Below(4));
    ASSERT_LE(body.size(), 30U);
    ASSERT_EQ(result == Result::kDone, Dechunk(encoded).first == Result::kDone) << encoded;
  }
}

}  // namespace
}  // namespace cairn::kv::api
