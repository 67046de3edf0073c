// Maintenance.Snapshot: the form that etcd's clients check, and what a client can and cannot make a member
// hold.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "kv/feature/recovery/backup/backup_format.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/api_test_base.h"
#include "tests/kv/api/raw_client.h"
#include "tests/kv/api/snapshot_of.h"
#include "tests/kv/feature/recovery/backup/backup_in_memory.h"

namespace cairn::kv::api {
namespace {

using SnapshotReader = std::unique_ptr<grpc::ClientReader<etcdserverpb::SnapshotResponse>>;

constexpr std::uint64_t kEndless = std::uint64_t{1} << 40;

// What the images of a test have seen.
struct ImageCounters {
  std::atomic<int> alive{0};
  std::atomic<int> created{0};
  std::atomic<int> reads{0};
  std::atomic<int> reads_max{1 << 30};  // Then the disk fails.
};

// One file that no client reads to its end.
class EndlessImage final : public StoreImage {
 public:
  explicit EndlessImage(ImageCounters& seen) : seen_(seen) {
    ++seen_.alive;
    ++seen_.created;
  }
  ~EndlessImage() override { --seen_.alive; }
  EndlessImage(const EndlessImage&) = delete;
  EndlessImage& operator=(const EndlessImage&) = delete;

  [[nodiscard]] const std::vector<FileInfo>& files() const override { return files_; }
  [[nodiscard]] const std::string& origin() const override { return files_.front().name; }
  absl::Status Read(std::size_t, std::uint64_t, std::size_t length, std::string& out) override {
    if (++seen_.reads > seen_.reads_max) return absl::DataLossError("a bad sector");
    out.assign(length, 'x');
    return absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<OrderedKv>> Open() override { return state_.Open(); }

 private:
  ImageCounters& seen_;
  const std::vector<FileInfo> files_{{.name = "1.sst", .size = kEndless}};
  test::FakeImage state_{{}};
};

class SnapshotStreams : public ApiTest {
 protected:
  SnapshotStreams() {
    open_snapshot_ = SnapshotOf([this]() -> absl::StatusOr<std::unique_ptr<StoreImage>> {
      return std::make_unique<EndlessImage>(seen_);
    });
  }
  ~SnapshotStreams() override { server_.reset(); }  // Before what the images count in.

  SnapshotReader Begin(grpc::ClientContext& context) {
    SetDeadline(context);
    context.AddMetadata("cairn-snapshot-format", "cairn");
    return maintenance_->Snapshot(&context, {});
  }

  void AwaitImages(int alive) {
    EXPECT_TRUE(Eventually([&] { return seen_.alive == alive; })) << seen_.alive << ", not " << alive;
  }

