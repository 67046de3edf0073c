#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "raft/core/entry.h"
#include "raft/log/disk.h"
#include "raft/log/segmented_log.h"

// Scripts of log operations, and a model of their result. Tests crash a script and compare with the model.
namespace cairn::raft {

// Its payload is filled with bytes that depend on index, term and `salt`, so that no entry is like another.
Entry MakeEntry(std::uint64_t index, std::uint64_t term, std::size_t payload_bytes, std::uint64_t salt = 0);
// Entries first, first + 1, ... of one term.
std::vector<Entry> MakeEntries(std::uint64_t first, std::size_t count, std::uint64_t term,
                               std::size_t payload_bytes, std::uint64_t salt = 0);

inline LogWrite Entries(std::vector<Entry> entries) {
  return {.number = WriteNumber{1}, .hard_state = {}, .entries = std::move(entries)};
}

inline constexpr LogOptions kSmall{.segment_bytes = 8192, .spare_segments = 1, .salt = Salt{0x5a17}};

struct ReleaseStep {
  Index index;
};
struct ResetStep {
  EntryId base;
};
struct IdleStep {};
using WriteStep = std::vector<LogWrite>;
using LogStep = std::variant<WriteStep, ReleaseStep, ResetStep, IdleStep>;

absl::Status Perform(SegmentedLog& log, const LogStep& step);

// The expected contents of a log.
struct LogModel {
  HardState hard_state;
  EntryId base;                // Set by the last reset.
  std::vector<Entry> entries;  // All entries after base, released or not.
  Index released;

  void Apply(const LogStep& step);
  [[nodiscard]] EntryId last() const { return entries.empty() ? base : entries.back().id; }
};

// Describes how `contents` differs from `model`; empty if it does not. Released entries are optional.
std::string Difference(const LogModel& model, const LogContents& contents);

// Appends an entry, recovers again, and describes any difference from the expected contents.
std::string AppendAndReopen(Disk& disk, const LogOptions& options, SegmentedLog::Opened opened);

// Appends, rewrites, hard states, releases and resets, over several segments of `kScriptSegmentBytes`, with
// batches from one small record to larger than a segment.
inline constexpr std::uint64_t kScriptSegmentBytes = 12288;
std::vector<LogStep> TypicalScript();
// A script to run after recovering `model`. It starts a new segment.
std::vector<LogStep> Continuation(const LogModel& model);

}  // namespace cairn::raft
