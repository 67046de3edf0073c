#include "kv/feature/recovery/archive/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>
#include <vector>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/find_target.h"
#include "kv/feature/recovery/archive/rows.h"
#include "kv/feature/recovery/objects/open_store.h"
#include "kv/model/text.h"
#include "kv/store/index/index_writer.h"
#include "kv/store/schema/auth_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::archive {
namespace {

constexpr std::size_t kReplayIndexBytes = 16 << 20;

// Writes archived records to a store, as the applier would. Each revision counts as one log entry.
class Replayer {
 public:
  Replayer(const std::shared_ptr<Generation>& generation, Rows rows)
      : generation_(*generation),
        rows_(std::move(rows)),
        writer_(generation, {.feed_bytes = 0, .between_batches = [this] {
                               AfterBatch();
                               return absl::OkStatus();
                             }}) {}

  absl::Status Apply(const pb::Record& record) {
    if (IsRow(record)) {
      ApplyRow(record, rows_);
      return absl::OkStatus();
    }
    if (record.revision() > writer_.visible_revision().value()) {
      CAIRN_RETURN_IF_ERROR(EndEntry());
      writer_.SetStamp(StampOf(record));
    }
    ++changes_;
    bytes_ += record.key_value().size();
    const KeyValueView kv = KeyValueOf(record);
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> previous,
                           writer_.view().Lookup(kv.key, writer_.including_request()));
    if (record.replaces() != (previous ? previous->id.main.value() : 0))
      return absl::DataLossError(fmt::format("revision {} follows a change that the archive lacks", kv.mod));
    CAIRN_RETURN_IF_ERROR(kv.version == 0 && previous ? writer_.Delete(kv.key, *previous)
                                                      : writer_.PutRecord(kv, previous));
    CAIRN_RETURN_IF_ERROR(writer_.SplitIfLarge());
    return index_status_;
  }

  absl::Status Finish() {
    CAIRN_RETURN_IF_ERROR(EndEntry());
    CAIRN_RETURN_IF_ERROR(Commit());
    CAIRN_RETURN_IF_ERROR(InstallRows(std::move(rows_), writer_, [this] { return EndEntry(); }));
    return Commit();
  }

  // The cluster compacted as it went, so all these versions together could exceed its quota.
  absl::Status RemoveHistory(const Progress& progress) {
    if (writer_.cluster_version() < kSupportedClusterVersion)
      writer_.RaiseClusterVersion(kSupportedClusterVersion);  // The compactor waits for it.
    if (writer_.revision() > writer_.compacted()) writer_.SetCompacted(writer_.revision());
    CAIRN_RETURN_IF_ERROR(Commit());
    WriteIndex();
    CAIRN_RETURN_IF_ERROR(index_status_);
    const StoreOptions& options = generation_.options();
    const std::uint64_t steps =
        1 + (changes_ + static_cast<std::uint64_t>(writer_.state().live_keys)) / options.compaction_step;
    constexpr std::uint64_t kPasses = 2;  // About, over the records and the index.
    using enum Compactor::NextStep;
    generation_.compactor().RequestAll();
    Compactor::NextStep next = kSoon;
    for (std::uint64_t step = 0; next != kNone; ++step) {
      if (next == kAfterAPause) std::this_thread::sleep_for(10 * options.compaction_pause);
      CAIRN_RETURN_IF_ERROR(progress("removing history", std::min(step / kPasses, steps), steps));
      CAIRN_ASSIGN_OR_RETURN(next, generation_.compactor().Step());
    }
    CAIRN_RETURN_IF_ERROR(generation_.kv().FlushAll());
    std::atomic<bool> cancelled = false;
    return generation_.kv().CompactAll(cancelled);
  }

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] const Rows& rows() const { return rows_; }  // Until Finish().

 private:
  absl::Status EndEntry() {
    const schema::StateRow& state = writer_.state();
    writer_.EndEntry({.term = state.applied.term, .index = Next(state.applied.index)}, state.time);
    return writer_.full() ? Commit() : absl::OkStatus();
  }

  absl::Status Commit() {
    CAIRN_RETURN_IF_ERROR(writer_.Commit());
    AfterBatch();
    writer_.RefreshView();
    return index_status_;
  }

  void AfterBatch() {
    writer_.TakeVisible();
    const bool full = generation_.index().active_bytes() >= kReplayIndexBytes ||
                      generation_.tail_bytes() >= generation_.options().key_index_tail_bytes;
    if (full) WriteIndex();
  }

  void WriteIndex() {
    KeyIndex& index = generation_.index();
    if (index.active_empty()) return;
    index.Freeze(generation_.current());
    generation_.ResetTail();
    index_status_.Update(WriteOldestFrozenTable(index, generation_.kv()));
  }

  Generation& generation_;
  Rows rows_;
  Writer writer_;
  absl::Status index_status_;
  std::uint64_t changes_ = 0;
  std::uint64_t bytes_ = 0;
};

