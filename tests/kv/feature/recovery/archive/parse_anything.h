#pragma once

#include "kv/feature/recovery/archive/cleanup.h"
#include "kv/feature/recovery/archive/clock_periods.h"
#include "kv/feature/recovery/archive/target.h"
#include "raft/base/assert.h"
#include "raft/base/byte_order.h"
#include "raft/base/checksum.h"

namespace cairn::kv::recovery::archive {

inline std::string FrameOf(std::string_view message, std::uint64_t version = 1) {
  const std::string frame =
      "cairnarc" + LittleEndian(version, 4) + LittleEndian(message.size(), 4) + std::string(message);
  return frame + LittleEndian(Checksum(frame), 8);
}

// Uses the bytes as a name, an object and a message. Returns whether any was accepted.
inline bool ParseAnything(std::string_view bytes) {
  bool accepted =
      SegmentRange::Parse(1, bytes).has_value() || ParseBaseName(1, bytes) || ParseHistoryId(bytes);
  for (const std::string& object : {std::string(bytes), FrameOf(bytes)}) {
    if (auto manifest = DecodeManifest(object); manifest.ok()) {
      accepted =
          !Catalog{.histories = {*manifest}, .superseded = {}, .problems = {}, .cold = {}}.Describe().empty();
      for (const pb::Span& span : manifest->spans()) {
        const Target end{.manifest = &*manifest, .span = &span, .revision = Revision{span.end().revision()}};
        CAIRN_ASSERT(BasesFor(end).empty() == span.bases().empty(), "a span's end has no base");
      }
      const ClockPeriods periods(*manifest, WallTime{EndOf(*manifest).time()}, kMaxWallTime);
      CAIRN_ASSERT(!periods.Doubt() || manifest->periods_size() > 1, "doubt without two periods");
      if (const auto& bases = LastSpan(*manifest).bases(); !bases.empty())
        ExpireBefore(*manifest, bases.rbegin()->id());
      CAIRN_ASSERT(!manifest->spans().empty() && !manifest->runs().empty(), "all has expired");
    }
    for (const pb::Segment& segment : DecodeSegments(object).value_or(std::vector<pb::Segment>())) {
      accepted = true;
      for (const pb::Record& record : segment.records())
        CAIRN_ASSERT(IsRow(record) || !KeyValueOf(record).key.empty(), "a change without a key");
    }
  }
  return accepted;
}

}  // namespace cairn::kv::recovery::archive
