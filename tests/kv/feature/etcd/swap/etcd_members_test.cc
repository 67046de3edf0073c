#include "kv/feature/etcd/swap/etcd_members.h"

#include <gtest/gtest.h>

#include "tests/kv/feature/etcd/swap/etcd_messages.h"

namespace cairn::kv::etcd::swap {
namespace {

TEST(EtcdMembers, ChangesThatEtcdRejectsHaveNoEffect) {
  EtcdMembers members;
  ASSERT_EQ(members.LoadSnapshot(SnapFile(kV2Store)), absl::OkStatus());
  EXPECT_TRUE(members.has_v2_keys());
  for (const std::string& change : {
           ConfChange(kv::etcd::kAddNode, 11, R"({"peerURLs":["was removed"]})"),
           ConfChange(kv::etcd::kAddNode, 12, R"({"peerURLs":["a"]})"),
           ConfChange(kv::etcd::kAddLearnerNode, 13, R"({"peerURLs":["d"],"isLearner":true})"),
           ConfChange(kv::etcd::kAddLearnerNode, 14, R"({"peerURLs":["one too many"],"isLearner":true})"),
           ConfChange(kv::etcd::kAddNode, 13, R"({"isPromote":true})"),
           ConfChange(kv::etcd::kUpdateNode, 13, R"({"peerURLs":["moved"]})"),
           ConfChange(kv::etcd::kUpdateNode, 13, R"({"peerURLs":["a"]})"),
           ConfChange(kv::etcd::kRemoveNode, 15, ""),
       }) {
    ASSERT_EQ(members.ApplyChange(change, 1), absl::OkStatus());
  }
  const std::vector<kv::MemberInfo> expected = {{.id = raft::NodeId{10}, .name = "first", .peer_urls = {"a"}},
                                                {.id = raft::NodeId{13}, .peer_urls = {"moved"}}};
  EXPECT_EQ(members.ToMembers().members, expected);
  EXPECT_EQ(members.ToMembers().removed, std::vector{raft::NodeId{11}});
}

TEST(EtcdMembers, ADamagedSnapshotIsAnError) {
  std::string file = SnapFile(kV2Store);
  file[file.find("first")] = 'F';
  EXPECT_TRUE(absl::IsDataLoss(EtcdMembers().LoadSnapshot(file)));
}

}  // namespace

}  // namespace cairn::kv::etcd::swap