// Finds the changes of users and roles that the archive cannot place before or after the target.
//
// A leader that has lost such changes, as by a restart while the destination was down, ends its upload with a
// copy of all rows. Where that copy differs from the rows that the records before it lead to, something
// changed at an unknown moment of that upload. A target within it could revive what was revoked.
class UndatedAuthChanges {
 public:
  // `restored` are the rows at the target.
  explicit UndatedAuthChanges(const Rows& restored) {
    std::ranges::copy_if(restored, std::inserter(rows_, rows_.end()),
                         [](const auto& row) { return row.first.starts_with(schema::kAuthRowPrefix); });
  }

  // For each record after the target.
  void Add(const pb::Record& record) {
    if (!IsRow(record)) return;
    if (record.row().empty()) {
      before_copy_ = std::exchange(rows_, {});
      copy_revision_ = record.revision();
    } else if (record.row().starts_with(schema::kAuthRowPrefix)) {
      ApplyRow(record, rows_);
    }
  }

  [[nodiscard]] absl::Status Check() const {
    constexpr std::size_t kMaxNames = 10;
    if (!before_copy_ || *before_copy_ == rows_) return absl::OkStatus();
    std::vector<std::pair<std::string, std::string>> differing;
    std::ranges::set_symmetric_difference(*before_copy_, rows_, std::back_inserter(differing));
    std::vector<std::string> names;
    for (const auto& [row, value] : differing) {
      std::string name = EscapeUnprintable(std::string_view(row).substr(schema::kAuthRowPrefix.size()));
      const std::size_t slash = name.find('/');  // After "user" or "role".
      if (slash == std::string::npos) continue;
      name[slash] = ' ';
      if (names.empty() || names.back() != name) names.push_back(std::move(name));
    }
    if (names.size() > kMaxNames) {
      names[kMaxNames] = fmt::format("and {} more", names.size() - kMaxNames);
      names.resize(kMaxNames + 1);
    }
    return absl::FailedPreconditionError(fmt::format(
        "the archive does not show whether these changed before or after that moment, so revoked "
        "passwords and permissions could work again: {}. Restore an earlier time, or --to {}, which has "
        "those changes; `cairnctl undo` with --archive then takes keys further back",
        names.empty() ? "the auth settings" : JoinText(names, ", "), copy_revision_));
  }

 private:
  Rows rows_;
  std::optional<Rows> before_copy_;
  std::int64_t copy_revision_ = 0;
};

std::uint64_t RestoreChecksum(const Target& target, const pb::Base& base, std::int64_t bump) {
  // The newest state of a running cluster can change without a revision, and so can its last revision's.
  std::uint64_t end = target.time == kMaxWallTime ? target.span->end().segment() : 0;
  if (target.time == kUnknownTime) end = target.index;
  return Checksum(fmt::format("{} {} {} {}", target.revision, target.time, end, bump), base.id());
}

// Rounding keeps the result equal on all hosts while a cluster still writes to the archive.
std::int64_t BumpAbove(const pb::Manifest& history, Revision restored) {
  const std::int64_t ahead = std::max<std::int64_t>(EndOf(history).revision() - restored.value(), 0);
  return ((ahead + kRevisionBump / 2) / kRevisionBump + 1) * kRevisionBump;
}

