#include "kv/store/schema/schema.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/key_value.h"
#include "kv/store/schema/lease_rows.h"
#include "kv/store/schema/session_rows.h"
#include "kv/store/schema/version_rows.h"
#include "tests/kv/store/shorthand.h"
#include "tests/source_root.h"

namespace cairn::kv {
namespace {

TEST(Schema, RevisionKeysSortByTime) {
  const std::vector<RevisionId> ids = {Id(0),   Id(1),   Id(1, 1),        Id(1, 256),
                                       Id(255), Id(256), Id(1LL << 40, 3)};
  for (std::size_t i = 0; i < ids.size(); ++i) {
    EXPECT_EQ(*schema::DecodeRevisionKey(schema::RevisionKey(ids[i])), ids[i]);
    if (i > 0) {
      EXPECT_LT(schema::RevisionKey(ids[i - 1]), schema::RevisionKey(ids[i]));
    }
  }
  EXPECT_FALSE(schema::DecodeRevisionKey("short").ok());
}

TEST(Schema, IndexRowsSortByKeyThenNewestFirst) {
  const std::vector<std::string> keys = {std::string(1, '\0'),
                                         std::string("\0\0", 2),
                                         std::string("\0\x01", 2),
                                         std::string("\0\xff", 2),
                                         "\x01",
                                         "a",
                                         std::string("a\0", 2),
                                         std::string("a\0\x01", 3),
                                         "a\x01",
                                         "ab",
                                         "\xff"};
  std::string scratch;
  std::string before;
  for (const std::string& key : keys) {
    EXPECT_LT(before, schema::IndexLower(key));
    before.clear();
    for (const std::string& row : {schema::LatestKey(key), schema::HistoryKey(key, Id(9, 2)),
                                   schema::HistoryKey(key, Id(9, 1)), schema::HistoryKey(key, Id(3))}) {
      EXPECT_GE(row, schema::IndexLower(key));
      EXPECT_LT(before, row);
      EXPECT_LT(row, schema::IndexAfter(key));
      EXPECT_EQ(*schema::UserKeyOf(row, scratch), key);
      before = row;
    }
  }
}

TEST(Schema, RowsSurviveARoundTripAndRejectDamage) {
  const schema::StateRow state{.applied = {.term = raft::Term{3}, .index = raft::Index{9}},
                               .time = ClusterTime{77},
                               .revision = Revision{5},
                               .live_keys = 4,
                               .sum = 0x8000000000000001};
  EXPECT_EQ(*schema::DecodeState(schema::EncodeState(state)), state);
  EXPECT_FALSE(schema::DecodeState("\xff").ok());
  const schema::Compaction compaction{.done = kNeverCompacted, .target = Revision{7}, .next = Id(3, 1)};
  EXPECT_EQ(*schema::DecodeCompaction(schema::EncodeCompaction(compaction)), compaction);
  EXPECT_FALSE(schema::DecodeCompaction("x").ok());
  const VersionInfo info{
      .id = Id(8, 1), .create = Revision{2}, .version = 6, .lease = LeaseId{-4}, .deletion = true, .hash = 7};
  EXPECT_EQ(*schema::DecodeVersion(schema::EncodeVersion(info)), info);
  const std::string change = schema::ChangeHead(schema::ChangeKind::kDeletion, Id(4, 2)) + "record";
  const auto decoded = schema::DecodeChange(change);
  EXPECT_TRUE(decoded->deletion);
  EXPECT_EQ(decoded->previous, Id(4, 2));
  EXPECT_EQ(decoded->record, "record");
  EXPECT_FALSE(schema::DecodeChange("").ok());
  EXPECT_FALSE(schema::DecodeChange("\x04").ok());
  EXPECT_FALSE(schema::DecodeChange("\x03short").ok());
}

TEST(Schema, APackedRowAnswersOnlyUntilItsVersionsWereReplaced) {
  const VersionInfo newer{
      .id = Id(8, 1), .create = Revision{2}, .version = 6, .lease = LeaseId{-4}, .size = 70};
  const VersionInfo older{.id = Id(8), .deletion = true};
  const std::string encoded = schema::EncodeVersionRow({.versions = {newer, older}, .until = Id(10, 3)});
  const schema::VersionRow row = schema::DecodeVersionRow(encoded).value();
  EXPECT_EQ(row.At(Id(7)), std::nullopt);
  EXPECT_EQ(row.At(Id(8)), older);
  EXPECT_EQ(row.At(Id(10, 2)), newer);
  EXPECT_EQ(row.At(Id(10, 3)), std::nullopt);
  EXPECT_FALSE(schema::IsExpiredRow(encoded, Revision{10}));
  EXPECT_TRUE(schema::IsExpiredRow(encoded, Revision{11}));
  EXPECT_FALSE(schema::IsExpiredRow(schema::EncodeVersion(newer), Revision{11}));
  EXPECT_FALSE(schema::DecodeVersionRow(encoded.substr(0, encoded.size() - 1)).ok());
}

// --- The golden file: what is on the disks of members that run an older build of the same format ---

std::string Hex(std::string_view bytes) {
  std::string out;
  for (const char byte : bytes) out += fmt::format("{:02x}", static_cast<std::uint8_t>(byte));
  return out;
}

// One line for each sort of row: its name, its key and its value.
std::string GoldenRows() {
  const VersionInfo put{.id = Id(300, 2), .create = Revision{7}, .version = 3, .lease = LeaseId{-1}};
  const VersionInfo deletion{.id = Id(301), .deletion = true};
  const std::string user_key("a\0b", 3);
  std::string record;
  AppendKeyValue(record, {.key = user_key,
                          .value = "value",
                          .create = Revision{7},
                          .mod = Revision{300},
                          .version = 3,
                          .lease = LeaseId{-1}});
  std::string tombstone;
  AppendKeyValue(tombstone, {.key = user_key, .value = {}, .mod = Revision{301}});
  const schema::StateRow state{.applied = {.term = raft::Term{3}, .index = raft::Index{900}},
                               .time = ClusterTime{77'000},
                               .revision = Revision{301},
                               .live_keys = 4};
  Members members;
  members.config.voters = {raft::NodeId{1}};
  members.config.learners = {raft::NodeId{2}};
  members.members = {MemberInfo{.id = raft::NodeId{1},
                                .name = "one",
                                .client_urls = {"http://a:2"},
                                .peer_urls = {"http://a:1"},
                                .incarnation = raft::Incarnation{42}},
                     MemberInfo{.id = raft::NodeId{2}, .learner = true}};

  std::string out;
  const auto row = [&out](std::string_view name, std::string_view key, std::string_view value) {
    out += fmt::format("{} {} {}\n", name, Hex(key), Hex(value));
  };
  row("revisions/created", schema::RevisionKey(Id(7)),
      schema::ChangeHead(schema::ChangeKind::kPut, std::nullopt) + record);
  row("revisions/replaced", schema::RevisionKey(put.id),
      schema::ChangeHead(schema::ChangeKind::kPut, Id(9, 1)) + record);
  row("revisions/deleted", schema::RevisionKey(deletion.id),
      schema::ChangeHead(schema::ChangeKind::kDeletion, put.id) + tombstone);
  row("index/newest", schema::LatestKey(user_key), schema::EncodeVersion(deletion));
  row("versions/older", schema::HistoryKey(user_key, put.id), schema::EncodeVersion(put));
  VersionInfo hashed = put;
  hashed.hash = 0xfedcba9876543210;
  row("index/hashed", schema::LatestKey(user_key), schema::EncodeVersion(hashed));
  VersionInfo sized = put;
  sized.size = 30;
  row("index/sized", schema::LatestKey(user_key), schema::EncodeVersion(sized));
  row("versions/packed", schema::HistoryKey(user_key, Id(9, 1)),
      schema::EncodeVersionRow(
          {.versions = {sized, {.id = Id(9, 1), .deletion = true}}, .until = deletion.id}));
  row("meta/state", schema::kStateRow, schema::EncodeState(state));
  schema::StateRow summed = state;
  summed.sum = 0xfedcba9876543210;
  row("meta/summed", schema::kStateRow, schema::EncodeState(summed));
  row("meta/format", schema::kFormatRow, schema::EncodeRevision(Revision{schema::kFormat}));
  row("meta/compacted", schema::kCompactedRow, schema::EncodeRevision(Revision{300}));
  row("meta/compaction", schema::kCompactionRow,
      schema::EncodeCompaction({.done = kNeverCompacted, .target = Revision{300}, .next = Id(250, 1)}));
  row("meta/watermark", schema::kWatermarkRow, schema::EncodeRevision(Revision{299}));
  row("meta/members", schema::kMembersRow, schema::EncodeMembers(members));
  row("meta/alarms", schema::kAlarmsRow,
      schema::EncodeAlarms({.raised = {{.member = 0, .type = AlarmType::kNoSpace},
                                       {.member = 300, .type = AlarmType::kCorrupt}},
                            .low_on_disk = {raft::NodeId{5}}}));
  row("lease/lease", schema::LeaseRow(LeaseId{-2}),
      schema::EncodeLease({.ttl_seconds = 60, .deadline = ClusterTime{77'000}}));
  row("lease/key", schema::AttachedRow(LeaseId{258}, user_key), {});
  row("session/session", schema::SessionRow(SessionId{258}),
      schema::EncodeSession({.ttl_seconds = 60, .deadline = ClusterTime{77'000}}));
  std::string responses;
  schema::AppendResponse(
      responses, 9,
      schema::EncodeResponse({.acknowledged = 7, .revision = Revision{300}, .status = {}, .body = "body"}));
  schema::AppendResponse(responses, 10,
                         schema::EncodeResponse({.acknowledged = 7, .revision = Revision{301}}));
  row("session/answers", schema::ResponsesRow(SessionId{258}, 1), responses);
  std::string journal;
  schema::AppendJournalEntry(journal, SessionId{258}, 11,
                             schema::EncodeResponse({.revision = Revision{302}}));
  row("session/journal", schema::JournalRow(2), journal);
  return out;
}

TEST(Schema, RowsAreThoseOfTheGoldenFile) {
  const std::string path = fmt::format("{}/tests/kv/store/golden/rows.txt", SourceRoot());
  if (std::getenv("CAIRN_REWRITE_GOLDEN") != nullptr) {  // NOLINT(concurrency-mt-unsafe): one thread.
    std::ofstream(path) << GoldenRows();
  }
  std::stringstream golden;
  golden << std::ifstream(path).rdbuf();
  EXPECT_EQ(GoldenRows(), golden.str()) << "if the format was meant to change, raise schema::kFormat, say so "
                                           "in docs/formats/store.md, and rewrite the "
                                           "golden file with CAIRN_REWRITE_GOLDEN=1";
}

// Such a row is never written. If it is read, the result must still be deterministic on every member.
TEST(Schema, MembersOfOneIdKeepTheOrderOfTheirRow) {
  Members members;
  members.config.voters = {raft::NodeId{1}};
  for (int i = 0; i < 40; ++i) {
    MemberInfo& member = members.members.emplace_back();
    member.id = raft::NodeId{static_cast<std::uint64_t>(i % 2)};
    member.name = fmt::format("{:02}", i);
  }
  const absl::StatusOr<Members> read = schema::DecodeMembers(schema::EncodeMembers(members));
  ASSERT_TRUE(read.ok()) << read.status();
  for (std::size_t i = 0; i + 1 < 40; ++i) {
    const MemberInfo& one = read->members[i];
    const MemberInfo& next = read->members[i + 1];
    EXPECT_TRUE(one.id < next.id || (one.id == next.id && one.name < next.name)) << one.name << next.name;
  }
}

}  // namespace
}  // namespace cairn::kv
