#include "raft/transport/snapshot/snapshot_codec.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "tests/raft/transport/memory_snapshot.h"
#include "tests/raft/transport/random_frame.h"

namespace cairn::raft {
namespace {

using testing::Flatten;
using testing::RandomContent;

TEST(SnapshotCodec, EveryFlippedBitAndTruncationIsFound) {
  const auto decode = [](std::string_view bytes) {
    auto owner = std::make_shared<const std::string>(bytes);
    const std::string_view view = *owner;
    return DecodeSnapshotPart(std::move(owner), view);
  };
  Rng rng(1);
  for (const SnapshotPart& part :
       {SnapshotPart(
            SnapshotBegin{.hello = {}, .term = Term{3}, .meta = RandomContent({1}).meta, .manifest = "m"}),
        SnapshotPart(SnapshotResume{.from = {.file = 3, .offset = 4}}),
        SnapshotPart(
            SnapshotChunk{.at = {.file = 1, .offset = 2}, .bytes = testing::RandomPayload(rng, 100)}),
        SnapshotPart(SnapshotEnd{}), SnapshotPart(SnapshotReceived{})}) {
    std::string bytes = Flatten(EncodeSnapshotPart(part));
    ASSERT_TRUE(decode(bytes).ok());
    EXPECT_EQ(decode(bytes)->index(), part.index());
    for (std::size_t length = 0; length < bytes.size(); ++length) {
      EXPECT_FALSE(decode(std::string_view(bytes).substr(0, length)).ok());
    }
    for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
      const char mask = static_cast<char>(1 << (bit % 8));
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ mask);
      EXPECT_FALSE(decode(bytes).ok()) << bit;
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ mask);
    }
  }
}

TEST(SnapshotCodec, PartsRoundTrip) {
  Rng rng(2);
  SnapshotBegin begin;
  begin.hello.cluster = ClusterId{1};
  begin.hello.member = NodeId{2};
  begin.hello.receiver = NodeId{3};
  begin.hello.incarnation = Incarnation{4};
  begin.term = Term{5};
  begin.meta = RandomContent({1}).meta;
  begin.manifest = std::string("with\0zero", 9);
  const auto decoded = std::get<SnapshotBegin>(*DecodeSnapshotPart(EncodeSnapshotPart(begin)));
  EXPECT_EQ(decoded.hello, begin.hello);
  EXPECT_EQ(decoded.term, begin.term);
  EXPECT_EQ(decoded.meta, begin.meta);
  EXPECT_EQ(decoded.manifest, begin.manifest);
  for (const std::size_t size : {0u, 1u, 1023u, 1024u, 300000u}) {
    const SnapshotChunk chunk{.at = {.file = 7, .offset = 8}, .bytes = testing::RandomPayload(rng, size)};
    const auto again = std::get<SnapshotChunk>(*DecodeSnapshotPart(EncodeSnapshotPart(chunk)));
    EXPECT_EQ(again.at, chunk.at);
    EXPECT_EQ(again.bytes, chunk.bytes);
  }
}

}  // namespace
}  // namespace cairn::raft