std::int64_t ChooseBump(const Catalog& catalog, const Target& target, const pb::Base& base,
                        const ArchiveRestoreOptions& options) {
  if (options.revision_bump) return *options.revision_bump;
  std::int64_t bump = kRevisionBump;
  for (const pb::Manifest& history : catalog.histories) {
    const std::int64_t above = BumpAbove(history, target.revision);
    const bool awaits_this_member =
        options.cluster_id &&
        options.cluster_id(RestoreChecksum(target, base, above - kRevisionBump)).value() ==
            history.cluster() &&
        std::ranges::count(history.members(), options.self.value(), &pb::Manifest::Member::id) == 0;
    bump = std::max(bump, awaits_this_member ? above - kRevisionBump : above);
  }
  return bump;
}

absl::Status ReplayOnto(const std::shared_ptr<Generation>& generation, ObjectStore& objects,
                        const Target& target, const pb::Base& base, std::int64_t bump,
                        const ArchiveRestoreOptions& options) {
  const Progress& progress = options.progress;
  CAIRN_ASSIGN_OR_RETURN(Rows rows, ReadRows(generation->kv(), nullptr));
  Replayer replayer(generation, std::move(rows));
  std::optional<UndatedAuthChanges> undated;
  const std::function<void(const pb::Record&)> look_ahead = [&](const pb::Record& record) {
    if (!undated) undated.emplace(replayer.rows());
    undated->Add(record);
  };
  CAIRN_RETURN_IF_ERROR(ForEachRecord(
      objects, target, base, progress, [&](const pb::Record& record) { return replayer.Apply(record); },
      options.keys_only ? nullptr : look_ahead));
  if (undated) CAIRN_RETURN_IF_ERROR(undated->Check());
  CAIRN_RETURN_IF_ERROR(replayer.Finish());
  if (generation->state().revision != target.revision) {
    return absl::DataLossError(fmt::format("the archived changes lead to revision {}, not to {}",
                                           generation->state().revision, target.revision));
  }
  // A few changes do not justify rewriting the store.
  return bump > 0 && replayer.bytes() > base.bytes() / 20 ? replayer.RemoveHistory(progress)
                                                          : absl::OkStatus();
}

}  // namespace

absl::StatusOr<RestoredContents> RestoreTarget(ObjectStore& objects, const Catalog& catalog, Target target,
                                               const std::string& directory,
                                               const ArchiveRestoreOptions& options) {
  absl::Status damage;
  std::optional<std::uint64_t> replay_failed_from;  // An earlier base would need the same segments.
  for (const pb::Base* base : BasesFor(target)) {
    if (replay_failed_from && base->position().segment() <= *replay_failed_from) continue;
    if (!damage.ok() && options.on_retry) options.on_retry(damage);
    if (target.time == kUnknownTime && !options.keys_only) {
      CAIRN_ASSIGN_OR_RETURN(target.index, FindLastIndex(objects, target, *base, options.progress));
    }
    const std::int64_t bump = ChooseBump(catalog, target, *base, options);
    const auto replay = [&](const std::shared_ptr<Generation>& generation) {
      replay_failed_from = base->position().segment();
      return ReplayOnto(generation, objects, target, *base, bump, options);
    };
    const auto backup = OpenBase(objects, target.manifest->history(), *base, options.progress);
    const absl::StatusOr<RestoredStore> store =
        backup.ok() ? RestoreStore(**backup, directory,
                                   {.members = options.members, .revision_bump = bump, .replay = replay})
                    : backup.status();
    if (store.ok())
      return RestoredContents{.store = *store, .checksum = RestoreChecksum(target, *base, bump)};
    if (!absl::IsDataLoss(store.status())) return store.status();
    damage = store.status();
    files::RemoveTree(directory);
  }
  CAIRN_ASSERT(!damage.ok(), "no base was tried for revision {}", target.revision);
  if (replay_failed_from) return damage;
  return Annotate(
      damage,
      "no intact base backup precedes this moment (`cairnctl archive verify` shows what can be restored)");
}

