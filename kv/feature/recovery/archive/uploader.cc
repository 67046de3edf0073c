#include "kv/feature/recovery/archive/uploader.h"

#include <algorithm>
#include <cstdlib>

#include "kv/feature/recovery/archive/catalog.h"
#include "kv/feature/recovery/archive/cleanup.h"
#include "kv/feature/recovery/archive/clock_periods.h"
#include "kv/store/stamps/stamp_clock.h"
#include "raft/base/assert.h"

namespace cairn::kv::recovery::archive {
namespace {

// Below the time for which compacted changes are held.
constexpr std::int64_t kAwaitMountMs = 30'000;

// Bounds the segments that a reader of a write-once archive follows beyond the manifest.
constexpr std::int64_t kWriteOnceManifestMs = 900'000;

bool MayPrecede(const pb::Position& earlier, const pb::Position& later) {
  return earlier.index() <= later.index() && earlier.term() <= later.term() &&
         earlier.revision() <= later.revision();
}

bool IsSameRevision(const pb::Fingerprint& a, const pb::Fingerprint& b) {
  return a.checksum() == b.checksum() && (a.time() == b.time() || a.time() == 0 || b.time() == 0);
}

}  // namespace

bool SharesMember(const pb::Manifest& manifest, const Members& members) {
  return std::ranges::any_of(manifest.members(), [&](const pb::Manifest::Member& listed) {
    const MemberInfo* member = members.Find(raft::NodeId{listed.id()});
    return member != nullptr && member->incarnation == raft::Incarnation{listed.incarnation()};
  });
}

absl::Status Uploader::Step() {
  // Until a write has succeeded, an empty destination may be a mount that is absent.
  if (stored_ == nullptr || manifest_.runs().empty()) CAIRN_RETURN_IF_ERROR(Begin());
  AdvanceAge();
  if (!IsDue()) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(CheckStored());
  // New names help if the destination takes no more versions of the present ones.
  const std::uint64_t versions = manifest_failures_ >= 2 ? 2 : options_.pace.manifests_per_run;
  if (!upload_ && (name_taken_ || (!write_once_ && LastRun(manifest_).version() >= versions))) StartRun();
  if (!gap_.ok()) CAIRN_RETURN_IF_ERROR(StartSpan());
  absl::Status uploaded = UploadChanges();
  if (!gap_.ok()) {
    CAIRN_RETURN_IF_ERROR(StartSpan());
    uploaded = UploadChanges();
  }
  // Retention must go on, or a full destination would stay full.
  if (absl::IsResourceExhausted(uploaded) && !write_once_ && options_.confirm().ok())
    uploaded.Update(WriteManifest());
  CAIRN_RETURN_IF_ERROR(uploaded);
  ListNewBase();
  if (changed_) upload_due_ = aged_at_.monotonic + options_.pace.upload_ms;
  if (changed_ || aged_at_.monotonic >= manifest_due_)
    CAIRN_RETURN_IF_ERROR(write_once_ ? StoreWriteOnce() : WriteManifest());
  CAIRN_ASSERT(EndOf(*stored_).segment() == next_segment_, "{} of {} segments are listed",
               EndOf(*stored_).segment(), next_segment_);
  if (last_cut_) archived_at_ = last_cut_->monotonic;
  source_.ReleaseThrough(EndOf(*stored_));
  return absl::OkStatus();
}

Uploader::Clocks Uploader::ReadClocks() const {
  return {.wall = source_.now().value(),
          .monotonic = source_.monotonic_ms(),
          .disputed = source_.clock_is_disputed()};
}

void Uploader::AdvanceAge() {
  const Clocks before = std::exchange(aged_at_, ReadClocks());
  const std::int64_t passed = std::min(aged_at_.wall - before.wall, aged_at_.monotonic - before.monotonic);
  manifest_.set_age(std::min(manifest_.age() + std::max<std::int64_t>(passed, 0), kMaxWallTime.value()));
}

bool Uploader::IsDue() {
  if (changed_ || new_base_ || upload_ || manifest_failures_ > 0 || aged_at_.monotonic >= upload_due_)
    return true;
  // A defragmentation waits only briefly for compacted changes.
  source_.ReleaseThrough(EndOf(*stored_));
  return source_.holds_snapshots();
}

void Uploader::SetFirstBase(std::uint64_t id) {
  if (ExpireBefore(manifest_, id)) changed_ = copy_outdated_ = true;
}

// What is written below an absent mount is hidden when the mount returns.
absl::Status Uploader::CheckStored() {
  if (stored_ == nullptr || stored_->recovered() || options_.pace.is_bucket) return absl::OkStatus();
  const std::string name = ManifestName(*stored_, LastRun(*stored_).version());
  absl::Status read = objects_.Get(name, kMaxObjectBytes).status();
  if (absl::IsNotFound(read)) {
    if (!missing_since_) missing_since_ = source_.monotonic_ms();
    return absl::UnavailableError(name + " has vanished: the destination was emptied, or is not mounted");
  }
  missing_since_.reset();
  // A damaged manifest is overwritten soon.
  return absl::IsDataLoss(read) || absl::IsFailedPrecondition(read) ? absl::OkStatus() : read;
}

bool Uploader::is_lost() const {
  return missing_since_ &&
         source_.monotonic_ms() - *missing_since_ >= std::min(kAwaitMountMs, options_.retention.count());
}

absl::Status Uploader::Begin() {
  manifest_.Clear();
  upload_.reset();
  CAIRN_RETURN_IF_ERROR(options_.confirm());
  CAIRN_ASSIGN_OR_RETURN(const pb::Position position, source_.Position());
  CAIRN_RETURN_IF_ERROR(ContinueHistory(position));
  // Had a later leader written what was just read, it would look like the history of another cluster.
  CAIRN_RETURN_IF_ERROR(options_.confirm());
  if (stored_ != nullptr) {
    manifest_ = *stored_;
    // Should the lost manifests return, they must not look like those of a copy of the cluster.
    if (manifest_.recovered())
      manifest_.mutable_runs()->rbegin()->set_version(LastRun(manifest_).version() + kVersionsPerCopy);
    manifest_.clear_recovered();
    next_segment_ = EndOf(manifest_).segment();
    previous_writer_ = manifest_.writer();
    needs_all_rows_ = true;  // The fingerprint does not cover them.
  } else {
    CAIRN_RETURN_IF_ERROR(StartSpan());
    manifest_.set_cluster(options_.cluster);
    manifest_.set_history(options_.new_id());
    CAIRN_RETURN_IF_ERROR(NoteLostHistory());
  }
  aged_at_ = ReadClocks();
  last_cut_.reset();
  manifest_.set_age(std::max<std::int64_t>(manifest_.age(), 1));
  // The bases of an earlier release have only a date, so their retention starts now.
  for (pb::Span& span : *manifest_.mutable_spans()) {
    for (pb::Base& base : *span.mutable_bases()) {
      if (base.age() == 0) base.set_age(manifest_.age());
    }
  }
  manifest_.set_writer(options_.member);
  StartRun();
  return absl::OkStatus();
}

void Uploader::StartRun() {
  CAIRN_ASSERT(!upload_, "segment {} belongs to the previous run", next_segment_);
  pb::Run& run = *manifest_.add_runs();
  run.set_id(options_.new_id());
  run.set_first_segment(next_segment_);
  changed_ = true;
  name_taken_ = false;
}

// Looks for a history that ends in this store's past. Cluster IDs do not suffice: equal flags give equal IDs.
absl::Status Uploader::ContinueHistory(const pb::Position& position) {
  CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(objects_, {.cluster = options_.cluster}));
  stored_ = nullptr;
  gap_ = absl::OkStatus();
  for (const pb::Manifest& history : catalog.histories) {
    if (!SharesMember(history, *options_.members()) || !MayPrecede(EndOf(history), position)) continue;
    const absl::StatusOr<pb::Fingerprint> own = source_.Fingerprint(Revision{EndOf(history).revision()});
    if (!own.ok() && !absl::IsOutOfRange(own.status())) return own.status();
    if (own.ok() ? !IsSameRevision(*own, history.fingerprint()) : stored_ != nullptr) continue;
    stored_ = std::make_shared<const pb::Manifest>(history);
    gap_ = own.status();
    if (own.ok()) break;
  }
  // A member with the wrong key, or none, must not start a history beside the real one.
  const auto unreadable = std::ranges::find_if(catalog.problems, absl::IsFailedPrecondition);
  return stored_ != nullptr || unreadable == catalog.problems.end() ? absl::OkStatus() : *unreadable;
}

