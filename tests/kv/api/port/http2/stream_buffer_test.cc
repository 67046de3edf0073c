#include "kv/api/port/http2/stream_buffer.h"

#include <gtest/gtest.h>

namespace cairn::kv::api {
namespace {

TEST(StreamBuffer, KeepsTheBytesAroundAReservedMessage) {
  const std::string message(100'000, 'm');
  StreamBuffer buffer;
  buffer.Reserve(1000);
  buffer.Append("first" + message.substr(0, 10));
  EXPECT_EQ(buffer.Take(5), "first");
  buffer.Reserve(message.size());
  buffer.Append(message.substr(10) + "next");
  EXPECT_EQ(buffer.Take(message.size()), message);
  EXPECT_LT(buffer.memory_bytes(), 1000U);
  EXPECT_EQ(buffer.Take(buffer.size()), "next");
}

TEST(StreamBuffer, LargeMessageOfSmallPiecesIsNotCopied) {
  StreamBuffer queue;
  std::string expected;
  std::weak_ptr<const void> last;
  for (std::size_t size = 0; size < 1000; ++size) {
    Bytes piece = Bytes::Own(std::string(size % 500, static_cast<char>(size)));
    expected += piece.view;
    last = piece.owner;
    queue.Append(std::move(piece));
  }
  EXPECT_FALSE(last.expired());
  std::string sent;
  while (queue.size() > 0) queue.MoveTo(sent, std::min<std::size_t>(queue.size(), 777));
  EXPECT_TRUE(sent == expected);
  EXPECT_TRUE(last.expired());
}

}  // namespace
}  // namespace cairn::kv::api
