#include "kv/recovery/archive/change_counter.h"

#include <fmt/format.h>

namespace cairn::kv::recovery::archive {

bool ChangeCounter::IsNew(const pb::Record& record) const {
  return IsRow(record) ? record.index() > start_.index() : record.revision() > start_.revision();
}

absl::Status ChangeCounter::Add(const pb::Record& record) {
  if (record.revision() > revision_ + (IsRow(record) ? 0 : 1))
    return absl::DataLossError(fmt::format("the archive lacks revision {}", revision_ + 1));
  if (IsRow(record)) return absl::OkStatus();
  if (record.revision() < revision_)
    return absl::DataLossError(fmt::format("the archive repeats revision {}", record.revision()));
  if (record.revision() > revision_ && revision_ > complete_.revision()) {
    complete_.set_revision(revision_);
    complete_.set_time(time_);
  }
  revision_ = record.revision();
  time_ = record.time();
  if (record.replaces() == 0) ++keys_;
  if (KeyValueOf(record).version == 0) --keys_;
  return absl::OkStatus();
}

absl::Status ChangeCounter::Reach(const pb::Position& end) {
  if (end.revision() < start_.revision()) return absl::OkStatus();
  if (end.revision() != revision_ || end.keys() != keys_) {
    return absl::DataLossError(
        fmt::format("the archived changes lead to revision {} with {} keys, not to {} with {}", revision_,
                    keys_, end.revision(), end.keys()));
  }
  complete_ = end;
  return absl::OkStatus();
}

}  // namespace cairn::kv::recovery::archive
