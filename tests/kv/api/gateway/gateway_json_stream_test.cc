#include "kv/api/gateway/gateway_json_stream.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/gateway/gateway_json.h"
#include "raft/base/rng.h"

namespace cairn::kv::api {
namespace {

void FillAtRandom(Rng& rng, mvccpb::KeyValue& kv) {
  for (std::string* bytes : {kv.mutable_key(), kv.mutable_value()}) {
    bytes->resize(rng.Below(rng.Chance(1, 4) ? 500 : 8));
    for (char& c : *bytes) c = static_cast<char>(rng.Below(256));
  }
  kv.set_version(static_cast<std::int64_t>(rng.Below(3)) - 1);
}

etcdserverpb::TxnResponse RandomTxnResponse(Rng& rng, int depth) {
  etcdserverpb::TxnResponse txn;
  txn.mutable_header()->set_revision(static_cast<std::int64_t>(rng.Below(2)));
  txn.set_succeeded(rng.Chance(1, 2));
  for (auto ops = rng.Below(5); ops > 0; --ops) {
    etcdserverpb::ResponseOp& op = *txn.add_responses();
    if (depth > 0 && rng.Chance(1, 3)) {
      *op.mutable_response_txn() = RandomTxnResponse(rng, depth - 1);
    } else if (rng.Chance(1, 3)) {
      FillAtRandom(rng, *op.mutable_response_put()->mutable_prev_kv());
    } else {
      for (auto kvs = rng.Below(20); kvs > 0; --kvs)
        FillAtRandom(rng, *op.mutable_response_range()->add_kvs());
      op.mutable_response_range()->set_more(rng.Chance(1, 2));
    }
  }
  return txn;
}

absl::StatusOr<std::string> ConvertInPieces(Rng& rng, const std::string& encoded, std::size_t piece_bytes) {
  EncodedMessage slices{Bytes::Own("")};
  for (std::size_t at = 0; at < encoded.size(); at += slices.back().view.size())
    slices.push_back(Bytes::Own(encoded.substr(at, rng.Below(100))));
  JsonStream stream(*etcdserverpb::TxnResponse::descriptor(), slices, piece_bytes);
  std::string json;
  while (!stream.done()) {
    const std::size_t before = json.size();
    if (absl::Status status = stream.AppendPiece(json); !status.ok()) return status;
    EXPECT_LE(json.size() - before, 40 * piece_bytes + 100);
  }
  return json;
}

TEST(JsonStream, PiecesTogetherAreTheTextOfTheWholeMessage) {
  Rng rng(1);
  for (int i = 0; i < 100; ++i) {
    const std::string encoded = RandomTxnResponse(rng, 3).SerializeAsString();
    std::string whole;
    ASSERT_TRUE(AppendMessageJson(*etcdserverpb::TxnResponse::descriptor(), encoded, whole).ok());
    const absl::StatusOr<std::string> json =
        ConvertInPieces(rng, encoded, 1 + rng.Below(i % 2 == 0 ? 20 : 1000));
    ASSERT_TRUE(json.ok()) << json.status();
    ASSERT_EQ(*json, whole) << i;
  }
}

TEST(JsonStream, ATruncatedMessageIsAnError) {
  Rng rng(2);
  etcdserverpb::TxnResponse txn;
  txn.add_responses()->mutable_response_range()->add_kvs()->set_value(std::string(200, 'v'));
  const std::string encoded = txn.SerializeAsString();
  for (std::size_t size = 1; size < encoded.size(); ++size)
    EXPECT_FALSE(ConvertInPieces(rng, encoded.substr(0, size), 16).ok()) << size;
}

}  // namespace
}  // namespace cairn::kv::api
