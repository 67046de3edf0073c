#pragma once

#include <array>
#include <vector>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/cleanup.h"
#include "kv/feature/recovery/archive/rows.h"
#include "kv/feature/recovery/archive/uploader.h"
#include "kv/store/stamps/stamp_clock.h"
#include "raft/base/rng.h"
#include "tests/kv/feature/recovery/archive/archived_member.h"
#include "tests/kv/feature/recovery/objects/memory_objects.h"

namespace cairn::kv::recovery::archive {

inline std::string VersionText(std::string_view value, std::int64_t mod, std::int64_t lease) {
  return fmt::format("{}@{}/{}", value, mod, lease);
}

// A store's keys and leases.
inline Rows ContentsOf(test::MemberUnderTest& store) {
  Rows contents;
  const auto all = store.Range(test::All());
  for (const auto& kv : all.body.kvs())
    contents[kv.key()] = VersionText(kv.value(), kv.mod_revision(), kv.lease());
  for (const LeaseId id : store.reader().Leases()) {
    const auto lease = store.reader().FindLease(id, Reader::LeaseKeys::kAll, {});
    contents[LeaseRowName(id)] = fmt::to_string(lease->value_or(Reader::LeaseStatus()).granted_ttl);
  }
  return contents;
}

// Three members with their own clocks and one store. It does the work of Archiver's threads in simulated
// time, and records every state with its true time.
class SimulatedCluster {
 public:
  static constexpr std::int64_t kStart = 1'772'373'900'000;
  static constexpr std::chrono::milliseconds kRetention{400'000};

  struct State {
    std::int64_t time;
    std::int64_t stamp;  // Of the revision that the log entry wrote, or 0.
    Revision revision;
    Rows contents;
  };

  SimulatedCluster(ObjectStore& objects, Rng& rng) : objects_(objects), rng_(rng) {
    for (std::size_t i = 0; i < filters_.size(); ++i) filters_[i].emplace(Clock(i), now_);
    Elect(0);
  }

  [[nodiscard]] std::int64_t now() const { return now_; }
  [[nodiscard]] std::size_t leader() const { return leader_; }
  [[nodiscard]] const std::vector<State>& states() const { return states_; }  // One for each log entry.
  [[nodiscard]] const State& StateAt(const pb::Position& at) const {
    return states_.at(at.index() - first_index_);
  }
  Reader& reader() { return member_.store.reader(); }

  void SetClock(std::size_t member, std::int64_t offset) { offsets_[member] = offset; }

  void Restart(std::size_t member) {
    filters_[member].emplace(Clock(member), now_);
    if (member == leader_) Elect(member);
  }

  void Elect(std::size_t member) {
    leader_ = member;
    ++term_;
    Apply(CommandKind::kLeaseRevoke, etcdserverpb::LeaseRevokeRequest());  // Changes only the term.
    Uploader::Options options{.cluster = 1,
                              .member = 1,
                              .retention = kRetention,
                              .segment_bytes = 100,
                              .members = [this] { return member_.members; },
                              .confirm = absl::OkStatus,
                              .on_gap = [](const absl::Status& /*cause*/) {}};
    if (bucket_)
      options.pace = {
          .upload_ms = 3500, .idle_manifest_ms = 9500, .manifests_per_run = 20, .is_bucket = true};
    if (bucket_) options.recent = &recent_;
    options.new_id = [this] { return rng_.Next() | 1; };
    uploader_ = std::make_unique<Uploader>(objects_, member_.source, options);
  }

  // Changes that are not archived yet are gone.
  void DropHistory() {
    Put();
    etcdserverpb::CompactionRequest compact;
    compact.set_revision(member_.revision());
    Apply(CommandKind::kCompact, compact);
    member_.AwaitCompaction();
    member_.source.ReleaseOlderThan({});
  }

  void RunSecond(bool busy) {
    for (int quarter = 0; quarter < 4; ++quarter) {
      now_ += 200;
      if (busy && rng_.Chance(1, 4)) Change();
      now_ += 50;
    }
    for (std::size_t i = 0; i < filters_.size(); ++i) filters_[i]->Track(Clock(i), now_);
    const bool uploaded = uploader_->Step().ok();
    if (uploader_->is_lost()) return Elect(leader_);
    if (!uploaded || uploader_->has_unlisted_base()) return;
    const pb::Manifest& manifest = *uploader_->stored();
    if (!LastSpan(manifest).bases().empty() && !rng_.Chance(1, 100)) return;
    const auto base =
        WriteBase(objects_, manifest, *BackupSource::Open(*member_.store.database().MakeImage(), {}),
                  Clock(leader_), IgnoreProgress);
    if (base.ok()) uploader_->AddBase(*base);
  }

  void CleanUpArchive() {
    const auto manifest = uploader_->stored();
    if (manifest == nullptr) return;
    auto inventory = TakeInventory(objects_, manifest->history());
    if (!inventory.ok()) return;
    CleanUp(objects_, *manifest, *inventory, &recent_, uploader_->is_write_once()).IgnoreError();
    const auto first = FindNewFirstBase(objects_, *manifest, kRetention, *inventory).value_or(std::nullopt);
    if (first) uploader_->SetFirstBase(*first);
  }

 private:
  [[nodiscard]] WallTime Clock(std::size_t member) const { return WallTime{now_ + offsets_[member]}; }
  std::string AnyKey() { return fmt::format("k{}", rng_.Below(6)); }

  void Put(std::int64_t lease = 0) {
    etcdserverpb::PutRequest put;
    put.set_key(AnyKey());
    put.set_value(fmt::to_string(now_ - kStart));
    put.set_lease(lease);
    Apply(CommandKind::kPut, put);
  }

  void Change() {
    const auto lease = static_cast<std::int64_t>(rng_.Between(1, 3));
    const std::uint64_t kind = rng_.Below(8);
    if (kind == 0) {
      etcdserverpb::DeleteRangeRequest remove;
      remove.set_key(AnyKey());
      remove.set_range_end("z");
      Apply(CommandKind::kDeleteRange, remove);
    } else if (kind == 1) {
      etcdserverpb::LeaseRevokeRequest revoke;
      revoke.set_id(lease);
      Apply(CommandKind::kLeaseRevoke, revoke);
    } else if (kind == 2) {
      etcdserverpb::LeaseGrantRequest grant;
      grant.set_id(lease);
      grant.set_ttl(static_cast<std::int64_t>(rng_.Between(1000, 9000)));
      Apply(CommandKind::kLeaseGrant, grant);
    } else {
      Put(kind == 3 ? lease : 0);
    }
  }

  void Apply(CommandKind kind, const google::protobuf::MessageLite& request) {
    const std::size_t proposer = rng_.Chance(1, 2) ? leader_ : rng_.Below(3);
    const WallTime reading = filters_[proposer]->Filter(Clock(proposer), now_);
    const Revision next = Next(reader().current_revision());
    std::vector<raft::ApplyItem> items(1);
    items[0].entry = member_.store.NextEntry(raft::EntryKind::kCommand,
                                             EncodeCommand(kind, request.SerializeAsString(), reading));
    items[0].entry.id.term = raft::Term{term_};
    EXPECT_TRUE(member_.store.machine().Apply(items).ok());
    const std::vector<StampRun> runs = *reader().ReadStamps(next, next, 1);
    const std::int64_t stamp = runs.empty() ? 0 : runs[0].stamp.time.value();
    states_.push_back({.time = now_,
                       .stamp = stamp,
                       .revision = reader().current_revision(),
                       .contents = ContentsOf(member_.store)});
  }

  ObjectStore& objects_;
  Rng& rng_;
  const bool bucket_ = rng_.Chance(1, 2);
  std::int64_t now_ = kStart;
  std::array<std::int64_t, 3> offsets_{};
  std::array<std::optional<StepFilter>, 3> filters_;
  std::size_t leader_ = 0;
  std::uint64_t term_ = 0;
  ArchivedMember member_{{.now = [this] { return Clock(leader_); }, .monotonic_ms = [this] { return now_; }}};
  const std::uint64_t first_index_ = member_.store.applied().value() + 1;
  RecentSegments recent_;
  std::unique_ptr<Uploader> uploader_;
  std::vector<State> states_;
};

// A destination whose calls fail, lose their responses, or take effect after they have failed.
class FaultyDestination {
 public:
  explicit FaultyDestination(Rng& rng) : rng_(rng) {
    objects.SetFault([this](std::string_view operation, const std::string& name) {
      if (write_once && !setting_ && operation == "commit" && objects.Contents().contains(name))
        return absl::PermissionDeniedError("the object is locked");
      return percent_ == 0 ? absl::OkStatus() : Inject(operation, name);
    });
  }

