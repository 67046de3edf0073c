#include "kv/api/http/http_chunks.h"

#include <gtest/gtest.h>

#include <string>

#include "raft/base/rng.h"

namespace cairn::kv::api {
namespace {

using State = HttpChunks::State;

TEST(HttpChunks, AreTakenInPiecesOfAnySize) {
  const std::string encoded =
      "4\r\nWiki\r\n6;x=y\r\npedia \r\nE\r\nin \r\n\r\nchunks.\r\n0\r\nDigest: 1\r\n\r\n";
  for (std::size_t step = 1; step <= encoded.size(); ++step) {
    HttpChunks chunks;
    std::string in;
    std::string body;
    State state = State::kMore;
    for (std::size_t at = 0; at < encoded.size(); at += step) {
      ASSERT_EQ(state, State::kMore);
      in += encoded.substr(at, step);
      state = chunks.Take(in, body, 100);
    }
    EXPECT_EQ(state, State::kDone) << step;
    EXPECT_EQ(body, "Wikipedia in \r\n\r\nchunks.") << step;
    EXPECT_EQ(in, "");
  }
}

TEST(HttpChunks, LeaveWhatFollows) {
  HttpChunks chunks;
  std::string in = "1\r\na\r\n0\r\n\r\nGET /";
  std::string body;
  EXPECT_EQ(chunks.Take(in, body, 1), State::kDone);
  EXPECT_EQ(in, "GET /");
}

TEST(HttpChunks, AreRefusedWhenTheyAreTooLargeOrNonsense) {
  const auto take = [](std::string in) {
    std::string body;
    return HttpChunks().Take(in, body, 10);
  };
  EXPECT_EQ(take("b\r\n"), State::kTooLarge);
  EXPECT_EQ(take("6\r\n123456\r\n5\r\n"), State::kTooLarge);
  EXPECT_EQ(take("ffffffffffffffff\r\n"), State::kTooLarge);
  EXPECT_EQ(take("fffffffffffffffff\r\n"), State::kBad);
  EXPECT_EQ(take("\r\n"), State::kBad);
  EXPECT_EQ(take("-1\r\n"), State::kBad);
  EXPECT_EQ(take("1\r\nab\r\n"), State::kBad);
  EXPECT_EQ(take(std::string(2000, '0')), State::kBad);
  EXPECT_EQ(take("0\r\n" + std::string(20, 'x') + "\r\n"), State::kMore);
}

TEST(HttpChunks, SurviveArbitraryBytes) {
  Rng rng(7);
  const std::string alphabet = "0123af;\r\n\r\n x";
  for (int round = 0; round < 50'000; ++round) {
    HttpChunks chunks;
    std::string in;
    std::string body;
    for (int piece = 0; piece < 4; ++piece) {
      for (std::uint64_t n = rng.Below(20); n > 0; --n) in.push_back(alphabet[rng.Below(alphabet.size())]);
      if (chunks.Take(in, body, 30) != State::kMore) break;
    }
    EXPECT_LE(body.size(), 30U);
  }
}

}  // namespace
}  // namespace cairn::kv::api
