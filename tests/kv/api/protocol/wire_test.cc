#include "kv/api/protocol/wire.h"

#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <string>

#include "etcd/rpc.pb.h"
#include "raft/base/rng.h"

namespace cairn::kv::api {
namespace {

std::string Flat(const EncodedMessage& message) {
  std::string bytes;
  for (const Bytes& piece : message) bytes += piece.view;
  return bytes;
}

TEST(Wire, HeaderIsWhatProtobufWouldWrite) {
  const std::uint64_t most = std::numeric_limits<std::uint64_t>::max();
  const std::int64_t most_signed = std::numeric_limits<std::int64_t>::max();
  for (const HeaderFields fields :
       {HeaderFields{}, HeaderFields{1, 2, 3, 4, 5}, HeaderFields{most, most, most_signed, most, most},
        HeaderFields{most, most, -1, most, most}, HeaderFields{128, 127, 16384, 0, 1}}) {
    etcdserverpb::PutResponse expected;
    expected.mutable_header()->set_cluster_id(fields.cluster_id);
    expected.mutable_header()->set_member_id(fields.member_id);
    expected.mutable_header()->set_revision(fields.revision);
    expected.mutable_header()->set_raft_term(fields.raft_term);
    expected.mutable_header()->set_leader_id(fields.leader_id);
    EXPECT_EQ(EncodeHeader(fields), expected.SerializeAsString());
    EXPECT_EQ(Flat(EncodeResponse(fields, {})), expected.SerializeAsString());
  }
}

TEST(Wire, PiecesOfAllSizesKeepTheirOrder) {
  Rng rng(3);
  for (int round = 0; round < 300; ++round) {
    EncodedMessage body;
    std::string expected = EncodeHeader({1, 2, 3, 4, 5});
    for (std::uint64_t n = rng.Below(6); n > 0; --n) {
      const std::size_t size = rng.Chance(1, 3) ? 2000 + rng.Below(5000) : rng.Below(100);
      std::string piece(size, static_cast<char>('a' + rng.Below(26)));
      expected += piece;
      body.push_back(Bytes::Own(std::move(piece)));
    }
    EXPECT_EQ(Flat(EncodeResponse({1, 2, 3, 4, 5}, body)), expected);
  }
}

TEST(Wire, LargePiecesAreReferencedUntilTheyHaveBeenSent) {
  const auto bytes = std::make_shared<const std::string>(100'000, 'x');
  EncodedMessage body = {{.owner = bytes, .view = *bytes}};
  EncodedMessage response = EncodeResponse({1, 2, 3, 4, 5}, body);
  body.clear();
  EXPECT_EQ(bytes.use_count(), 2);
  ASSERT_EQ(response.size(), 2U);
  EXPECT_EQ(response[1].view.data(), bytes->data());
  response.clear();
  EXPECT_EQ(bytes.use_count(), 1);
}

}  // namespace
}  // namespace cairn::kv::api
