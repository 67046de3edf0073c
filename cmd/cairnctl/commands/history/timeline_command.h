#pragma once

#include <absl/functional/function_ref.h>

#include <memory>
#include <optional>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/history/change_report.h"
#include "cmd/cairnctl/commands/history/timeline.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"

namespace cairn::ctl {

// The flags that history, diff and undo share.
struct TimelineFlags {
  SelectionFlags selection;
  ArchiveFlags archive;
  std::string from;
  std::string to;
  bool full_values = false;
  bool pretty = false;

  void AddTo(FlagSet& flags, std::string from_help, std::string to_help);
};

struct TimelineQuery {
  KeySelection keys;
  std::optional<kv::Moment> from = std::nullopt;
  std::optional<kv::Moment> to = std::nullopt;
};
struct Timelines {
  std::unique_ptr<ClusterTimeline> cluster;  // Null if the archive suffices.
  std::unique_ptr<KeyTimeline> archive;      // Null without --archive.
  bool foreign = false;                      // The archive is not the cluster's own.

  [[nodiscard]] KeyTimeline& past() const { return archive != nullptr ? *archive : *cluster; }
  [[nodiscard]] TimelinePoint now() const { return {cluster.get(), cluster->newest()}; }
  // Asks the archive only for what the cluster lacks, so that --archive changes no other result.
  [[nodiscard]] absl::StatusOr<TimelinePoint> InClusterOrArchive(const kv::Moment& moment) const;
  // The same, but a foreign archive is the only source.
  [[nodiscard]] absl::StatusOr<TimelinePoint> At(const kv::Moment& moment) const;
  // As At(), but a duration longer than the cluster's life gives its empty state. Too dangerous for undo.
  [[nodiscard]] absl::StatusOr<TimelinePoint> StartAt(const kv::Moment& moment) const;
};

absl::StatusOr<Timelines> OpenTimelines(CommandContext& context, const TimelineFlags& flags,
                                        bool needs_cluster, const KeySpan& span = {});

struct TimelineOutput {
  std::string_view command;  // For errors.
  bool json_lines = true;    // Whether the command supports -w jsonl.
};

// Validates the flags and the output format, and calls `run`. After a failure it still prints the text that
// was reported so far.
absl::Status RunTimelineQuery(CommandContext& context, const Arguments& arguments, const TimelineFlags& flags,
                              const TimelineOutput& output,
                              absl::FunctionRef<absl::Status(const TimelineQuery&, ChangeReport&)> run);

}  // namespace cairn::ctl
