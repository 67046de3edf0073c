#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <vector>

#include "cmd/cairnctl/commands/history/key_selection.h"
#include "etcd/kv.pb.h"
#include "kv/model/moment.h"
#include "kv/recovery/archive/archive_reader.h"

namespace cairn::ctl {

// A deleted or absent key has version 0.
inline bool IsLive(const mvccpb::KeyValue& kv) { return kv.version() != 0; }

// The past of a key space. An error of a visitor ends the call and is returned.
class KeyTimeline {
 public:
  using Gap = kv::recovery::archive::ArchiveReader::Gap;
  using KeyVisitor = absl::FunctionRef<absl::Status(const mvccpb::KeyValue&)>;
  using ChangeVisitor = absl::FunctionRef<absl::Status(const mvccpb::KeyValue&, const kv::Stamp&)>;

  virtual ~KeyTimeline() = default;

  // The span that could be read when the timeline was opened.
  [[nodiscard]] virtual kv::Revision oldest() const = 0;
  [[nodiscard]] virtual kv::Revision newest() const = 0;
  [[nodiscard]] virtual std::vector<Gap> Gaps() const { return {}; }

  virtual absl::StatusOr<kv::Revision> Resolve(const kv::Moment& moment) = 0;
  // In key order.
  virtual absl::Status ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) = 0;
  // Oldest first. An `after` of 0 stands for the oldest change kept. No gap may lie between the two.
  virtual absl::Status ForEachChange(const KeySelection& keys, kv::Revision after, kv::Revision through,
                                     ChangeVisitor visit) = 0;
};

// One revision of a timeline.
struct TimelinePoint {
  KeyTimeline* timeline;
  kv::Revision revision;
  bool foreign = false;  // In another cluster's history, whose revisions mean nothing to this one.
};

}  // namespace cairn::ctl
