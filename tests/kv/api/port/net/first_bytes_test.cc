#include "kv/api/port/net/first_bytes.h"

#include <gtest/gtest.h>

#include <string>

#include "raft/base/rng.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

TEST(FirstBytes, TheWholePrefaceIsHttp2WhateverFollows) {
  EXPECT_EQ(ClassifyFirstBytes(kPreface), DetectedProtocol::kHttp2);
  EXPECT_EQ(ClassifyFirstBytes(std::string(kPreface) + "\0\0\x12"), DetectedProtocol::kHttp2);
}

TEST(FirstBytes, EveryBeginningOfThePrefaceNeedsMore) {
  for (std::size_t length = 0; length < kPreface.size(); ++length) {
    EXPECT_EQ(ClassifyFirstBytes(kPreface.substr(0, length)), DetectedProtocol::kNeedMore) << length;
  }
}

TEST(FirstBytes, APrefaceWithOneWrongByteIsNotHttp2) {
  for (std::size_t at = 0; at < kPreface.size(); ++at) {
    std::string broken(kPreface);
    broken[at] = '\x01';
    EXPECT_EQ(ClassifyFirstBytes(broken), DetectedProtocol::kUnknown) << at;
  }
}

TEST(FirstBytes, MethodsOfHttp1) {
  for (const std::string method : {"GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "PATCH", "TRACE"}) {
    EXPECT_EQ(ClassifyFirstBytes(method + " / HTTP/1.1\r\n"), DetectedProtocol::kHttp1) << method;
    EXPECT_EQ(ClassifyFirstBytes(method), DetectedProtocol::kNeedMore) << method;
    EXPECT_EQ(ClassifyFirstBytes(method + "X"), DetectedProtocol::kUnknown) << method;
  }
}

TEST(FirstBytes, EmptyLinesMayPrecedeHttp1Only) {
  EXPECT_EQ(ClassifyFirstBytes("\r\n"), DetectedProtocol::kNeedMore);
  EXPECT_EQ(ClassifyFirstBytes("\r\nGET /"), DetectedProtocol::kHttp1);
  for (std::size_t lines = 1; lines < 2 * kFirstBytesNeeded; ++lines) {
    EXPECT_EQ(ClassifyFirstBytes(std::string(lines, '\n') + "GET /"), DetectedProtocol::kHttp1) << lines;
  }
  EXPECT_EQ(ClassifyFirstBytes("\r\n" + std::string(kPreface)), DetectedProtocol::kUnknown);
}

TEST(FirstBytes, TlsAndNoiseAreUnknown) {
  EXPECT_EQ(ClassifyFirstBytes("\x16\x03\x01\x02"), DetectedProtocol::kUnknown);
  EXPECT_EQ(ClassifyFirstBytes("SSH-2.0-OpenSSH\r\n"), DetectedProtocol::kUnknown);
  EXPECT_EQ(ClassifyFirstBytes("get / HTTP/1.1"), DetectedProtocol::kUnknown);
  EXPECT_EQ(ClassifyFirstBytes(std::string_view("\0", 1)), DetectedProtocol::kUnknown);
}

TEST(FirstBytes, DecidesWithinTheByteLimit) {
  Rng rng(1);
  const std::string letters = "PRI * HTGEOSUDLN/2.0\r\n";
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes;
    while (bytes.size() < kFirstBytesNeeded) bytes.push_back(letters[rng.Below(letters.size())]);
    EXPECT_NE(ClassifyFirstBytes(bytes), DetectedProtocol::kNeedMore) << bytes;
  }
}

}  // namespace
}  // namespace cairn::kv::api
