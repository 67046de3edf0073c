#include "kv/space/auto_compaction.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "tests/kv/scripted_group.h"

namespace cairn::kv::test {
namespace {

using std::chrono::seconds;

class AutoCompactionTest : public testing::Test {
 protected:
  // The compact revision of the only proposal, which stays pending.
  [[nodiscard]] std::optional<std::int64_t> Proposed() const {
    if (group_.proposals.empty()) return std::nullopt;
    EXPECT_EQ(group_.proposals.size(), 1U);
    const auto command = DecodeCommand(group_.proposals.front().first.bytes());
    EXPECT_EQ(command->kind, CommandKind::kCompact);
    etcdserverpb::CompactionRequest request;
    EXPECT_TRUE(request.ParseFromArray(command->body.data(), static_cast<int>(command->body.size())));
    return request.revision();
  }
  void Respond(const absl::Status& status) {
    auto result = std::make_unique<KvResult>();
    result->status = status;
    group_.Respond(std::move(result));
  }
  // One step for each second up to `second`; the revision is ten times the second.
  void StepTo(int second) {
    for (; now_ <= second; ++now_) {
      current_ = Revision{10 * now_};
      compaction_.Step(start_ + seconds(now_));
    }
  }

  const std::chrono::steady_clock::time_point start_{seconds(1000)};
  ScriptedGroup group_;
  Revision current_;
  int now_ = 0;
  AutoCompaction compaction_{group_, [this] { return current_; }, KeepFor{seconds(100)}, start_};
};

TEST_F(AutoCompactionTest, HasOneProposalInFlight) {
  StepTo(99);
  EXPECT_EQ(Proposed(), std::nullopt);
  StepTo(190);
  EXPECT_EQ(Proposed(), 0) << "one, though nobody answers";
  Respond(absl::OkStatus());
  StepTo(200);
  EXPECT_EQ(Proposed(), 900);
}

TEST_F(AutoCompactionTest, AnAlreadyCompactedRevisionCountsAsSuccess) {
  StepTo(100);
  Respond(errors::Compacted());
  StepTo(199);
  EXPECT_EQ(Proposed(), std::nullopt);
}

TEST_F(AutoCompactionTest, RetriesALostProposal) {
  StepTo(100);
  group_.Respond(raft::MakeRaftError(raft::RaftError::kNoLeader, "none"));
  StepTo(110);
  EXPECT_EQ(Proposed(), 0);
}

TEST_F(AutoCompactionTest, OnlyTheLeaderProposes) {
  group_.leads = false;
  StepTo(300);
  EXPECT_EQ(Proposed(), std::nullopt);
}

}  // namespace
}  // namespace cairn::kv::test