// In the manifest, so that later leaders and cairnctl report the loss too.
absl::Status Uploader::NoteLostHistory() {
  if (options_.known_history == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> bases,
                         objects_.ListAll(BaseFolder(options_.known_history)));
  if (!bases.empty()) return absl::OkStatus();
  manifest_.mutable_lost()->set_history(options_.known_history);
  manifest_.mutable_lost()->set_until_age(options_.retention.count());
  return absl::OkStatus();
}

absl::Status Uploader::StartSpan() {
  CAIRN_ASSIGN_OR_RETURN(pb::Position position, source_.Position());
  position.set_segment(next_segment_);
  CAIRN_ASSIGN_OR_RETURN(*manifest_.mutable_fingerprint(),
                         source_.Fingerprint(Revision{position.revision()}));
  if (!manifest_.spans().empty() && LastSpan(manifest_).bases().empty())
    manifest_.mutable_spans()->RemoveLast();
  pb::Span& span = *manifest_.add_spans();
  span.set_first_segment(next_segment_);
  *span.mutable_end() = position;
  span_start_index_ = position.index();
  upload_.reset();
  changed_ = copy_outdated_ = true;
  if (!gap_.ok()) options_.on_gap(std::exchange(gap_, absl::OkStatus()));
  return absl::OkStatus();
}