  void SetFailureRate(std::uint64_t percent) { percent_ = percent; }

  void DeliverDelayed() {
    for (const auto& [name, bytes] : std::exchange(delayed_, {})) {
      if (!write_once || !objects.Contents().contains(name)) Set(name, bytes);
    }
  }

  // Deletes or damages one object whose name has `part`.
  void Lose(std::string_view part) {
    auto all = objects.Contents();
    std::erase_if(all, [&](const auto& each) { return each.first.find(part) == std::string::npos; });
    if (all.empty()) return;
    auto& [name, bytes] = *std::next(all.begin(), static_cast<std::ptrdiff_t>(rng_.Below(all.size())));
    ++bytes[bytes.size() / 2];
    const bool damage = rng_.Chance(1, 4);
    has_damage |= damage;
    Set(name, damage ? bytes : "");
  }

  void LoseFolder(std::string_view folder) {
    for (const auto& [name, bytes] : objects.Contents()) {
      if (name.starts_with(folder)) Set(name, "");
    }
  }

  MemoryObjects objects;
  bool write_once = false;
  bool has_damage = false;  // A listing does not show it.

 private:
  absl::Status Inject(std::string_view operation, const std::string& name) {
    if (operation == "commit") replaced_ = objects.Contents()[name];
    if (!rng_.Chance(percent_, 100)) return absl::OkStatus();
    if (operation == "committed" && rng_.Chance(1, 2)) {
      delayed_.emplace_back(name, objects.Contents()[name]);
      Set(name, replaced_);
    }
    return absl::UnavailableError("injected");
  }

  // No bytes stand for no object.
  void Set(const std::string& name, const std::string& bytes) {
    const std::uint64_t percent = std::exchange(percent_, 0);
    setting_ = true;
    const absl::Status status = bytes.empty() ? objects.Delete(name) : objects.Put(name, bytes);
    setting_ = false;
    CAIRN_ASSERT(status.ok(), "{}", status.ToString());
    percent_ = percent;
  }

  Rng& rng_;
  std::uint64_t percent_ = 0;
  bool setting_ = false;
  std::string replaced_;
  std::vector<std::pair<std::string, std::string>> delayed_;
};

}  // namespace cairn::kv::recovery::archive
