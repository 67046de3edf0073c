#include "kv/store/stamps/stamp_rows.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "kv/model/wire.h"
#include "kv/store/background_write.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

constexpr std::size_t kRunsPerStampRow = 16;  // Few, because each batch writes the open row again.
constexpr std::int64_t kMaxStampNumber = std::numeric_limits<std::int64_t>::max() - 1;

enum StampField : std::uint8_t { kStampUser = 1, kStampRuns = 2, kStampClock = 3 };
using StampUsers = absl::InlinedVector<std::string_view, kRunsPerStampRow + 1>;

// The low bits of a run's flags. The user's number is above them.
constexpr std::int64_t kRunHasTime = 1;
constexpr std::int64_t kRunIsEarlier = 2;
constexpr std::int64_t kRunIsExpiry = 4;
constexpr std::int64_t kRunHasGap = 8;
constexpr int kRunUserShift = 4;

void AppendStampNumber(std::string& out, std::int64_t number) {
  wire::AppendVarint(out, static_cast<std::uint64_t>(number));
}

// Reads varints. After one that is malformed or out of range, ok() is false.
class StampNumbers {
 public:
  explicit StampNumbers(std::string_view bytes) : rest_(bytes) {}
  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] bool more() const { return ok_ && !rest_.empty(); }

  std::int64_t Take(std::int64_t max = kMaxStampNumber) {
    const std::optional<std::uint64_t> number = wire::TakeVarint(rest_);
    if (number && std::cmp_less_equal(*number, max)) return static_cast<std::int64_t>(*number);
    ok_ = false;
    return 0;
  }
  WallTime TakeTime() { return WallTime{Take(kMaxWallTime.value())}; }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

std::int64_t NumberOfUser(std::string_view user, StampUsers& users) {
  const std::int64_t number = std::ranges::find(users, user) - users.begin();
  if (number == std::ssize(users)) users.push_back(user);
  return number;
}

std::string EncodeStampRuns(const std::vector<StampRun>& runs, StampUsers& users) {
  std::string out;
  out.reserve(4 * kRunsPerStampRow);
  Revision last{0};
  WallTime time{0};
  for (const StampRun& run : runs) {
    const std::int64_t gap = run.first.value() - last.value() - 1;
    std::int64_t flags = NumberOfUser(run.stamp.user, users) << kRunUserShift;
    if (run.stamp.time != kUnknownTime) flags |= kRunHasTime | (run.stamp.time < time ? kRunIsEarlier : 0);
    if (run.stamp.lease_expiry) flags |= kRunIsExpiry;
    if (gap != 0) flags |= kRunHasGap;
    AppendStampNumber(out, flags);
    if (gap != 0) AppendStampNumber(out, gap);
    AppendStampNumber(out, run.last.value() - run.first.value());
    last = run.last;
    if (run.stamp.time == kUnknownTime) continue;
    AppendStampNumber(out, std::abs(run.stamp.time.value() - time.value()));
    time = run.stamp.time;
  }
  return out;
}

bool DecodeStampRuns(StampNumbers in, const StampUsers& users, std::vector<StampRun>& runs) {
  std::int64_t last = 0;
  std::int64_t time = 0;
  while (in.more()) {
    const std::int64_t flags = in.Take((std::ssize(users) << kRunUserShift) - 1);
    const std::int64_t first =
        last + 1 + ((flags & kRunHasGap) != 0 ? in.Take(kMaxStampNumber - last - 1) : 0);
    last = first + in.Take(kMaxStampNumber - first);
    Stamp stamp{.user = std::string(users[static_cast<std::size_t>(flags >> kRunUserShift)]),
                .lease_expiry = (flags & kRunIsExpiry) != 0};
    if ((flags & kRunHasTime) != 0) {
      time += (flags & kRunIsEarlier) != 0 ? -in.Take(time) : in.Take(kMaxWallTime.value() - time);
      stamp.time = WallTime{time};
    }
    runs.push_back({.first = Revision{first}, .last = Revision{last}, .stamp = std::move(stamp)});
  }
  return in.ok();
}

