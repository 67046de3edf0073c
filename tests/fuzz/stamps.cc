// Moments as users type them, and the stored rows of stamps.

#include "kv/model/command.h"
#include "kv/model/stamp.h"
#include "kv/store/stamps/stamp_rows.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

bool RunMomentText(std::string_view bytes) {
  const absl::StatusOr<kv::Moment> moment = kv::ParseMoment(bytes);
  if (!moment.ok()) return false;
  if (const auto* time = std::get_if<kv::WallTime>(&*moment))
    CAIRN_ASSERT(kv::ParseMoment(kv::FormatWallTime(*time)) == moment, "{} is not read back", *time);
  if (const auto* ago = std::get_if<std::chrono::milliseconds>(&*moment))
    CAIRN_ASSERT(ago->count() >= 0, "negative");
  return true;
}

std::vector<std::string> MomentTextSeeds() {
  return {"1234567890123",  "987654321", "2026-03-01T14:05:00.123456789Z", "2026-03-01 14:05+01:00",
          "12d10h30m15.5s", "now",       "1 week 2.5 hours ago",           "2026-03-01 14:05:00 +0000 UTC"};
}

bool RunStampRows(std::string_view bytes) {
  const kv::WallTime reading = kv::ClockReadingOf({.kind = kv::CommandKind::kPut, .body = bytes});
  absl::StatusOr<kv::schema::StampRow> row = kv::schema::DecodeStampRow(bytes);
  if (!row.ok()) return false;
  CAIRN_ASSERT(kv::schema::DecodeStampRow(kv::schema::EncodeStampRow(*row)) == row, "a row is not read back");
  const kv::WallTime time = row->clock.Advance(kv::Revision{100}, reading);
  CAIRN_ASSERT(time == kv::kUnknownTime || time >= reading, "{} for the reading {}", time, reading);
  return true;
}

std::vector<std::string> StampRowsSeeds() {
  std::vector<std::string> seeds;
  kv::schema::StampRow row;
  for (std::int64_t i = 1; i <= 8; ++i) {
    const kv::Revision revision{i * i};
    const kv::WallTime reading{1'772'373'900'000 + (i == 3 ? 1'000'000 : i)};
    row.runs.push_back({revision,
                        Next(revision),
                        {row.clock.Advance(revision, reading), i % 2 == 0 ? "a user" : "", i == 5}});
    kv::AppendClockReading(seeds.emplace_back(kv::schema::EncodeStampRow(row)), kv::CommandKind::kPut,
                           reading);
  }
  return seeds;
}

}  // namespace

extern const Target kMomentText = {"moment_text", RunMomentText, MomentTextSeeds};
extern const Target kStampRows = {"stamp_rows", RunStampRows, StampRowsSeeds};

}  // namespace cairn::fuzz