namespace {

absl::StatusOr<std::optional<Moment>> MomentToRestore(const MemberRestore& request, bool several_members,
                                                      const Catalog& catalog) {
  const std::optional<std::string>& to = request.to;
  if (!to) return std::nullopt;
  const absl::StatusOr<Moment> moment = ParseMoment(*to);
  if (!moment.ok())
    return request.reject_to(
        fmt::format("--to: {}; the archive holds:{}", MessageOf(moment.status()), catalog.Describe()));
  const auto* ago = std::get_if<std::chrono::milliseconds>(&*moment);
  if (ago != nullptr && ago->count() == 0) return std::nullopt;
  if (ago != nullptr && several_members) {
    return request.reject_to(
        fmt::format("--to {} would be a different time for each member; give them all --to {}", *to,
                    FormatWallTime(TimeOfMoment(*moment, WallTimeNow()))));
  }
  return *moment;
}

// Rejects a target that was chosen by default, if the archive shows that there may be a later or another one.
absl::Status CheckDefaultsAreSafe(const MemberRestore& request, const Catalog& catalog,
                                  const Target& target) {
  const auto unreadable = std::ranges::find_if(catalog.problems, absl::IsFailedPrecondition);
  if (request.history.empty() && unreadable != catalog.problems.end()) {
    return Annotate(*unreadable, fmt::format("the archive may have another history; to restore the one that "
                                             "can be read, give --archive-history {}",
                                             catalog.IdOf(*target.manifest)));
  }
  if (target.time != kMaxWallTime || target.span == &LastSpan(*target.manifest)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("the cluster reached {}, but no base backup follows the archive's last gap; --to {} "
                  "restores the state before that gap",
                  Describe(EndOf(*target.manifest)), target.revision));
}

void AnnounceRestore(const MemberRestore& request, const Catalog& catalog, const Target& target,
                     bool several_members) {
  for (const absl::Status& problem : catalog.problems)
    request.notice(fmt::format("warning: {}", MessageOf(problem)));
  request.notice(
      fmt::format("restoring revision {} of history {}", target.revision, catalog.IdOf(*target.manifest)));
  if (several_members) {
    request.notice(fmt::format(
        "restore the other members with --archive-history {} and {} --to; all must print the same cluster",
        catalog.IdOf(*target.manifest), target.time == kMaxWallTime ? "without" : "the same"));
  }
  if (target.time == kUnknownTime)
    request.notice("leases, users and auth settings are those from just before the next revision");
  if (target.time != kMaxWallTime) return;
  request.notice(fmt::format("the newest state that can be restored is from {}",
                             FormatWallTime(WallTime{target.span->end().time()})));
  if (several_members)
    request.notice("if the archived cluster still runs, stop it first: this state would move");
}

}  // namespace

absl::StatusOr<RestoredMember> RestoreMember(const Settings& settings, const MemberRestore& request) {
  const Bootstrap bootstrap = MakeBootstrap(settings);
  const bool several_members = bootstrap.members.members.size() > 1;
  // The checksum covers the bump, so the cluster ID is derived without it.
  const ArchiveRestoreOptions options{
      .members = bootstrap.members,
      .revision_bump = request.revision_bump,
      .self = bootstrap.self,
      .cluster_id = [&](std::uint64_t checksum) { return RestoredClusterId(bootstrap, checksum, 0, {}); },
      .progress = request.progress,
      .on_retry =
          [&](const absl::Status& damage) {
            request.notice(fmt::format("{}; trying another base backup", MessageOf(damage)));
          }};
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<ObjectStore> objects,
                         OpenObjectStore({.url = request.url, .key_file = request.key_file}));
  CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(*objects));
  CAIRN_RETURN_IF_ERROR(Annotate(catalog.Find(request.history).status(), request.url));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<Moment> moment,
                         MomentToRestore(request, several_members, catalog));
  CAIRN_ASSIGN_OR_RETURN(const Target target, FindTarget(*objects, catalog, request.history, moment,
                                                         WallTimeNow(), options.progress));
  CAIRN_RETURN_IF_ERROR(CheckDefaultsAreSafe(request, catalog, target));
  AnnounceRestore(request, catalog, target, several_members);
  const auto make_store = [&](const std::string& directory, const RestoreOptions& /*options*/) {
    return RestoreTarget(*objects, catalog, target, directory, options);
  };
  return RestoreDirectory(settings, make_store, 0);
}

}  // namespace cairn::kv::recovery::archive