absl::Status Uploader::UploadChanges() {
  if (!upload_) {
    CAIRN_ASSIGN_OR_RETURN(upload_, Cut());
  }
  CAIRN_RETURN_IF_ERROR(Send(*upload_));
  upload_->end.set_segment(next_segment_);
  CAIRN_ASSERT(upload_->next.main.value() > upload_->end.revision(), "revision {} was not sent",
               upload_->next.main);
  const Clocks& now = upload_->cut_at;
  std::optional<bool> stepped;
  if (last_cut_)
    stepped = std::abs(now.wall - last_cut_->wall - (now.monotonic - last_cut_->monotonic)) > kClockStepMs;
  if (stepped == true) changed_ = copy_outdated_ = true;
  last_cut_ = now;
  AddClockReading(manifest_, upload_->end, {.stepped = stepped, .disputed = now.disputed});
  *manifest_.mutable_spans()->rbegin()->mutable_end() = upload_->end;
  *manifest_.mutable_fingerprint() = upload_->fingerprint;
  upload_.reset();
  needs_all_rows_ = false;
  return absl::OkStatus();
}

absl::StatusOr<Uploader::Upload> Uploader::Cut() {
  // Read first: the cut then has everything that was acknowledged by this time.
  const Clocks clocks = ReadClocks();
  CAIRN_RETURN_IF_ERROR(options_.confirm());
  CAIRN_ASSIGN_OR_RETURN(ChangeSource::Cut cut, source_.CutAfter(EndOf(manifest_), needs_all_rows_));
  Upload upload;
  CAIRN_ASSIGN_OR_RETURN(upload.fingerprint, source_.Fingerprint(Revision{cut.position.revision()}));
  upload.observed = cut.position.time();
  upload.end = cut.position;
  upload.end.set_time(clocks.wall);
  upload.cut_at = clocks;
  upload.rows = std::move(cut.rows);
  upload.next = {.main = Revision{EndOf(manifest_).revision() + 1}};
  return upload;
}

std::optional<std::string> Uploader::Obstacle(const std::string& name, const absl::Status& error) {
  if (!absl::IsPermissionDenied(error) && !absl::IsUnknown(error)) return std::nullopt;
  absl::StatusOr<std::string> bytes = objects_.Get(name, kMaxObjectBytes);
  return bytes.ok() ? std::optional(*std::move(bytes)) : std::nullopt;
}