std::string EncodeStampClock(const StampClock& clock) {
  std::string out;
  if (clock == StampClock{}) return out;
  for (const std::int64_t number : {clock.latest.value(), clock.before_step.value(), clock.since_step,
                                    clock.first_behind.value(), clock.behind}) {
    AppendStampNumber(out, number);
  }
  for (const StampClock::Withdrawal& withdrawal : clock.withdrawals) {
    AppendStampNumber(out, withdrawal.revision.value());
    AppendStampNumber(out, withdrawal.time.value());
  }
  return out;
}

bool DecodeStampClock(StampNumbers in, StampClock& clock) {
  if (!in.more()) return true;
  clock = {.latest = in.TakeTime(),
           .before_step = in.TakeTime(),
           .since_step = in.Take(),
           .first_behind = in.TakeTime(),
           .behind = in.Take()};
  while (in.more()) clock.withdrawals.push_back({.revision = Revision{in.Take()}, .time = in.TakeTime()});
  return in.ok();
}

}  // namespace

std::string EncodeStampRow(const StampRow& row) {
  StampUsers users = {""};
  const std::string runs = EncodeStampRuns(row.runs, users);
  std::string out;
  for (const std::string_view user : users) wire::AppendBytes(out, kStampUser, user);
  wire::AppendBytes(out, kStampRuns, runs);
  wire::AppendBytes(out, kStampClock, EncodeStampClock(row.clock));
  return out;
}

absl::StatusOr<StampRow> DecodeStampRow(std::string_view value) {
  StampUsers users = {""};
  std::string_view runs;
  std::string_view clock;
  wire::FieldReader reader(value);
  while (reader.Next()) {
    if (reader.type() != wire::Type::kBytes) continue;
    if (reader.field() == kStampUser) users.push_back(reader.bytes());
    if (reader.field() == kStampRuns) runs = reader.bytes();
    if (reader.field() == kStampClock) clock = reader.bytes();
  }
  StampRow row;
  if (reader.ok() && DecodeStampRuns(StampNumbers(runs), users, row.runs) &&
      DecodeStampClock(StampNumbers(clock), row.clock)) {
    return row;
  }
  return absl::DataLossError("store: a row of times and users cannot be decoded");
}

absl::StatusOr<StampRow> ReadOpenStampRow(OrderedKv& kv, const KvSnapshot* snapshot) {
  CAIRN_ASSIGN_OR_RETURN(const auto value, kv.Get(Family::kStamps, kOpenStampRow, snapshot));
  return DecodeStampRow(value != nullptr ? value->bytes() : "");
}

void AppendStamp(StampRow& open, Revision revision, const Stamp& stamp, WriteBatch& batch) {
  if (!open.runs.empty() && revision <= open.runs.back().last) return;  // A row cannot encode this order.
  if (!open.runs.empty() && Next(open.runs.back().last) == revision && open.runs.back().stamp == stamp) {
    open.runs.back().last = revision;
    return;
  }
  if (open.runs.size() >= kRunsPerStampRow) {
    const StampRow full{.runs = std::exchange(open.runs, {})};
    batch.Put(Family::kStamps, EncodeRevision(full.runs.back().last), EncodeStampRow(full));
    open.runs.reserve(kRunsPerStampRow);
  }
  open.runs.push_back({.first = revision, .last = revision, .stamp = stamp});
}

absl::Status DeleteStampRows(OrderedKv& kv, std::string& from, Revision revision) {
  const auto cursor = kv.NewCursor(
      Family::kStamps, {.lower = from, .upper = EncodeRevision(revision), .cache = CacheUse::kBypass});
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  bool deleted = false;
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    from = cursor->key();
    batch->Delete(Family::kStamps, from);
    deleted = true;
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv, *batch));
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return deleted ? kv.Write(*batch) : absl::OkStatus();
}

}  // namespace cairn::kv::schema