  ImageCounters seen_;
};

TEST_F(SnapshotStreams, CancellationReleasesTheCheckpointAndReadAheadIsBounded) {
  Start();
  grpc::ClientContext context;
  const SnapshotReader stream = Begin(context);
  etcdserverpb::SnapshotResponse part;
  ASSERT_TRUE(stream->Read(&part));
  EXPECT_GT(part.remaining_bytes(), kEndless);
  AwaitImages(1);
  context.TryCancel();
  AwaitImages(0);
  EXPECT_LT(seen_.reads, 40) << "blocks of 1 MiB, and what gRPC holds";
  while (stream->Read(&part)) {
  }
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::CANCELLED);
}

TEST_F(SnapshotStreams, AThirdOneWaitsUntilAnotherHasEnded) {
  Start();
  grpc::ClientContext first_context;
  grpc::ClientContext second_context;
  etcdserverpb::SnapshotResponse part;
  const SnapshotReader first = Begin(first_context);
  ASSERT_TRUE(first->Read(&part));
  const SnapshotReader second = Begin(second_context);
  ASSERT_TRUE(second->Read(&part));
  grpc::ClientContext third_context;
  const SnapshotReader third = Begin(third_context);
  hub_.AwaitTicks(hub_.ticks() + 3);
  AwaitImages(2);
  first_context.TryCancel();
  EXPECT_TRUE(third->Read(&part));
  third_context.TryCancel();
  second_context.TryCancel();
}

TEST_F(SnapshotStreams, AStoreThatCannotBeReadEndsItWithTheReason) {
  seen_.reads_max = 3;
  Start();
  grpc::ClientContext context;
  const SnapshotReader stream = Begin(context);
  etcdserverpb::SnapshotResponse part;
  while (stream->Read(&part)) EXPECT_GT(part.remaining_bytes(), 0U);
  ExpectStatus(stream->Finish(), grpc::StatusCode::DATA_LOSS, "a bad sector");
  AwaitImages(0);
}

// Also if the client takes nothing meanwhile: the store is closed next.
TEST_F(SnapshotStreams, AStoppingServerEndsThem) {
  Start();
  grpc::ClientContext context;
  const SnapshotReader stream = Begin(context);
  etcdserverpb::SnapshotResponse part;
  ASSERT_TRUE(stream->Read(&part));
  Stop();
  server_.reset();
  EXPECT_EQ(seen_.alive, 0);
  while (stream->Read(&part)) {
  }
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(SnapshotStreams, AStalledClientIsCancelled) {
  options_.large_response_deadline = std::chrono::milliseconds(100);
  Start();
  grpc::ClientContext context;
  const SnapshotReader stream = Begin(context);
  ASSERT_TRUE(Eventually([&] { return seen_.created == 1; }));
  AwaitImages(0);
}

class SnapshotsOfADatabase : public ApiOnDatabase {};

TEST_F(SnapshotsOfADatabase, HoldTheStateInBlobsWithTheirDigestLast) {
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(Put("k" + std::to_string(i), std::string(100'000, 'v')).ok());
  grpc::ClientContext context;
  SetDeadline(context);
  context.AddMetadata("cairn-snapshot-format", "cairn");
  const SnapshotReader stream = etcdserverpb::Maintenance::NewStub(channel_)->Snapshot(&context, {});
  std::vector<etcdserverpb::SnapshotResponse> parts;
  etcdserverpb::SnapshotResponse part;
  while (stream->Read(&part)) parts.push_back(part);
  const grpc::Status status = stream->Finish();
  ASSERT_TRUE(status.ok()) << status.error_message();
  ASSERT_GT(parts.size(), 90U);

  std::size_t left = 0;
  std::string whole;
  for (const auto& each : parts) left += each.blob().size();
  EXPECT_EQ(left % 512, 32U);
  left -= recovery::Sha256::kBytes;
  recovery::Sha256 digest;
  for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
    left -= parts[i].blob().size();
    EXPECT_EQ(parts[i].remaining_bytes(), left);
    EXPECT_LE(parts[i].blob().size(), 32U << 10);
    EXPECT_EQ(parts[i].version(), "3.7.0");
    EXPECT_EQ(parts[i].header().leader_id(), 2U);
    digest.Add(parts[i].blob());
    whole += parts[i].blob();
  }
  EXPECT_EQ(parts.back().remaining_bytes(), 0U);
  EXPECT_EQ(parts.back().blob(), digest.Finish());

  const auto backup = test::Read(whole + parts.back().blob());
  ASSERT_TRUE(backup.ok()) << backup.status();
  EXPECT_EQ((*backup)->info().revision, Revision{31});
  EXPECT_EQ((*backup)->info().keys, 30);
  EXPECT_EQ((*backup)->info().cluster_id, 9U);
  EXPECT_TRUE((*backup)->VerifyRemaining().ok());
}

TEST_F(SnapshotsOfADatabase, ComeThroughTheJsonGateway) {
  ASSERT_TRUE(Put("k", "v").ok());
  RawClient client(server_->ports().at(0));
  client.Send("POST /v3/maintenance/snapshot HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}");
  const std::string seen = client.ReadUntil("\r\n0\r\n\r\n");
  EXPECT_NE(seen.find(R"({"result":{"header":{"cluster_id":"9","member_id":"1","raft_term":"1",)"
                      R"("leader_id":"2"},"remaining_bytes":")"),
            std::string::npos)
      << seen.substr(0, 500);
  EXPECT_NE(seen.find(R"("blob":"AAAAAAAAAAAEAAAAAAAAAO3aDO)"), std::string::npos) << "a bbolt meta page";
  EXPECT_EQ(seen.find("error"), std::string::npos);
}

}  // namespace
}  // namespace cairn::kv::api