absl::Status Uploader::Send(Upload& upload) {
  while (!upload.frame.empty() || upload.has_records()) {
    if (upload.frame.empty()) {
      absl::StatusOr<std::string> frame = NextFrame(upload);
      gap_ = frame.status();
      CAIRN_ASSIGN_OR_RETURN(upload.frame, std::move(frame));
    }
    const SegmentRange range{.run = LastRun(manifest_).id(), .first = next_segment_, .last = next_segment_};
    const std::string name = range.Name(manifest_.history());
    // A write-once destination refuses the retry of a write whose response was lost.
    if (absl::Status put = objects_.Put(name, upload.frame); !put.ok() && Obstacle(name, put) != upload.frame)
      return put;
    if (options_.recent != nullptr) options_.recent->Add(name, upload.frame);
    manifest_.set_bytes_since_base(manifest_.bytes_since_base() + upload.frame.size());
    upload.frame.clear();
    ++next_segment_;
    changed_ = true;
    if (upload.has_records()) CAIRN_RETURN_IF_ERROR(options_.confirm());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Uploader::NextFrame(Upload& upload) {
  pb::Segment segment;
  segment.set_run(LastRun(manifest_).id());
  segment.set_number(next_segment_);
  segment.set_observed(upload.observed);
  *segment.mutable_start() = EndOf(manifest_);
  const Revision through{upload.end.revision()};
  for (std::size_t bytes = 0; bytes < options_.segment_bytes && upload.has_records();) {
    if (upload.changes.empty() && upload.next.main <= through) {
      CAIRN_ASSIGN_OR_RETURN(upload.changes,
                             source_.ReadChanges(upload.next, through, options_.segment_bytes / 16 + 1));
    }
    const bool row =
        upload.changes.empty() ||
        (!upload.rows.empty() && upload.rows.front().revision() < upload.changes.front().revision());
    Records& from = row ? upload.rows : upload.changes;
    CAIRN_ASSERT(!from.empty(), "no record at revision {} of {}", upload.next.main, through);
    bytes += from.front().ByteSizeLong();
    *segment.add_records() = std::move(from.front());
    from.pop_front();
  }
  if (!upload.has_records()) {
    *segment.mutable_end() = upload.end;
    segment.mutable_end()->set_segment(next_segment_ + 1);
    *segment.mutable_fingerprint() = upload.fingerprint;
  }
  return EncodeFrame(segment);
}

void Uploader::ListNewBase() {
  pb::Span& span = *manifest_.mutable_spans()->rbegin();
  if (!new_base_ || new_base_->position().index() > span.end().index()) return;
  pb::Position& position = *new_base_->mutable_position();
  if (position.index() >= span_start_index_) {
    position.set_segment(std::max(position.segment(), span.first_segment()));
    CAIRN_ASSERT(position.segment() <= span.end().segment(), "base at {} of {}", position.segment(),
                 span.end().segment());
    CAIRN_ASSERT(!manifest_.periods().empty(), "no upload precedes base {:x}", new_base_->id());
    // A reading from before a step of the clock does not compare with those around it.
    if (position.time() > span.end().time() || position.time() < manifest_.periods().rbegin()->first().time())
      position.set_time(span.end().time());
    new_base_->set_age(manifest_.age());
    new_base_->set_revision_time(
        source_.Fingerprint(Revision{position.revision()}).value_or(pb::Fingerprint()).time());
    *new_base_->mutable_listed() = span.end();
    new_base_->set_retention(options_.retention.count());
    *span.add_bases() = *new_base_;
    manifest_.set_bytes_since_base(0);
    changed_ = copy_outdated_ = true;
  }
  new_base_.reset();
}

absl::Status Uploader::WriteManifest() {
  manifest_.clear_members();
  const std::shared_ptr<const Members> members = options_.members();
  for (const MemberInfo& member : members->members) {
    if (!member.incarnation) continue;
    pb::Manifest::Member& listed = *manifest_.add_members();
    listed.set_id(member.id.value());
    listed.set_incarnation(member.incarnation->value());
  }
  auto next = std::make_shared<pb::Manifest>(manifest_);
  const std::uint64_t version = LastRun(manifest_).version() + 1;
  next->mutable_runs()->rbegin()->set_version(version);
  const absl::Status written = objects_.Put(ManifestName(*next, version), EncodeFrame(*next));
  manifest_failures_ = written.ok() ? 0 : manifest_failures_ + 1;
  name_taken_ = Obstacle(ManifestName(*next, version), written).has_value();
  // A destination that takes a new name right after it has refused an overwrite is not merely failing.
  if (std::exchange(overwrite_refused_, name_taken_ && version <= 3) && written.ok() && version == 1)
    write_once_ = true;
  CAIRN_RETURN_IF_ERROR(written);
  manifest_.mutable_runs()->rbegin()->set_version(version);
  stored_ = std::move(next);
  changed_ = false;
  manifest_due_ = aged_at_.monotonic + (write_once_ ? kWriteOnceManifestMs : options_.pace.idle_manifest_ms);
  WriteCopy();
  return absl::OkStatus();
}

absl::Status Uploader::StoreWriteOnce() {
  const bool listed = LastRun(manifest_).id() == LastRun(*stored_).id();
  if (listed && !copy_outdated_ && aged_at_.monotonic < manifest_due_) {
    stored_ = std::make_shared<const pb::Manifest>(manifest_);
    changed_ = false;
    return absl::OkStatus();
  }
  if (listed || name_taken_) StartRun();
  // Readers may take version 1 for that of a deposed leader.
  manifest_.mutable_runs()->rbegin()->set_version(1);
  return WriteManifest();
}

// A failure does not hold up the archive: the next manifest tries again.
void Uploader::WriteCopy() {
  const std::uint64_t version = LastRun(*stored_).version();
  // Readers may take version 1 for that of a deposed leader.
  if (copy_outdated_ || version <= 2 || version % kVersionsPerCopy == 0)
    copy_outdated_ = !objects_.Put(ManifestCopyName(*stored_), EncodeFrame(*stored_)).ok();
}

}  // namespace cairn::kv::recovery::archive
